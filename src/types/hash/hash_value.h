// A hash in its key's record. As in Redis, a small one keeps its insertion order.
//
//   [layout 1][fields 4]                                         and, if fields expire,
//   [no field expires before 8][the last one does at 8, -1: never][expiry of the key itself 8]
//   then the fields (field_entry.h)
//
//   layout: bit 0 the fields are in pages (hashed_pages.h; field_expiries.h if some expire) | bit 1
//   redis-server would have left its compact encoding | bit 2 fields expire
//
// Integers are little-endian, lengths as in base/bytes/varint.h, times in ms since 1970, -1 for never.
//
// Thread rule: one thread. Views live until the next change. Names and values that are passed in must not be
// views of this hash's own bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/types.h"
#include "types/common/element_hash.h"
#include "types/common/element_index.h"
#include "types/common/hashed_pages.h"
#include "types/common/value_bytes.h"
#include "types/hash/field_entry.h"
#include "types/hash/field_expiries.h"
#include "types/hash/field_page.h"

namespace torc {

/// A hash whose fields all expire is removed with the last of them.
struct HashEnd {
    int64_t last_field_ms = kNoExpiry;
    int64_t key_expire_at_ms = kNoExpiry;  // the key's own expiry
};
/// Returns nothing if some field has no expiry.
std::optional<HashEnd> hash_end(std::string_view record_bytes);
bool has_expiring_fields(std::string_view record_bytes);
/// The bytes of such a hash with another expiry of the key.
std::string with_key_expiry(std::string_view record_bytes, int64_t at_ms);

class HashValue {
  public:
    /// Empty bytes give an empty hash. Fields that have expired by `now_ms` are hidden. `pages` is required
    /// if the record names any.
    explicit HashValue(std::string_view record_bytes, int64_t now_ms = 0, PageSet* pages = nullptr)
        : bytes_(record_bytes.empty() ? std::string_view(kNoFields, kPlainHeader) : record_bytes),
          now_ms_(now_ms) {
        if (names_pages(record_bytes))
            open_pages(pages, record_bytes);
        else if (expiring())
            stale_ = load_le<int64_t>(bytes_.data() + kFirstExpiryAt) <= now_ms;
    }
    /// Hints that the field with this name will be read soon. `record_bytes` name `pages`.
    static void prefetch(std::string_view record_bytes, PageSet& pages, std::string_view name);

    /// Returns the bytes to store under the key.
    std::string_view bytes();

    size_t size() const {
        if (__builtin_expect(stale_ || expiries_ != nullptr, 0)) return live_fields();
        return paged_ != nullptr ? paged_->size() : stored_fields();
    }
    bool empty() const { return size() == 0; }
    std::optional<HashField> find(std::string_view name);

    /// Inserts or replaces; true when the field is new.
    bool put(std::string_view name, std::string_view value, int64_t expire_at_ms = kNoExpiry);
    /// As FieldPage::update(), which looks the field up only once. The hash must be in pages, without a
    /// journal and without expiries.
    template <class Make>
    void update(std::string_view name, const Make& make) {
        TORC_CHECK(paged_ != nullptr && expiries_ == nullptr && journal_ == nullptr);
        paged_->change(name, [&](FieldPage& page) { return page.update(name, make); });
    }
    /// The field must exist.
    void set_expiry(std::string_view name, int64_t at_ms);
    bool erase(std::string_view name);
    /// Returns how many of the fields were there. `erased`, if given, gets the first index in `names` and the
    /// value of each, in any order.
    using Erased = std::function<void(size_t, std::string_view)>;
    size_t erase_all(std::span<const std::string_view> names, const Erased& erased = nullptr);
    /// Removal stops as soon as it has reached either number.
    struct DropLimit {
        size_t fields, bytes;
    };
    /// Removes expired fields, the oldest first; all of them if the hash isn't in pages. Returns true if more
    /// are left.
    bool remove_expired(DropLimit limit);
    /// See FieldExpiries::read_ranks(). No other read needs all of these pages.
    void read_expiry_ranks(size_t first, size_t end) const {
        if (expiries_ != nullptr) expiries_->read_ranks(first, end);
    }
    /// The expired fields that these changes have cleared away.
    std::span<const std::string> dropped() const { return dropped_; }

    /// Calls visit(const HashField&) for each field, in order.
    template <class Visit>
    void walk(const Visit& visit) const {
        if (paged_ != nullptr) return paged_->walk_all_pages(page_visitor(visit));
        walk_record(visit);
    }
    /// The fields at these places of walk(), in the order asked for. places[i] < size().
    std::vector<HashField> fields_at(std::span<const uint64_t> places) const;
    /// Visits about `count` fields, and returns the next cursor, or 0 at the end. A full scan visits every
    /// field that exists throughout it.
    template <class Visit>
    uint64_t scan(uint64_t cursor, uint64_t count, const Visit& visit) const {
        const ScanStep step(cursor, count, paged_ != nullptr ? paged_->size() : size());
        const auto visit_some = [&](const HashField& field) {
            if (step.has(field.name)) visit(field);
        };
        if (paged_ == nullptr)
            walk_record(visit_some);
        else
            paged_->walk_pages(step.from, step.next == 0 ? kScanPlaces : step.next, page_visitor(visit_some));
        return step.next;
    }

    /// True once Redis would have left its compact encoding. It never becomes false again.
    bool outgrown() const { return (layout() & kOutgrown) != 0; }
    void outgrow();
    std::string_view encoding() const;

    /// True if the value is so large that changes are cheaper in pages.
    bool wants_pages() const {
        constexpr size_t kMaxInRecord = 4000;
        return paged_ == nullptr && outgrown() && bytes_.size() > kMaxInRecord;
    }
    void move_to_pages(PageSet& pages);
    /// Puts fields with distinct names and without expiries into an empty hash in pages. The journal isn't
    /// told.
    void fill_pages(std::span<const HashField> fields);

  private:
    friend std::optional<HashEnd> hash_end(std::string_view record_bytes);
    friend std::string with_key_expiry(std::string_view record_bytes, int64_t at_ms);
    friend bool has_expiring_fields(std::string_view record_bytes);

    static constexpr unsigned char kOutgrown = 2, kExpiring = 4;
    static constexpr size_t kCountAt = 1, kFirstExpiryAt = 5;
    static constexpr size_t kLastExpiryAt = FieldExpiries::kLastExpiryAt;
    static constexpr size_t kKeyExpiryAt = FieldExpiries::kKeyExpiryAt;
    static constexpr size_t kPlainHeader = 5, kExpiringHeader = 29;

    static constexpr char kNoFields[kPlainHeader] = {};

    using Entry = FieldEntry;

    /// For a hash that isn't in pages.
    template <class Visit>
    void walk_record(const Visit& visit) const {
        for (size_t at = begin(); at < bytes_.size();) {
            const Entry entry = entry_at(at);
            at += entry.size;
            if (!gone(entry)) visit(entry.field);
        }
    }

    unsigned char layout() const { return static_cast<unsigned char>(bytes_.data()[0]); }
    bool expiring() const { return (layout() & kExpiring) != 0; }
    size_t begin() const { return expiring() ? kExpiringHeader : kPlainHeader; }
    size_t stored_fields() const { return load_le<uint32_t>(bytes_.data() + kCountAt); }
    bool has_come(int64_t at_ms) const { return at_ms != kNoExpiry && at_ms <= now_ms_; }
    bool gone(const Entry& entry) const {
        return __builtin_expect(stale_, 0) && has_come(entry.field.expire_at_ms);
    }
    Entry entry_at(size_t offset) const { return Entry::at(bytes_.data() + offset, expiring()); }

    size_t live_fields() const;
    size_t offset_of(std::string_view name);
    void index_all();
    void append(const HashField& field);
    void begin_change();
    void drop_expired();
    void make_expiring();
    void add_to_count(int by);
    void note_expiries();

    // ---- in pages
    using Pages = HashedPages<FieldPage>;
    template <class Visit>
    auto page_visitor(const Visit& visit) const {
        return [this, &visit](const FieldPage& page) {
            page.walk([&](const HashField& field) {
                if (expiries_ == nullptr)
                    visit(field);
                else if (const auto live = with_expiry(field))
                    visit(*live);
            });
            return true;
        };
    }
    void open_pages(PageSet* pages, std::string_view record);
    std::string_view record_of_pages();
    /// Adds the expiry time to a page's field. Returns nothing if it has expired.
    std::optional<HashField> with_expiry(HashField field) const;
    void journal_put(const HashField& field) const;
    bool put_in_pages(const HashField& field);
    int64_t set_expiry_in_pages(std::string_view name, int64_t at_ms);
    bool erase_in_pages(std::string_view name);
    bool drop_in_pages(DropLimit limit);
    std::vector<HashField> choose_in_pages(std::span<const uint64_t> places) const;

    std::unique_ptr<FieldExpiries> expiries_;  // null until a paged hash gets an expiry
    std::unique_ptr<Pages> paged_;
    ElementJournal* journal_ = nullptr;
    ValueBytes bytes_;
    ElementIndex index_;
    std::vector<std::string> dropped_;
    int64_t now_ms_;
    bool stale_ = false;  // some fields may have expired
    bool changed_ = false;
};

}  // namespace torc
