#include "types/stream/stream_value.h"

#include <algorithm>
#include <array>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "types/common/element_journal.h"
#include "types/stream/entry_element.h"
#include "types/stream/stream_names.h"

namespace torc {
namespace {

constexpr size_t kCounters = 46;  // behind the groups
constexpr std::string_view kEmptyList("\0\0\0\0\0", 5);

constexpr size_t kCompactFlag = 1 << 15;  // in the bytes of names

/// An entry's bytes, on the stack unless they are many.
class CodedEntry {
  public:
    CodedEntry(const EntryCoding& coding, StreamId id, size_t set, EntryCoding::Words words) {
        const size_t bytes_bound = EntryCoding::max_bytes(words);
        if (bytes_bound > small_.size()) large_.resize(bytes_bound);
        char* const begin = bytes_bound > small_.size() ? large_.data() : small_.data();
        bytes_ = {begin, coding.write(begin, id, set, words)};
    }
    CodedEntry(const CodedEntry&) = delete;
    CodedEntry& operator=(const CodedEntry&) = delete;

    std::string_view bytes() const { return bytes_; }

  private:
    std::array<char, 512> small_;
    std::string large_;
    std::string_view bytes_;
};

}  // namespace

// ---- one entry

std::vector<std::string_view> StreamCursor::words() const {
    std::vector<std::string_view> all;
    read_words(all);
    return all;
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
    const size_t names_and_flag = load_le<uint16_t>(counters + 44),
                 names_size = names_and_flag % kCompactFlag;
    const size_t base_size = names_and_flag < kCompactFlag ? 0 : sizeof(uint64_t);
    TORC_CHECK(record.size() - kCounters >= groups_size + names_size + base_size);
    if (base_size != 0) coding_ = EntryCoding::compact(load_le<uint64_t>(counters - base_size));
    const size_t entries_size = record.size() - kCounters - base_size - groups_size - names_size;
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
    std::string_view entries = entries_.bytes();
    if (entries.empty()) entries = kEmptyList;
    const std::string_view groups = groups_.bytes();
    const size_t base_size = coding_.is_compact() ? sizeof(uint64_t) : 0;
    record_.resize(entries.size() + names().size() + groups.size() + base_size + kCounters);
    char* at = record_.data();
    for (const std::string_view part : {entries, names(), groups}) at = std::ranges::copy(part, at).out;
    if (base_size != 0) store_le(at, coding_.base_ms());
    char* const counters = at + base_size;
    store_stream_id(counters, last_id_);
    store_stream_id(counters + 16, highest_deleted_id_);
    store_le(counters + 32, entries_added_);
    store_le(counters + 40, static_cast<uint32_t>(groups.size()));
    store_le(counters + 44, static_cast<uint16_t>(names().size() + (base_size != 0 ? kCompactFlag : 0)));
    return record_;
}

/// Searches from the newest entry back in growing steps, since that is where readers are.
size_t StreamValue::index_of(StreamId id) const {
    constexpr size_t kStepFactor = 16, kMaxWalked = 32;  // a probe costs about as much as that walk
    size_t end = size();
    size_t begin = end;
    for (size_t step = 1; begin != 0; step *= kStepFactor) {
        begin = end - std::min(step, end);
        if (is_before(begin, id)) {
            ++begin;
            break;
        }
        end = begin;
    }
    while (end - begin > kMaxWalked) {
        const size_t middle = begin + (end - begin) / 2;
        if (is_before(middle, id))
            begin = middle + 1;
        else
            end = middle;
    }
    if (begin == end) return begin;
    for (ListCursor at = entries_.from(begin); coding_.id_of(at.element()) < id; at.next())
        if (++begin == end) break;
    return begin;
}

StreamCursor StreamValue::from(StreamId id, bool backwards) const {
    if (!backwards) return at(index_of(id));
    const auto beyond = id.next();
    const size_t index = beyond ? index_of(*beyond) : size();
    return index == 0 ? StreamCursor() : StreamCursor(entries_.from(index - 1, true), names(), coding_);
}

StreamCursor StreamValue::from_near(StreamId id, uint64_t before) const {
    const bool fits = before <= size() && (before == 0 || is_before(before - 1, id)) &&
                      (before == size() || !is_before(before, id));
    return fits ? at(before) : from(id);
}

bool StreamValue::contains(StreamId id) const {
    const StreamCursor cursor = from(id);
    return !cursor.at_end() && cursor.id() == id;
}

size_t StreamValue::set_of_names(std::span<const std::string_view> words) {
    if (words.empty()) return 0;
    if (const auto set = stream_names::find(names(), words)) return *set;
    if (size() == 0) return 0;
    const StreamCursor newest = last();
    const std::vector<std::string_view> before = newest.words();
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
    if (entries_added_ < INT64_MAX) ++entries_added_;  // XSETID, which replicas get, takes no more
}

void StreamValue::insert(size_t index, StreamId id, std::span<const std::string_view> words) {
    const CodedEntry entry(coding_, id, set_of_names(words), words);
    if (std::string bytes; journal_ != nullptr) journal_->insert(index, element_of_entry(id, words, bytes));
    if (index == size())
        entries_.push_back(entry.bytes());
    else
        entries_.insert(index, entry.bytes());
}

bool StreamValue::erase(StreamId id) {
    const size_t index = index_of(id);
    if (index == size() || at(index).id() != id) return false;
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
           (groups_.wants_pages() || entries_.bytes().size() > ListValue::kMaxInRecord);
}

void StreamValue::move_to_pages(PageSet& pages) {
    entries_.move_to_pages(pages);
    groups_.use_pages({&pages, entries_.page_numbers()});
}

void StreamValue::recode(ListValue& list, const EntryCoding& coding) const {
    std::vector<std::string_view> words;
    for (StreamCursor cursor = first(); !cursor.at_end(); cursor.next()) {
        cursor.read_words(words);
        const size_t set = stream_names::find(names(), words).value_or(0);
        list.push_back(CodedEntry(coding, cursor.id(), set, words).bytes());
    }
}

void StreamValue::move_to_compact_pages(PageSet& pages) {
    const EntryCoding coding = EntryCoding::compact(size() == 0 ? last_id_.ms : first().id().ms);
    ListValue paged;
    paged.move_to_pages(pages);
    recode(paged, coding);
    entries_ = std::move(paged);
    coding_ = coding;
    groups_.use_pages({&pages, entries_.page_numbers()});
}

void StreamValue::leave_pages() {
    constexpr size_t kFewEntries = 32, kFewBytes = 1000;
    if (!entries_.is_paged() || journal_ != nullptr || size() > kFewEntries ||
        groups_.whole_size() > StreamGroups::kMaxListedBytes / 2)
        return;
    const std::string groups = groups_.whole();
    entries_.leave_pages(kFewBytes);
    if (entries_.is_paged()) return;
    if (coding_.is_compact()) {
        ListValue plain;
        recode(plain, {});
        entries_ = std::move(plain);
        coding_ = {};
    }
    groups_ = {};
    groups_.replace(groups);
}

}  // namespace torc
