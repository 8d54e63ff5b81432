#include "types/hash/set_value.h"

#include <algorithm>
#include <cstring>
#include <numeric>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "types/common/element_journal.h"
#include "types/common/element_match.h"

namespace torc {
namespace {

constexpr unsigned width_code_for(int64_t value) {
    if (value == static_cast<int16_t>(value)) return 0;
    return value == static_cast<int32_t>(value) ? 1 : 2;
}

void store_integer(char* to, unsigned code, int64_t value) {
    if (code == 0) return store_le(to, static_cast<int16_t>(value));
    if (code == 1) return store_le(to, static_cast<int32_t>(value));
    store_le(to, value);
}

uint64_t integer_hash(int64_t value) {
    return lookup_hash({reinterpret_cast<const char*>(&value), sizeof value});
}

/// The start of the member's entry, or null.
const char* find_member(const char* at, const char* end, std::string_view member) {
    const ElementMatch match(member);
    const size_t stride = 1 + member.size();
    while (at < end) {
        // Through members as long as this one, the next address doesn't wait for the load of a length.
        while (member.size() < 0x80 && static_cast<unsigned char>(*at) == member.size()) {
            if (match.is(at + 1, member.size())) return at;
            at += stride;
            if (at == end) return nullptr;
        }
        const char* const start = at;
        const size_t length = read_varint(at);
        if (match.is(at, length)) return start;
        at += length;
    }
    return nullptr;
}

}  // namespace

void SetValue::prefetch(std::string_view record_bytes, PageSet& pages, std::string_view member) {
    HashedPages<SetValue>(pages, record_bytes).prefetch(member);
}

void SetValue::open_pages(PageSet* pages, std::string_view record) {
    TORC_CHECK(pages != nullptr);
    paged_ = std::make_unique<HashedPages<SetValue>>(*pages, record);
}

void SetValue::move_to_pages(PageSet& pages) {
    flush_pending();
    const size_t integer_bytes = strings() ? 0 : size_t{2} << width_code();
    if (!strings()) become_strings();  // so that the members can be viewed
    std::vector<std::string_view> members;
    members.reserve(size());
    walk([&](std::string_view member) { members.push_back(member); });
    auto paged = std::make_unique<HashedPages<SetValue>>(pages);
    paged->fill(std::span<const std::string_view>(members), [integer_bytes](std::string_view member) {
        return integer_bytes != 0 ? integer_bytes : 1 + member.size();
    });
    paged_ = std::move(paged);
}

bool SetValue::add_in_pages(std::string_view member) {
    if (!paged_->change(member, [&](SetValue& page) { return page.add(member, kNoLimits); })) return false;
    if (ElementJournal* const journal = paged_->pages().journal) journal->put({member}, std::nullopt);
    return true;
}

bool SetValue::erase_in_pages(std::string_view member) {
    if (!paged_->change(member, [&](SetValue& page) { return page.erase(member); })) return false;
    if (ElementJournal* const journal = paged_->pages().journal) journal->erase(member);
    return true;
}

// ---- integers

size_t SetValue::lower_bound(int64_t value) const {
    size_t first = 0;
    for (size_t count = integers(); count != 0;) {
        const size_t half = count / 2;
        if (integer_at(first + half) < value) {
            first += half + 1;
            count -= half + 1;
        } else {
            count = half;
        }
    }
    return first;
}

bool SetValue::has_integer(int64_t value) const {
    const size_t at = lower_bound(value);
    return at < integers() && integer_at(at) == value;
}

void SetValue::widen(unsigned code) {
    const ValueBytes old = std::move(bytes_);
    const auto old_layout = static_cast<unsigned char>(old.data()[0]);
    const unsigned old_code = old_layout >> kWidthShift & 3;
    const size_t count = (old.size() - kIntegersHeader) >> (old_code + 1);
    char* to = bytes_.splice(0, 0, kIntegersHeader + (count << (code + 1)));
    to[0] = static_cast<char>((old_layout & ~(3U << kWidthShift)) | code << kWidthShift);
    to += kIntegersHeader;
    for (size_t i = 0; i < count; ++i, to += size_t{2} << code) {
        const char* const from = old.data() + kIntegersHeader + (i << (old_code + 1));
        store_integer(to, code, old_code == 0 ? load_le<int16_t>(from) : load_le<int32_t>(from));
    }
}

bool SetValue::add_integer(int64_t value) {
    const size_t at = lower_bound(value);
    if (at < integers() && integer_at(at) == value) return false;
    // Inserting into the middle of a large set moves much of it, so repeated inserts are batched.
    if (!pending_.empty() || (at != integers() && index_.worth_it(bytes_.size()))) return add_later(value);
    if (width_code_for(value) > width_code()) widen(width_code_for(value));
    const unsigned code = width_code();
    store_integer(bytes_.splice(kIntegersHeader + (at << (code + 1)), 0, size_t{2} << code), code, value);
    return true;
}

bool SetValue::add_later(int64_t value) {
    if (!index_.ready()) index_.reserve(16);
    const uint64_t hash = integer_hash(value);
    if (index_.find(hash, [&](size_t at) { return pending_[at - 1] == value; }) != 0) return false;
    pending_.push_back(value);
    index_.insert(hash, pending_.size());
    return true;
}

void SetValue::merge_pending() {
    std::sort(pending_.begin(), pending_.end());
    const unsigned needed = std::max(width_code_for(pending_.front()), width_code_for(pending_.back()));
    if (needed > width_code()) widen(needed);
    const unsigned code = width_code();
    size_t left = integers();
    char* to =
        bytes_.splice(bytes_.size(), 0, pending_.size() << (code + 1)) + (pending_.size() << (code + 1));
    // From the end, so that nothing is overwritten that is still to be moved.
    for (size_t i = pending_.size(); i != 0;) {
        to -= size_t{2} << code;
        if (left != 0 && integer_at(left - 1) > pending_[i - 1])
            store_integer(to, code, integer_at(--left));
        else
            store_integer(to, code, pending_[--i]);
    }
    pending_.clear();
    index_.clear();
}

// ---- strings

void SetValue::become_strings() {
    flush_pending();
    size_t size = kStringsHeader;
    for (size_t i = 0; i < integers(); ++i)
        visit_integer(integer_at(i), [&](std::string_view digits) { size += 1 + digits.size(); });
    SetValue old(std::move(bytes_));
    char* to = bytes_.splice(0, 0, size);
    to[0] = static_cast<char>((old.layout() & kOutgrown) | kStrings);
    store_le(to + 1, static_cast<uint32_t>(old.integers()));
    to += kStringsHeader;
    old.walk([&](std::string_view digits) {
        to = write_varint(to, digits.size());
        std::memcpy(to, digits.data(), digits.size());
        to += digits.size();
    });
}

/// 0 when it's no member.
size_t SetValue::offset_of(std::string_view member) {
    const char* const first = bytes_.data() + kStringsHeader;
    const char* const end = bytes_.data() + bytes_.size();
    if (index_.ready() || index_.worth_it(bytes_.size())) {
        if (!index_.ready()) {
            index_.reserve(stored_members());
            for (const char* at = first; at < end;) {
                const auto offset = static_cast<size_t>(at - bytes_.data());
                const size_t length = read_varint(at);
                index_.insert(lookup_hash({at, length}), offset);
                at += length;
            }
        }
        return index_.find(lookup_hash(member), [&](size_t offset) {
            const char* at = bytes_.data() + offset;
            const size_t length = read_varint(at);
            return std::string_view(at, length) == member;
        });
    }
    const char* const start = find_member(first, end, member);
    return start == nullptr ? 0 : static_cast<size_t>(start - bytes_.data());
}

void SetValue::append(std::string_view member) {
    const size_t end = bytes_.size();
    char* const to =
        write_varint(bytes_.splice(end, 0, varint_size(member.size()) + member.size()), member.size());
    if (!member.empty()) std::memcpy(to, member.data(), member.size());
    set_count(stored_members() + 1);
    if (index_.ready()) index_.insert(lookup_hash(member), end);
}

std::vector<std::string_view> SetValue::strings_at(std::span<const uint64_t> places) const {
    std::vector<uint32_t> order(places.size());
    std::iota(order.begin(), order.end(), 0);
    std::sort(order.begin(), order.end(), [&](uint32_t a, uint32_t b) { return places[a] < places[b]; });
    std::vector<std::string_view> members(places.size());
    const char* at = bytes_.data() + kStringsHeader;
    uint64_t place = 0;
    for (size_t next = 0; next < order.size(); ++place) {
        const size_t length = read_varint(at);
        while (next < order.size() && places[order[next]] == place) members[order[next++]] = {at, length};
        at += length;
    }
    return members;
}

// ---- both

bool SetValue::contains(std::string_view member) {
    if (paged_ != nullptr) return paged_->find(member).contains(member);
    if (strings()) return offset_of(member) != 0;
    flush_pending();
    const auto value = parse_integer(member);
    return value && has_integer(*value);
}

void SetValue::expect(std::string_view first, size_t count, const SetLimits& limits) {
    if (paged_ != nullptr) return;
    if (!empty()) {
        if (!outgrown() && count > (strings() ? limits.listpack_entries : limits.intset_entries)) outgrow();
        return;
    }
    if (parse_integer(first) && count <= limits.intset_entries) return;
    if (count > limits.listpack_entries) return outgrow();
    become_strings();
}

bool SetValue::add(std::string_view member, const SetLimits& limits) {
    if (paged_ != nullptr) return add_in_pages(member);
    const uint64_t before = size();
    if (!strings()) {
        if (const auto value = parse_integer(member)) {
            if (!add_integer(*value)) return false;
            if (!outgrown() && before >= limits.intset_entries) outgrow();
            return true;
        }
        flush_pending();
        size_t longest = 0;
        if (before != 0 && !outgrown())
            for (const size_t end : {size_t{0}, integers() - 1})
                visit_integer(integer_at(end),
                              [&](std::string_view digits) { longest = std::max(longest, digits.size()); });
        become_strings();
        if (longest > limits.listpack_value_bytes) outgrow();
    } else if (offset_of(member) != 0) {
        return false;
    }
    append(member);
    if (!outgrown() && (before >= limits.listpack_entries || member.size() > limits.listpack_value_bytes))
        outgrow();
    return true;
}

bool SetValue::erase(std::string_view member) {
    if (paged_ != nullptr) return erase_in_pages(member);
    flush_pending();
    if (!strings()) {
        const auto value = parse_integer(member);
        if (!value || !has_integer(*value)) return false;
        const unsigned code = width_code();
        bytes_.splice(kIntegersHeader + (lower_bound(*value) << (code + 1)), size_t{2} << code, 0);
        return true;
    }
    const size_t at = offset_of(member);
    if (at == 0) return false;
    bytes_.splice(at, varint_size(member.size()) + member.size(), 0);
    set_count(stored_members() - 1);
    index_.clear();
    return true;
}

size_t SetValue::erase_all(std::span<const std::string_view> members) {
    const size_t before = size();
    if (paged_ == nullptr || !paged_->is_worth_a_sweep(members.size())) {
        for (const std::string_view member : members) erase(member);
    } else {
        paged_->erase_all(members, [journal = paged_->pages().journal](size_t, std::string_view member) {
            if (journal != nullptr) journal->erase(member);
        });
    }
    return before - size();
}

void SetValue::pop(std::span<const uint64_t> places, const Popped& popped) {
    if (paged_ == nullptr) {
        walk_places(places, popped);
        return erase_places(places);
    }
    if (paged_->is_worth_a_sweep(places.size())) return sweep_places(places, popped);
    std::vector<std::string> members;
    walk_places(places, [&](std::string_view member) { popped(members.emplace_back(member)); });
    for (const std::string& member : members) erase(member);
}

void SetValue::sweep_places(std::span<const uint64_t> places, const Popped& popped) {
    ElementJournal* const journal = paged_->pages().journal;
    uint64_t place = 0;
    paged_->erase_if([&](std::string_view member) {
        if (places.empty() || place++ != places.front()) return false;
        places = places.subspan(1);
        popped(member);
        if (journal != nullptr) journal->erase(member);
        return true;
    });
    if (!places.empty()) paged_->pages().throw_damaged();
}

/// For a set that isn't in pages.
void SetValue::erase_places(std::span<const uint64_t> places) {
    flush_pending();
    if (places.empty()) return;
    char* const all = bytes_.writable();
    size_t next = 0;
    size_t kept = strings() ? kStringsHeader : kIntegersHeader;
    const size_t width = strings() ? 0 : size_t{2} << width_code();
    const size_t members = stored_members();
    for (size_t place = 0, at = kept; place < members; ++place) {
        const char* behind = all + at;
        if (width == 0) {
            const size_t length = read_varint(behind);
            behind += length;
        }
        const size_t size = width != 0 ? width : static_cast<size_t>(behind - all) - at;
        if (next < places.size() && places[next] == place) {
            ++next;
        } else {
            if (next != 0) std::memmove(all + kept, all + at, size);
            kept += size;
        }
        at += size;
    }
    TORC_CHECK(next == places.size());
    if (strings()) store_le(all + 1, static_cast<uint32_t>(members - next));
    bytes_.splice(kept, bytes_.size() - kept, 0);
    index_.clear();
}

void SetValue::outgrow() {
    if (paged_ == nullptr && !outgrown()) set_layout(layout() | kOutgrown);
}

std::string_view SetValue::encoding() const {
    if (outgrown()) return "hashtable";
    return strings() ? "listpack" : "intset";
}

}  // namespace torc
