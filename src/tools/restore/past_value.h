// Turns the records that nodes have of one key into the value that clients saw.
//
// On the thread of the nodes' copies. Blocks on the disk, and holds the whole value in memory.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "export/stored_value.h"
#include "tools/restore/node_copy.h"

namespace torc {

struct PastValue {
    enum class State : uint8_t {
        absent,   // it was deleted, or had expired by the moment
        expired,  // it existed at the moment, and has expired since
        damaged,  // no copy can be read
        present,
    };
    State state = State::absent;
    bool is_string = false;  // `bytes` is the string itself; otherwise it is a payload of DUMP
    std::string bytes = {};
    int64_t expire_at_ms = kNoExpiry;
    uint64_t expired_fields = 0;  // of a hash: since the moment. They are left out
    uint64_t digest = 0;          // of its cell, if that has a value, which may have expired
};

struct ValueTerms {
    int64_t moment_ms = 0;
    int64_t now_ms = 0;  // not before the moment
    bool compress = false;
};

/// A shortcut for the only copy of a key, which reuses the memory of `into`. False unless the record is a
/// sound string that is still present.
bool take_plain_string(const RecordView& record, const ValueTerms& terms, PastValue& into);

/// Cells are merged as replicas merge them, and damaged or torn copies are passed over. `copies` must not be
/// empty.
PastValue past_value_of(std::vector<KeyCopy> copies, const ValueTerms& terms);
/// For a value that isn't a cell. `pages` may be null if it has none.
PastValue past_value_of(const StoredKey& key, PageSet* pages, const ValueTerms& terms);

}  // namespace torc
