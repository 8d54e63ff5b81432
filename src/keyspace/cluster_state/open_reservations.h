// The dots that this node has reserved for transactions in one shard (repl/cell/reserved_dot.h), and that
// another node may use or have used. A write that continued the context's entry of such a dot would replace
// the transaction's change without having seen it. So that write ends all of this node's entries in the
// shard, as a restart does.
//
// Thread rule: under the shard's lock. Nothing is stored, because a restart begins a new actor.
#pragma once

#include <cstdint>
#include <memory>

#include "repl/versions/dot.h"
#include "transaction/step.h"

namespace torc {

class OpenReservations {
  public:
    /// A reservation that a failure has left open is dropped after this time, at the cost of a write.
    static constexpr int64_t kMaxAgeMs = 60'000;

    OpenReservations();
    ~OpenReservations();

    /// Returns WriteStamp::least_continued for a write to the key with this hash and stamp. It may be called
    /// for a write that never happens.
    Stamp admit_write(uint64_t key, Stamp stamp) {
        if (open_ != nullptr) [[unlikely]]
            end_entries_if_reserved(key, stamp);
        return least_continued_;
    }
    bool has(uint64_t key, const AttemptId& attempt) const;
    /// The stamp must have been admitted as a write's.
    void open(uint64_t key, const AttemptId& attempt, Stamp stamp);
    /// For an attempt whose dots this node has used itself, or that nobody will use. `now` must be above all
    /// stamps that the node has issued.
    void close(const AttemptId& attempt, Stamp now);

  private:
    struct Open;

    void end_entries_if_reserved(uint64_t key, Stamp stamp);
    void end_entries(Stamp stamp);

    std::unique_ptr<Open> open_;  // null while there is none
    Stamp least_continued_ = 0;
};

}  // namespace torc
