#include "types/stream/stream_groups.h"

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "base/check.h"
#include "types/common/element_journal.h"
#include "types/stream/group_journal.h"

namespace torc {

/// The paged form, decoded.
struct StreamGroups::Directory {
    explicit Directory(StreamPages in) : pages(in), by_name(in) {}
    Directory(StreamPages in, std::string_view bytes)
        : pages(in),
          groups(load_le<uint32_t>(bytes.data() + 4)),
          whole_size(load_le<uint64_t>(bytes.data() + 8)),
          by_name(in, bytes.substr(16)) {}

    /// Empty without groups, like the listed form.
    std::string bytes() const {
        std::string bytes;
        if (groups == 0) return bytes;
        append_le(bytes, uint32_t{0});
        append_le(bytes, groups);
        append_le(bytes, whole_size);
        by_name.save(bytes);
        return bytes;
    }

    /// A value in the map is the group's part of `whole_size` in 8 bytes, and then its paged form.
    StreamGroup group_of(std::string_view name, std::string_view value) const {
        return StreamGroup::paged(name, value.substr(sizeof(uint64_t)), pages);
    }

    void put(StreamGroup& group) {
        constexpr size_t kUsualBytes = 128;
        uncount(group.name());
        std::string value;
        value.reserve(kUsualBytes);
        const uint64_t size = group.whole_size();
        append_le(value, size);
        group.save_paged(value, pages);
        by_name.put(group.name(), value);
        ++groups;
        whole_size += size;
    }

    void erase(std::string_view name) {
        uncount(name);
        by_name.erase(name);
    }

    void uncount(std::string_view name) {
        const auto value = by_name.find(name);
        if (!value) return;
        --groups;
        whole_size -= load_le<uint64_t>(value->data());
    }

    StreamPages pages;
    uint32_t groups = 0;
    uint64_t whole_size = 0;
    SortedPages by_name;
};

// ---- reading

StreamGroups::Place StreamGroups::place_of(std::string_view name) const {
    Place place;
    for (; place.begin != bytes_.size(); place.begin = place.end) {
        ByteReader in(bytes_.substr(place.begin));
        place.end = place.begin + sizeof(uint32_t) + in.fixed<uint32_t>();
        const std::string_view here = in.bytes(in.fixed<uint32_t>());
        if (here < name) continue;
        place.found = here == name;
        break;
    }
    if (!place.found) place.end = place.begin;
    return place;
}

void StreamGroups::walk(const std::function<void(StreamGroup)>& visit) const {
    if (are_paged()) {
        const Directory directory(pages_, bytes_);
        directory.by_name.walk({}, [&](std::string_view name, std::string_view value) {
            visit(directory.group_of(name, value));
            return true;
        });
        return;
    }
    for (std::string_view rest = bytes_; !rest.empty();) {
        const size_t size = sizeof(uint32_t) + load_le<uint32_t>(rest.data());
        visit(StreamGroup::listed(rest.substr(0, size), pages_));
        rest.remove_prefix(size);
    }
}

std::string StreamGroups::listed(StreamGroup::Pending pending) const {
    if (!pages_ && pending != StreamGroup::Pending::left_out) return std::string(bytes_);
    std::string bytes;
    walk([&](const StreamGroup& group) { group.save(bytes, pending); });
    return bytes;
}

size_t StreamGroups::whole_size() const {
    if (are_paged()) return Directory(pages_, bytes_).whole_size;
    size_t size = 0;
    walk([&](const StreamGroup& group) { size += group.whole_size(); });
    return size;
}

size_t StreamGroups::size() const {
    if (are_paged()) return Directory(pages_, bytes_).groups;
    size_t count = 0;
    for (size_t at = 0; at != bytes_.size(); at += sizeof(uint32_t) + load_le<uint32_t>(bytes_.data() + at))
        ++count;
    return count;
}

bool StreamGroups::contains(std::string_view name) const {
    return are_paged() ? Directory(pages_, bytes_).by_name.find(name).has_value() : place_of(name).found;
}

GroupJournal* StreamGroups::alerted_journal() const {
    if (!pages_ || pages_.set->journal == nullptr) return nullptr;
    GroupJournal& journal = pages_.set->journal->groups();
    journal.may_change(*this);
    return &journal;
}

std::optional<StreamGroup> StreamGroups::find(std::string_view name) const {
    std::optional<StreamGroup> group;
    if (are_paged()) {
        const Directory directory(pages_, bytes_);
        if (const auto value = directory.by_name.find(name)) group = directory.group_of(name, *value);
    } else if (const Place place = place_of(name); place.found) {
        group = StreamGroup::listed(bytes_.substr(place.begin, place.end - place.begin), pages_);
    }
    if (group) group->journal_ = alerted_journal();
    return group;
}

std::vector<StreamGroup> StreamGroups::all() const {
    GroupJournal* const journal = alerted_journal();
    std::vector<StreamGroup> groups;
    walk([&](StreamGroup group) { groups.emplace_back(std::move(group)).journal_ = journal; });
    return groups;
}

// ---- changes

void StreamGroups::put(StreamGroup& group) {
    if (GroupJournal* const journal = alerted_journal()) {
        TORC_CHECK(group.journal_ == journal || group.consumer_count() == 0);
        journal->put_group(group.name(), group.last_id, group.entries_read);
    }
    if (!are_paged()) return put_listed(group);
    Directory directory(pages_, bytes_);
    directory.put(group);
    become(directory.bytes());
}

void StreamGroups::put_listed(const StreamGroup& group) {
    has_paged_pending_ = has_paged_pending_ || group.pending().is_paged();
    const Place place = place_of(group.name());
    std::string bytes;
    bytes.reserve(bytes_.size() + PendingEntries::kEntryBytes);
    bytes += bytes_.substr(0, place.begin);
    group.save(bytes);
    bytes += bytes_.substr(place.end);
    become(std::move(bytes));
}

bool StreamGroups::erase(std::string_view name) {
    auto group = find(name);
    if (!group) return false;
    if (group->journal_ != nullptr) group->journal_->erase_group(name);
    group->free_pages();
    if (are_paged()) {
        Directory directory(pages_, bytes_);
        directory.erase(name);
        become(directory.bytes());
    } else {
        const Place place = place_of(name);
        std::string rest(bytes_);
        rest.erase(place.begin, place.end - place.begin);
        become(std::move(rest));
    }
    return true;
}

void StreamGroups::replace(std::string_view whole) {
    walk([](StreamGroup group) { group.free_pages(); });
    if (are_paged()) Directory(pages_, bytes_).by_name.clear();
    has_paged_pending_ = false;
    become(std::string(whole));
    settle();
}

void StreamGroups::use_pages(StreamPages pages) {
    pages_ = pages;
    settle();
}

void StreamGroups::move_to_pages() {
    Directory directory(pages_);
    walk([&](StreamGroup group) { directory.put(group); });
    has_paged_pending_ = false;
    become(directory.bytes());
}

}  // namespace torc
