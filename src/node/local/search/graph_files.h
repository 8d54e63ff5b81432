// Saves the graphs of vector fields, so that a start needn't link all vectors again. Each index with such a
// field has a file in the folder `search-graphs`, named by its definition's digest. The files are only a
// cache: a missing, old or damaged one costs time, and backups leave them out.
//
// Thread rule: any thread that may block.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/io/repeated_warning.h"
#include "keyspace/indexing/index_set.h"

namespace torc {

class GraphFiles {
  public:
    static constexpr std::string_view kFolderName = "search-graphs";

    /// The references must outlive this.
    GraphFiles(Disk& disk, const Clock& clock, std::string_view data_directory)
        : disk_(disk), clock_(clock), folder_(std::string(data_directory) + "/" + std::string(kFolderName)) {}

    /// Call it before the indexes get their first document. Leaves out the graphs that exceed `max_bytes`.
    void load(const IndexSet& set, uint64_t max_bytes);
    /// Saves the graphs that have changed much, at most once a minute, and removes the files of dropped
    /// indexes. It returns at once if another thread is at it.
    void save_if_due(const IndexSet& set);
    /// Saves all graphs that have changed.
    void save_all(const IndexSet& set);

  private:
    struct Saved {
        uint64_t first_generation = 0;  // of the index
        uint64_t graph_changes = 0;
    };

    std::string path_of(const KeptIndex& kept) const;
    uint64_t unsaved_changes(const KeptIndex& kept) const;
    void save(const KeptIndex& kept);
    Result<void> write(const SearchIndex& index, const std::string& path);
    void remove_others(const IndexSet& set);

    Disk& disk_;
    const Clock& clock_;
    const std::string folder_;
    std::mutex mutex_;
    std::map<std::string, Saved> saved_;  // by path
    uint64_t cleaned_generation_ = 0;
    int64_t next_save_ns_ = 0;
    RepeatedWarning trouble_{clock_};
};

}  // namespace torc
