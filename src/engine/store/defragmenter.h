// Gives back memory that no key needs: the gaps between records, and the room of deleted keys in the index.
//
// store.h has the contracts and thread rules of the calls that Store passes on.
#pragma once

#include "engine/store/record_store.h"
#include "engine/store/store_index.h"

namespace torc {

class Defragmenter {
  public:
    Defragmenter(StoreIndex& index, RecordStore& records) : index_(index), records_(records) {}

    bool defragment_step(void* (*copy_if_sparse)(const void*));
    void shrink_index();

  private:
    struct DefragCursor {
        unsigned space = 0, slot = 0;
        uint64_t position = 0;
    };

    unsigned defragment_buckets(HashIndex::CopyIfSparse copy_if_sparse);
    void shrink_wheel(StoreShard& shard, uint64_t expiring_keys);

    StoreIndex& index_;
    RecordStore& records_;
    DefragCursor cursor_;
};

}  // namespace torc
