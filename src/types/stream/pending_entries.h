// The pending entries of a consumer group, sorted by id. A few are stored with the group, and more in the
// stream's pages. So a change costs one page, however many are pending.
//
//   [entries 4][in pages 1][entry]...            or, in pages:  [top page 4][leaves 4][height 1]
//   entry: [id 16][given out at 8][times given out 8][number of the consumer 4]
//
// A leaf is a run of such entries. Leaves hang in a counted tree (types/common/counted_tree.h) that counts
// leaves, not entries: its pages change only when leaves come or go. A leaf's `low` is the milliseconds of
// its ids.
//
// Thread rule: one thread. A copy is another view of the same pages: only one of them may change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "types/common/counted_tree.h"
#include "types/common/stream_id.h"
#include "types/stream/stream_pages.h"

namespace torc {

struct PendingEntry {
    StreamId id;
    int64_t delivered_ms = 0;
    uint64_t deliveries = 1;
    uint32_t consumer = 0;  // StreamConsumer::number
};

/// Returns whether a walk goes on.
using PendingLook = std::function<bool(const PendingEntry&)>;

class PendingEntries {
  public:
    static constexpr size_t kEntryBytes = 36;
    /// More than so many are worth a page of their own, in a group that is in pages.
    static constexpr size_t kMaxInRecord = 8;
    static constexpr size_t kMaxInLeaf = 28;  // a kilobyte

    PendingEntries() = default;
    /// `bytes`: as save() wrote them; they must outlive this, or its first change.
    PendingEntries(std::string_view bytes, StreamPages pages);

    void save(std::string& to) const;
    /// As save(), but includes the entries that are in pages.
    void save_whole(std::string& to) const;

    size_t size() const { return size_; }
    bool is_paged() const { return top_.child.page != PageNumbers::kNone; }
    bool wants_pages() const { return !is_paged() && size_ > kMaxInRecord; }
    void move_to_pages(StreamPages pages);

    std::optional<PendingEntry> find(StreamId id) const { return entry_of(spot_of(id), id); }
    std::optional<PendingEntry> last() const;

    /// Entries from this id on, until look(entry) is false. `is_streamed`: a PageStream is on.
    template <class Look>
    void walk(StreamId from, const Look& look, bool is_streamed = false) const {
        Spot spot = spot_of(from);
        for (size_t leaf = spot.place.skipped;;) {
            for (size_t at = spot.index * kEntryBytes; at < spot.run.size(); at += kEntryBytes)
                if (!look(entry_at(spot.run.data() + at))) return;
            if (!is_paged() || ++leaf >= top_.child.count) return;
            if (is_streamed) pages_.set->pass();
            spot = spot_at(leaf);
        }
    }

    /// Returns the entry that it replaces.
    std::optional<PendingEntry> put(const PendingEntry& entry);
    std::optional<PendingEntry> erase(StreamId id);
    void clear();

  private:
    /// The leaf where an id belongs, and the first entry there that isn't below it.
    struct Spot {
        CountedTree::Place place;
        std::string_view run;
        size_t index = 0;
    };
    Spot spot_of(StreamId id) const;
    Spot spot_at(size_t leaf) const;
    static std::optional<PendingEntry> entry_of(const Spot& spot, StreamId id);
    static PendingEntry entry_at(const char* from);
    std::string_view run() const { return changed_.empty() ? view_ : std::string_view(changed_); }

    CountedTree tree() const;
    char* splice(const Spot& spot, size_t removed, size_t added);
    void add_leaf(const Spot& after, std::string_view run);
    void split(const Spot& spot);
    void shrink(size_t leaf);
    bool join(size_t leaf);
    void leave_pages();

    size_t size_ = 0;
    StreamPages pages_;
    CountedTree::Top top_;   // has no page while the entries are in the record
    std::string_view view_;  // the entries in the record
    std::string changed_;    // replaces view_ from the first change on
};

}  // namespace torc
