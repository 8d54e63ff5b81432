// Visits every value in pages of a directory that has just been loaded, and stores corrections to them. The
// values stay on disk, so each may be larger than memory.
//
// Thread rule: one thread, before anything else uses the store. The calls wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "engine/store.h"
#include "keyspace/changed_pages.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

struct LoadedDirectory {
    Store& store;
    ClusterCore* cluster;  // null on a single server
    Disk& disk;
    std::string path;
};

class LargeValueWalk {
  public:
    struct Value {
        PagePlace place;  // of the key
        std::string key;
        ValueType type;
        std::string root;
        Lsn lsn;  // of the root, or 0 if that is in memory
    };
    /// Returns a root to replace the value's, or nothing. The walk stores it and the changes to the pages in
    /// one batch. A view of a page ends with the next PageSet::pass().
    using Visit = std::function<std::optional<std::string>(const Value&, ChangedPages&)>;

    LargeValueWalk(const LoadedDirectory& loaded, int64_t now_ms)
        : store_(loaded.store), visits_cells_(loaded.cluster != nullptr), now_ms_(now_ms) {}

    /// Returns the first read that failed, but goes on after it.
    Result<void> run(const Visit& visit);
    /// Returns false if the disk lacks some of the corrections.
    bool make_durable();

  private:
    void walk_slot(PagePlace place, const Visit& visit);
    void visit_value(const Value& value, const Visit& visit);
    void correct(const Value& value, PagePlace home, const ChangedPages& pages,
                 const std::optional<std::string>& root);
    void note(const Result<void>& outcome);

    Store& store_;
    const bool visits_cells_;
    const int64_t now_ms_;
    Result<void> outcome_;
    bool has_changed_ = false;
};

}  // namespace torc
