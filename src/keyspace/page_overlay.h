// The running command's changes to the pages of large values (engine/format/pages.h). When the command or its
// EXEC ends, store() puts each changed page into the batch, once. A command that meets a page on disk halfway
// can drop all changes and run again: small changes are made in the locked record and can be undone, and
// larger ones are made in a copy.
//
// Thread rule: the worker's thread, under the command's locks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "engine/store.h"
#include "keyspace/page_cache.h"
#include "types/common/page_set.h"

namespace torc {

class ColdFetch;
class PageSnapshots;

/// Thrown for a page that must be fetched first, before anything has changed. Only the dispatcher catches it.
struct PageIsCold {};
/// Thrown for a page that can't be read any more.
struct PageIsDamaged {
    bool is_io_error = false;  // the read has failed, and the page may be intact
};

class PageOverlay {
  public:
    /// `now_ms` refers to the time of the running command.
    PageOverlay(Store& store, WriteBatch& batch, const int64_t& now_ms);
    ~PageOverlay();

    /// The treatment of pages that are only on disk. An EXEC can't run again, so it reads them at once.
    struct Cold {
        bool read_in_place = false;
        ColdFetch* fetch = nullptr;  // of a command that runs again
        bool is_skipped = false;     // while prefetching: PageIsCold is thrown, and nothing is `wanted`
    };
    Cold cold;
    /// The command's random seed (PageSet::random_seed()), or 0 until it is needed.
    uint64_t luck = 0;
    /// Told before a page changes; may be null.
    PageSnapshots* snapshots = nullptr;
    bool is_on_cluster = false;

    /// `db` is the key's database. The result is valid until the command ends.
    PageSet& open(SpaceId db, SlotId slot, uint64_t collection);
    PageSet& create(SpaceId db, SlotId slot);
    /// Copies all pages with numbers below the bound.
    void copy(PageSet& from, PageNumber bound, PageSet& to);
    /// Copies pages that don't fit into memory to a new collection, which the command must then give to `key`
    /// of database `db`. Returns nothing if copy() has to do it.
    std::optional<uint64_t> copy_in_steps(PageSet& from, PageNumber bound, DbId db, const KeyRef& key);
    /// Fetches all cold pages together, for a caller that will read them all.
    void fetch_all(PageSet& pages, PageNumber bound);

    bool empty() const { return sets_in_use_ == 0; }
    /// Whether some page has been changed and isn't stored yet.
    bool has_changes() const { return open_changes_ != 0; }
    /// The changes that were made in place so far. They measure the work that drop() would waste.
    size_t splice_count() const { return splices_.size(); }
    void store();
    /// Stores the changes to these pages, which then can't be undone.
    void store(PageSet& pages);
    void drop();
    /// For commands of an EXEC: what was changed since begin_step() can be undone.
    void begin_step() { ++step_; }
    void undo_step();

    /// A page for which PageIsCold was thrown.
    struct Wanted {
        SpaceId db;
        SlotId slot;
        std::string name;
        LogAddress address;
    };
    std::vector<Wanted> wanted;

  private:
    class Set;
    class Stream;

    /// A change in a record, and how to take it back.
    struct Splice {
        size_t offset, removed, added;
        size_t replaced_at;  // of the removed bytes, in replaced_
        uint32_t previous;   // of this page, in splices_
    };

    PageChange& new_change();
    void forget_changes();
    void release_scratch();
    bool reads_some_in_place() const;
    bool may_run_again() const;
    void renew_caches();

    bool start_streaming(const Set& set);
    void note_streamed(Set& set, PageNumber page, size_t bytes);
    /// `is_stored`: the command's changes count.
    void finish_streaming(bool is_stored);

    Store& store_;
    WriteBatch& batch_;
    const int64_t& now_ms_;
    std::vector<std::unique_ptr<Set>> sets_;  // reused, like changes_
    size_t sets_in_use_ = 0;
    std::vector<std::unique_ptr<PageChange>> changes_;
    size_t changes_in_use_ = 0;
    size_t open_changes_ = 0;  // those in use that are neither stored nor undone
    bool has_copies_ = false;  // some of those in use hold a copy of their page
    std::vector<Splice> splices_;
    std::vector<PageSplice> splices_of_page_;  // scratch: those of the page being stored, in order
    Buffer replaced_;
    unsigned step_ = 0;
    PageCache cache_;
    std::unique_ptr<Stream> stream_;  // set once the command streams, until it ends
};

}  // namespace torc
