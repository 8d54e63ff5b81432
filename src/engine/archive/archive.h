// A node's archive: hard links that keep its recent history on disk after compaction and merges have dropped
// the files. docs/internals/backups.md has the design.
//
//   <dir>/archive/CHAINS           the chains (node_history.h); replaced after the links are synced
//   <dir>/archive/<chain>/<name>   the segments and tables of one chain
//
// Where the file system refuses hard links, the archive has copies. A log segment is copied at once. A base
// is copied by copy_step(), and is dropped if that fails or the process ends first.
//
// A chain never has a gap, because collect() runs between sealing and compaction, and because the archive is
// removed when it can't keep up. All calls block on the disk. One thread at a time; seal() and collect() only
// on the thread that seals, lists new tables and compacts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/io/copy_queue.h"
#include "base/random/rng.h"
#include "base/result.h"
#include "engine/archive/node_history.h"
#include "engine/log/log.h"
#include "engine/log/segment_set.h"

namespace torc {

std::string archive_folder(const std::string& data_directory, uint64_t chain_id);

class Archive {
  public:
    /// `identity`: without chains; its run_id also seeds ids and links. The references must outlive this.
    Archive(SegmentSet& segments, Log& log, NodeHistory identity);

    /// Takes over the archive of the last run, before anything is compacted. One that is damaged or belongs
    /// to other data is removed. `has_gaps`: recovery has missed records, which ends the chain.
    void open(bool has_gaps);

    const NodeHistory& history() const { return history_; }
    /// The chain that still grows. Null if there is none.
    const Chain* live_chain() const;

    /// Appends the log segments that were sealed since the last call to the live chain.
    void collect();
    /// Seals the log, so that the live chain reaches `now_ms`. Adds a base if `with_base`, and begins a chain
    /// with one if none is live. `may_renew_base`: a base that no record follows may get the present files.
    Result<void> seal(int64_t now_ms, bool with_base, bool may_renew_base);
    /// True while files of a base wait for copy_step().
    bool is_copying() const { return !copies_.empty(); }
    Result<void> copy_step();
    /// Opens a file in an archive_folder(), also one that isn't copied yet.
    Result<std::shared_ptr<File>> open_file(const std::string& path) const { return copies_.open(path); }
    /// The present version. It is recorded if it differs from the last.
    void note_functions(ChainNote note);
    void note_ring(ChainNote note);

    /// For a time in which the log misses changes. `why` completes "The retained log ends here, because".
    void end_chain(std::string_view why);
    /// Removes the chains that end before `lsn`, and the older part of the next (Chain::drop_before()).
    void drop_before(Lsn lsn);
    void drop_oldest_chain();
    void drop_all();

    /// The size of the files that the data directory itself no longer has, and of the notes.
    uint64_t own_bytes();
    /// True if this run has found that the archive needs copies, all of which take disk space.
    bool has_copies() const { return has_copies_; }

  private:
    Chain* growing_chain();
    Result<void> load();
    Result<void> link(const Chain& chain, const std::string& name, CopyQueue& copies);
    void drop_incomplete_bases();
    /// Links the base's files, and corrects the sizes of those that are missing or truncated.
    Result<void> link_base(const Chain& chain, Manifest& manifest);
    /// True if the chain has a missing or truncated file that the directory has whole again.
    bool lacks_restored_file(const Chain& chain, const Manifest& manifest) const;
    bool follows(const Chain& chain, const SegmentInfo& segment) const;
    Result<void> add_base(int64_t time_ms, const Manifest& manifest, bool may_renew);
    void end_if_marked();
    void add_note(std::vector<ChainNote> Chain::* notes, const ChainNote& note);
    /// Makes the chains durable. If that fails, it removes the archive, which could otherwise hide a gap.
    Result<void> store();
    /// Removes all files that no chain names. Errors only leave files for the next call.
    void remove_unnamed();

    SegmentSet& segments_;
    Log& log_;
    Disk& disk_;
    const std::string path_;
    CopyQueue copies_{disk_};
    bool has_copies_ = false;
    Rng rng_;
    NodeHistory history_;
    ChainNote functions_, ring_;  // the present versions, for the next chain
};

}  // namespace torc
