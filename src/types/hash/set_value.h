// A set in its key's record. As in Redis, a small one keeps integers sorted, and strings in insertion order.
//
//   [layout 1][integers, ascending, all of one width]
//   [layout 1][members 4] then for each member: [length][bytes]
//
//   layout: bit 0 the members are in pages (hashed_pages.h) | bit 1 redis-server would have left its compact
//   encodings | bit 2 strings
//           bits 3-4 width of the integers: 0 two bytes, 1 four, 2 eight
//
// Integers are little-endian, lengths as in base/bytes/varint.h. Strings never become integers again.
//
// Thread rule: one thread. Members that are passed in must not be views of this set's own bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "resp/number.h"
#include "types/common/element_hash.h"
#include "types/common/element_index.h"
#include "types/common/hashed_pages.h"
#include "types/common/value_bytes.h"

namespace torc {

/// The limits of Redis' compact encodings, such as set-max-intset-entries.
struct SetLimits {
    uint64_t intset_entries = 512, listpack_entries = 128, listpack_value_bytes = 64;
};

class SetValue {
  public:
    /// Empty bytes give an empty set. `pages` is required if the record names any.
    explicit SetValue(std::string_view record_bytes = {}, PageSet* pages = nullptr)
        : bytes_(record_bytes.empty() ? std::string_view(kNoIntegers, kIntegersHeader) : record_bytes) {
        if (names_pages(record_bytes)) open_pages(pages, record_bytes);
    }
    /// Hints that this member will be looked for soon. `record_bytes` name `pages`.
    static void prefetch(std::string_view record_bytes, PageSet& pages, std::string_view member);

    /// Returns the bytes to store under the key.
    std::string_view bytes() {
        if (paged_ != nullptr) return paged_->record(kOutgrown);
        flush_pending();
        return bytes_.view();
    }

    size_t size() const { return paged_ != nullptr ? paged_->size() : stored_members() + pending_.size(); }
    bool empty() const { return size() == 0; }
    bool contains(std::string_view member);

    /// Call this before adding `count` members, since Redis chooses the encoding by that count and the first
    /// one.
    void expect(std::string_view first, size_t count, const SetLimits& limits);
    /// True when it's new.
    bool add(std::string_view member, const SetLimits& limits);
    bool erase(std::string_view member);
    /// Returns how many of the members were there. They are no views into this value.
    size_t erase_all(std::span<const std::string_view> members);
    /// Removes the members at these ascending positions of walk(), or in pages as many random ones. Shows
    /// each to `popped`.
    using Popped = std::function<void(std::string_view)>;
    void pop(std::span<const uint64_t> places, const Popped& popped);

    /// visit(std::string_view) for each, in order, until it returns false. The view lives until visit
    /// returns.
    template <class Visit>
    void walk_while(const Visit& visit) {
        if (paged_ != nullptr)
            paged_->walk_all_pages([&](SetValue& page) { return page.walk_record(visit); });
        else
            walk_record(visit);
    }
    template <class Visit>
    void walk(const Visit& visit) {
        walk_while([&](std::string_view member) {
            visit(member);
            return true;
        });
    }
    /// The members at these places of walk(), in the order asked for. places[i] < size().
    template <class Visit>
    void walk_places(std::span<const uint64_t> places, const Visit& visit) {
        if (paged_ != nullptr) {
            paged_->choose(places, [&](SetValue& page, uint64_t index) {
                page.walk_record_places(std::span(&index, 1), visit);
            });
            return;
        }
        walk_record_places(places, visit);
    }
    /// As HashValue::scan.
    template <class Visit>
    uint64_t scan(uint64_t cursor, uint64_t count, const Visit& visit) {
        const ScanStep step(cursor, count, size());
        const auto visit_some = [&](std::string_view member) {
            if (step.has(member)) visit(member);
        };
        if (paged_ == nullptr) {
            walk(visit_some);
            return step.next;
        }
        paged_->walk_pages(step.from, step.next == 0 ? kScanPlaces : step.next, [&](SetValue& page) {
            return page.walk_record([&](std::string_view member) {
                visit_some(member);
                return true;
            });
        });
        return step.next;
    }

    /// True once Redis would have left its compact encoding. It never becomes false again.
    bool outgrown() const { return (layout() & kOutgrown) != 0; }
    void outgrow();
    std::string_view encoding() const;

    bool is_paged() const { return paged_ != nullptr; }
    /// Null unless it is in pages.
    PageSet* pages() const { return paged_ == nullptr ? nullptr : &paged_->pages(); }
    /// True if the value is so large that changes are cheaper in pages.
    bool wants_pages() const {
        constexpr size_t kMaxInRecord = 4000;
        return paged_ == nullptr && outgrown() && bytes_.size() + pending_.size() * 8 > kMaxInRecord;
    }
    void move_to_pages(PageSet& pages);

    // ---- as a page of a larger one (HashedPages)
    ValueBytes& page_bytes() { return bytes_; }
    static std::string_view name_of(std::string_view member) { return member; }
    bool has_plain_entries() const { return strings(); }
    static const char* end_of(std::string_view member) { return member.data() + member.size(); }
    void add_element(std::string_view member) {
        if (strings())
            append(member);
        else
            add(member, kNoLimits);
    }

  private:
    explicit SetValue(ValueBytes&& bytes) : bytes_(std::move(bytes)) {}

    /// Walks an unpaged set or one page. Returns false if `visit` has.
    template <class Visit>
    bool walk_record(const Visit& visit) {
        flush_pending();
        if (!strings()) {
            for (size_t i = 0, count = integers(); i < count; ++i) {
                char digits[kMaxIntegerChars];
                if (!visit(std::string_view(digits, format_integer(digits, integer_at(i))))) return false;
            }
            return true;
        }
        const char* const end = bytes_.data() + bytes_.size();
        for (const char* at = bytes_.data() + kStringsHeader; at < end;) {
            const size_t length = read_varint(at);
            if (!visit(std::string_view(at, length))) return false;
            at += length;
        }
        return true;
    }
    template <class Visit>
    void walk_record_places(std::span<const uint64_t> places, const Visit& visit) {
        flush_pending();
        if (!strings()) {
            for (const uint64_t place : places) visit_integer(integer_at(place), visit);
            return;
        }
        for (const std::string_view member : strings_at(places)) visit(member);
    }

    static constexpr uint64_t kAny = std::numeric_limits<uint64_t>::max();
    static constexpr SetLimits kNoLimits{kAny, kAny, kAny};
    static constexpr unsigned char kOutgrown = 2, kStrings = 4;
    static constexpr unsigned kWidthShift = 3;
    static constexpr size_t kIntegersHeader = 1, kStringsHeader = 5;
    static constexpr char kNoIntegers[kIntegersHeader] = {};

    unsigned char layout() const { return static_cast<unsigned char>(bytes_.data()[0]); }
    void set_layout(unsigned layout) { *bytes_.writable(0, 1) = static_cast<char>(layout); }
    void set_count(size_t members) {  // of strings
        store_le(bytes_.writable(1, sizeof(uint32_t)), static_cast<uint32_t>(members));
    }
    bool strings() const { return (layout() & kStrings) != 0; }
    unsigned width_code() const { return layout() >> kWidthShift & 3; }
    size_t integers() const { return (bytes_.size() - kIntegersHeader) >> (width_code() + 1); }
    int64_t integer_at(size_t i) const {
        const char* const first = bytes_.data() + kIntegersHeader;
        if (width_code() == 0) return load_le<int16_t>(first + i * 2);
        if (width_code() == 1) return load_le<int32_t>(first + i * 4);
        return load_le<int64_t>(first + i * 8);
    }
    size_t stored_members() const { return strings() ? load_le<uint32_t>(bytes_.data() + 1) : integers(); }
    template <class Visit>
    static void visit_integer(int64_t value, const Visit& visit) {
        char digits[kMaxIntegerChars];
        visit(std::string_view(digits, format_integer(digits, value)));
    }

    size_t lower_bound(int64_t value) const;
    bool has_integer(int64_t value) const;
    bool add_integer(int64_t value);
    bool add_later(int64_t value);
    void widen(unsigned code);
    void flush_pending() {
        if (__builtin_expect(!pending_.empty(), 0)) merge_pending();
    }
    void merge_pending();
    void open_pages(PageSet* pages, std::string_view record);
    bool add_in_pages(std::string_view member);
    bool erase_in_pages(std::string_view member);
    void sweep_places(std::span<const uint64_t> places, const Popped& popped);
    void erase_places(std::span<const uint64_t> places);
    void become_strings();
    size_t offset_of(std::string_view member);
    void append(std::string_view member);
    std::vector<std::string_view> strings_at(std::span<const uint64_t> places) const;

    std::unique_ptr<HashedPages<SetValue>> paged_;
    ValueBytes bytes_;
    ElementIndex index_;            // of strings, or of pending_
    std::vector<int64_t> pending_;  // new integers of a large set that are still to be sorted in
};

}  // namespace torc
