// Writes an RDB file of version 10 key by key. Redis 7.0 and all later releases load it.
//
//   "REDIS0010", auxiliary fields, functions, the keys of each database with their expiry, 255, CRC-64
//
// One thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "rdb/saved_index.h"

namespace torc {

class RdbWriter {
  public:
    /// Takes the file piece by piece. After its first error nothing more is written, and end() tells it.
    using Sink = std::function<Result<void>(std::string_view)>;
    explicit RdbWriter(Sink sink) : sink_(std::move(sink)) {}

    /// `for_7_4` selects version 12, which may have hashes whose fields expire.
    void begin(int64_t wall_ms, bool for_7_4 = false);
    /// Adds a library's source. Call it before the first key.
    void add_function(std::string_view source);
    /// Call it before the first key. Redis ignores the indexes.
    void add_indexes(std::span<const SavedIndex> indexes) { buffer_ += encode_saved_indexes(indexes); }
    /// `payload` is a reply of DUMP, with its footer. Redis refuses a file that has a key twice in one
    /// database.
    void add_key(unsigned db, std::string_view key, std::string_view payload, int64_t expire_at_ms);
    /// Records that so many damaged keys or parts of tables were left out. Redis ignores the field.
    void add_lost_keys(uint64_t count) { add_aux_field("torc-lost-keys", std::to_string(count)); }
    Result<void> end();

    uint64_t keys() const { return keys_; }
    bool failed() const { return !state_; }

  private:
    void add_aux_field(std::string_view name, std::string_view value);
    void pass_on(size_t min_bytes);

    Sink sink_;
    Result<void> state_;
    std::string buffer_;
    int64_t db_ = -1;
    uint64_t keys_ = 0, checksum_ = 0;
};

}  // namespace torc
