// After a start every entry is cold. What then wants all values reads the segments from end to end, newest
// first: sequential reads of many megabytes instead of a random one per key. warm_step() puts each record
// into RAM whose address the index still holds; keys that clients ask for in between are fetched on their
// own. visit_stored() shows each such record to a node that must know all of them before it serves.
//
// store.h has the contracts and thread rules of the calls that Store passes on.
#pragma once

#include <optional>

#include "engine/format/segment_scanner.h"
#include "engine/store/store_eviction.h"

namespace torc {

class Warmer {
  public:
    Warmer(StoreIndex& index, RecordStore& records, StoreEviction& eviction)
        : index_(index), records_(records), eviction_(eviction) {}

    bool warm_step(unsigned budget, WorthMemory is_worth);
    void visit_stored(const VisitStored& visit);

  private:
    RecordView with_deltas(RecordView image, const KeyRef& key) const;

    StoreIndex& index_;
    RecordStore& records_;
    StoreEviction& eviction_;
    std::optional<uint64_t> keys_at_start_;  // set by the first step
    std::vector<SegmentInfo> segments_;      // still to be read, the next one last
    std::shared_ptr<File> file_;
    std::unique_ptr<SegmentScanner> scanner_;
};

}  // namespace torc
