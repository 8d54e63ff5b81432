// Keeps the commands of the parts that a lock table lists (transaction/lock_table.h). Each part is a hidden
// cell of its own, so a step reads only the one that it needs, and the others may leave memory.
//
// Thread rule: the worker's thread, inside the step's command. Cells on disk are read in place.
#pragma once

#include "node/peers/local_replica.h"
#include "transaction/lock_table.h"

namespace torc {

class PartCells {
  public:
    /// `table` is the name of the lock table, and must outlive this object.
    PartCells(const LocalReplica& local, std::string_view table, const AttemptId& attempt)
        : local_(local), table_(table), attempt_(attempt) {}

    /// True if this copy has the part's cell, or its tombstone.
    bool has(const StagedPart& part) const;
    /// Sets the part's commands. They are empty if another coordinator has applied it. Returns false if this
    /// copy can't read it.
    [[nodiscard]] bool read(StagedPart& part) const;
    /// Returns false, and stores nothing, if the disk fails.
    [[nodiscard]] bool put(const StagedPart& part, std::string_view commands) const;
    void erase(std::span<const StagedPart> parts) const;

  private:
    bool load(std::string_view name) const;

    const LocalReplica& local_;
    const std::string_view table_;
    const AttemptId attempt_;
};

}  // namespace torc
