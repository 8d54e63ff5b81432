// A dump.rdb, key by key: Redis' versions 1 to 14, Valkey's 80, and whatever later ones have that these had.
//
//   "REDIS" and four digits or "VALKEY" and three, then marks and keys, then 255 and, from version 5 on, a
//   CRC-64 of all before it
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "rdb/payload_codec.h"
#include "rdb/rdb_dialect.h"

namespace torc {

class RdbReader {
  public:
    /// The bytes must outlive it.
    static Result<RdbReader> open(std::string_view file);
    /// The file counts as whole whatever its checksum is.
    void ignore_checksum() { verifies_checksum_ = false; }

    struct Entry {
        enum class Kind : uint8_t { key, lacking_type, function, end };
        Kind kind = Kind::end;
        unsigned db = 0;
        std::string key;
        int64_t expire_at_ms = kNoExpiry;
        std::optional<uint64_t> idle_seconds, frequency;
        RdbDialect dialect = RdbDialect::redis;
        uint8_t type = 0;
        std::string type_name;   // of a type that Torc lacks
        std::string_view value;  // as DUMP has it behind the type
        std::string function;    // a library's source
        std::string extras;      // of a stream (stream_payload.h)
    };
    /// corrupt: the error names the place, and the key where it's known.
    /// After it, and after `end`, the reader is of no more use.
    Result<Entry> next();
    /// Of the next entry.
    size_t position() const { return file_.size() - in_.left(); }
    /// In a snapshot for a replica: the database that the stream behind it goes on with. Known when the first
    /// key is.
    unsigned stream_db() const { return stream_db_; }
    /// The snapshot says that it begins an append-only file. Known when the first entry is.
    bool begins_append_only_file() const { return begins_append_only_file_; }
    /// The writer has left out so many damaged keys or parts of tables. Known at the end.
    uint64_t lost_keys() const { return lost_keys_; }

  private:
    explicit RdbReader(std::string_view file) : file_(file), in_(file) {}

    std::unexpected<Error> damaged(std::string_view what) const;
    /// True when the byte was a mark about what follows, and has been read.
    bool read_mark(uint8_t mark, Entry& entry);
    void read_fact(Entry& entry);
    Result<Entry> read_key(uint8_t type, Entry entry);
    Result<Entry> read_end();

    std::string_view file_;
    PayloadReader in_;
    RdbDialect dialect_ = RdbDialect::redis;
    int version_ = 0;
    bool verifies_checksum_ = true;
    bool begins_append_only_file_ = false;
    unsigned db_ = 0, stream_db_ = 0;
    uint64_t lost_keys_ = 0;
};

/// As RESTORE takes it.
std::string payload_of(const RdbReader::Entry& entry);

}  // namespace torc
