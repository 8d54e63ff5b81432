// The consumer groups of a stream (stream_group.h), in one of two forms. While they are small they are
// *listed* in the stream's record, in the order of their names. Larger ones are *paged*: the record has only
// the root of a sorted map from their names to their paged form. A change then costs what it touches, and a
// new entry doesn't touch them at all.
//
//   listed   [group]...
//   paged    [0 4][groups 4][bytes of whole() 8][root of the map]
//
// Replicas compare and exchange the listed form, and each chooses its own form for storage. Released versions
// know only the listed form, at any size and with pending entries in pages; settle() converts it.
//
// Thread rule: one thread. Groups that were taken out must not be used after settle().
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "types/stream/stream_group.h"

namespace torc {

class StreamGroups {
  public:
    /// Listed groups above this size are worth their pages.
    static constexpr size_t kMaxListedBytes = 1024;

    StreamGroups() = default;
    StreamGroups(StreamGroups&&) = default;
    StreamGroups& operator=(StreamGroups&&) = default;
    /// `bytes` must outlive this.
    StreamGroups(std::string_view bytes, StreamPages pages) : bytes_(bytes), pages_(pages) {}

    /// The bytes for the stream's record.
    std::string_view bytes() const { return bytes_; }
    bool are_paged() const { return !bytes_.empty() && load_le<uint32_t>(bytes_.data()) == 0; }
    /// The listed form with all pending entries in it, which needs no pages.
    std::string whole() const { return listed(StreamGroup::Pending::in_record); }
    /// Reads no page.
    size_t whole_size() const;
    /// The listed form as if nothing were pending.
    std::string outline() const { return listed(StreamGroup::Pending::left_out); }

    size_t size() const;
    bool contains(std::string_view name) const;
    std::optional<StreamGroup> find(std::string_view name) const;
    /// In the order of their names.
    std::vector<StreamGroup> all() const;

    /// Puts a group back, or adds it. While a journal listens, a group that is added must have no consumers.
    void put(StreamGroup& group);
    /// False if there is no such group.
    bool erase(std::string_view name);
    /// Replaces all groups by others in the form of whole(). No journal is told.
    void replace(std::string_view whole);

    /// True if settle() has something to do, given pages.
    bool wants_pages() const { return has_paged_pending_ || bytes_.size() > kMaxListedBytes; }
    /// Moves listed groups that have grown into the stream's pages, if it has any.
    void settle() {
        if (pages_ && wants_pages()) move_to_pages();
    }
    /// The stream has moved into these pages.
    void use_pages(StreamPages pages);
    /// Takes the form that released versions can read, for a copy of the pages that is sent to one. The pages
    /// of the paged form stay behind unused. No page changes.
    void use_released_form() { become(listed(StreamGroup::Pending::where_it_is)); }

  private:
    /// Where a listed group stands, or would.
    struct Place {
        size_t begin = 0, end = 0;
        bool found = false;
    };
    struct Directory;

    Place place_of(std::string_view name) const;
    void walk(const std::function<void(StreamGroup)>& visit) const;
    std::string listed(StreamGroup::Pending pending) const;
    /// Null if none listens. It's told that the groups may change.
    GroupJournal* alerted_journal() const;
    void put_listed(const StreamGroup& group);
    void move_to_pages();
    void become(std::string&& bytes) { bytes_ = own_.emplace_front(std::move(bytes)); }

    std::string_view bytes_;
    StreamPages pages_;
    bool has_paged_pending_ = false;      // a listed group that was put back, of a released version
    std::forward_list<std::string> own_;  // listed groups may view earlier ones
};

}  // namespace torc
