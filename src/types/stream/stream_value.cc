#include "types/stream/stream_value.h"

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"
#include "base/varint.h"
#include "types/common/element_journal.h"
#include "types/stream/entry_element.h"
#include "types/stream/stream_names.h"

namespace torc {
namespace {

using stream_names::kMostSizeBytes;

constexpr size_t kCounters = 46;  // behind the groups
constexpr std::string_view kEmptyList("\0\0\0\0\0", 5);

/// `at` is behind it then.
StreamId read_id(const char*& at) {
    const uint64_t ms = read_varint(at);
    return {ms, read_varint(at)};
}

StreamId id_of(std::string_view entry) {
    const char* at = entry.data();
    return read_id(at);
}

std::string_view read_text(const char*& at) {
    const size_t size = read_varint(at);
    at += size;
    return {at - size, size};
}

}  // namespace

// ---- one entry

StreamId StreamCursor::id() const {
    return id_of(at_.element());
}

std::vector<std::string_view> StreamCursor::words() const {
    std::vector<std::string_view> all;
    read_words(all);
    return all;
}

void StreamCursor::read_words(std::vector<std::string_view>& all) const {
    const char* at = at_.element().data();
    read_id(at);
    const size_t set = read_varint(at);
    const char* name = set != 0 ? stream_names::begin_of(names_, set) : nullptr;
    all.resize(set != 0 ? 2 * read_varint(name) : read_varint(at));
    for (size_t i = 0; i < all.size(); ++i) all[i] = read_text(set != 0 && i % 2 == 0 ? name : at);
}

// ---- the stream

StreamValue::StreamValue(std::string_view record, PageSet* pages) {
    if (record.empty()) return;
    TORC_CHECK(record.size() > kCounters);
    const char* const counters = record.data() + record.size() - kCounters;
    last_id_ = load_stream_id(counters);
    highest_deleted_id_ = load_stream_id(counters + 16);
    entries_added_ = load_le<uint64_t>(counters + 32);
    const size_t groups_size = load_le<uint32_t>(counters + 40);
    const size_t names_size = load_le<uint16_t>(counters + 44);
    TORC_CHECK(record.size() - kCounters >= groups_size + names_size);
    const size_t entries_size = record.size() - kCounters - groups_size - names_size;
    names_ = record.substr(entries_size, names_size);
    entries_ = ListValue(record.substr(0, entries_size), pages);
    journal_ = entries_.take_journal();
    groups_ = StreamGroups(record.substr(entries_size + names_size, groups_size),
                           {entries_.is_paged() ? pages : nullptr, entries_.page_numbers()});
}

std::string_view StreamValue::bytes() {
    groups_.settle();
    return write_record();
}

std::string_view StreamValue::released_bytes() {
    groups_.use_released_form();
    return write_record();
}

std::string_view StreamValue::write_record() {
    record_.clear();
    const std::string_view entries = entries_.bytes();
    const std::string_view groups = groups_.bytes();
    record_.reserve(entries.size() + names().size() + groups.size() + kCounters + kEmptyList.size());
    record_ += entries.empty() ? kEmptyList : entries;
    record_ += names();
    record_ += groups;
    char counters[kCounters];
    store_stream_id(counters, last_id_);
    store_stream_id(counters + 16, highest_deleted_id_);
    store_le(counters + 32, entries_added_);
    store_le(counters + 40, static_cast<uint32_t>(groups.size()));
    store_le(counters + 44, static_cast<uint16_t>(names().size()));
    record_.append(counters, kCounters);
    return record_;
}

/// Of the first entry with this id or a higher one; size(): there's none. From the newest one back in growing
/// steps: that's where readers are.
size_t StreamValue::index_of(StreamId id) const {
    const auto is_before = [&](size_t index) { return id_of(entries_.from(index).element()) < id; };
    size_t end = size();
    size_t begin = end;
    for (size_t step = 1; begin != 0; step *= 2) {
        begin = end - std::min(step, end);
        if (is_before(begin)) break;
        end = begin;
    }
    while (begin < end) {
        const size_t middle = begin + (end - begin) / 2;
        if (is_before(middle))
            begin = middle + 1;
        else
            end = middle;
    }
    return begin;
}

StreamCursor StreamValue::from(StreamId id, bool backwards) const {
    if (!backwards) return {entries_.from(index_of(id)), names()};
    const auto beyond = id.next();
    const size_t index = beyond ? index_of(*beyond) : size();
    return {index == 0 ? ListCursor() : entries_.from(index - 1, true), names()};
}

StreamCursor StreamValue::from_near(StreamId id, uint64_t before) const {
    const auto is_before = [&](size_t index) { return id_of(entries_.from(index).element()) < id; };
    const bool fits = before <= size() && (before == 0 || is_before(before - 1)) &&
                      (before == size() || !is_before(before));
    return fits ? StreamCursor(entries_.from(before), names()) : from(id);
}

bool StreamValue::contains(StreamId id) const {
    const StreamCursor cursor = from(id);
    return !cursor.at_end() && cursor.id() == id;
}

size_t StreamValue::set_of_names(std::span<const std::string_view> words) {
    if (words.empty()) return 0;
    if (const auto set = stream_names::find(names(), words)) return *set;
    if (size() == 0) return 0;
    const std::vector<std::string_view> before = last().words();
    if (before.size() != words.size()) return 0;
    for (size_t i = 0; i < words.size(); i += 2)
        if (before[i] != words[i]) return 0;
    auto changed = std::make_unique<std::string>(names());
    const auto added = stream_names::add(*changed, words);
    if (!added) return 0;
    changed_names_ = std::move(changed);
    return *added;
}

void StreamValue::append(StreamId id, std::span<const std::string_view> words) {
    insert(size(), id, words);
    last_id_ = id;
    ++entries_added_;
}

void StreamValue::insert(size_t index, StreamId id, std::span<const std::string_view> words) {
    const size_t set = set_of_names(words);
    size_t most = (4 + words.size()) * kMostSizeBytes;
    for (const std::string_view word : words) most += word.size();
    std::string entry(most, '\0');
    char* at = write_varint(entry.data(), id.ms);
    at = write_varint(at, id.sequence);
    at = write_varint(at, set);
    if (set == 0) at = write_varint(at, words.size());
    for (size_t i = set == 0 ? 0 : 1; i < words.size(); i += set == 0 ? 1 : 2) {
        at = write_varint(at, words[i].size());
        at = std::copy(words[i].begin(), words[i].end(), at);
    }
    if (std::string bytes; journal_ != nullptr) journal_->insert(index, element_of_entry(id, words, bytes));
    if (index == size())
        entries_.push_back({entry.data(), at});
    else
        entries_.insert(index, {entry.data(), at});
}

bool StreamValue::erase(StreamId id) {
    const size_t index = index_of(id);
    if (index == size() || id_of(entries_.from(index).element()) != id) return false;
    erase_run(index, 1);
    highest_deleted_id_ = std::max(highest_deleted_id_, id);
    return true;
}

void StreamValue::erase_run(size_t index, size_t count) {
    if (journal_ != nullptr && count != 0) journal_->erase_run(index, count);
    entries_.erase(index, count);
}

bool StreamValue::wants_pages() const {
    return !entries_.is_paged() &&
           (groups_.wants_pages() || entries_.bytes().size() > ListValue::kMostInRecord);
}

void StreamValue::move_to_pages(PageSet& pages) {
    entries_.move_to_pages(pages);
    groups_.use_pages({&pages, entries_.page_numbers()});
}

void StreamValue::leave_pages() {
    constexpr size_t kFewEntries = 32, kFewBytes = 1000;
    if (!entries_.is_paged() || journal_ != nullptr || size() > kFewEntries ||
        groups_.whole_size() > StreamGroups::kMostListedBytes / 2)
        return;
    const std::string groups = groups_.whole();
    entries_.leave_pages(kFewBytes);
    if (entries_.is_paged()) return;
    groups_ = {};
    groups_.replace(groups);
}

}  // namespace torc
