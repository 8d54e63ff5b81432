// A chain: an unbroken stretch of one node's history. Any of its bases, plus the log that follows that base,
// gives the node's data at each later moment of the chain.
//
//   log      start --[segment]--[segment]--[segment]--[segment]--> until_ms
//   bases              ^ manifest              ^ manifest
//
// A node's archive (archive.h) and the catalog of a backup both consist of chains. Times are milliseconds on
// the clock that the node's LSNs follow, which on a cluster is the cluster's clock.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/byte_reader.h"
#include "base/types.h"
#include "engine/format/manifest.h"

namespace torc {

/// An LSN is a millisecond and a counter.
inline constexpr unsigned kLsnCounterBits = 16;

inline constexpr int64_t ms_of_lsn(Lsn lsn) {
    return static_cast<int64_t>(lsn >> kLsnCounterBits);
}

/// The node's segments and tables at one moment. Hint files are left out, since recovery rebuilds them.
struct ChainBase {
    int64_t time_ms = 0;
    Manifest manifest;
    /// The base has exactly the records up to here. The log must never be cut before this LSN.
    Lsn lsn() const { return manifest.sealed_lsn; }
    friend bool operator==(const ChainBase&, const ChainBase&) = default;
};

/// A sealed segment of the log, as it was written.
struct ChainSegment {
    uint64_t id = 0;
    uint64_t bytes = 0;
    Lsn lowest_lsn = 0;
    Lsn highest_lsn = 0;
    uint64_t link = 0;  // see ChainPosition
    friend bool operator==(const ChainSegment&, const ChainSegment&) = default;
};

/// The end of a segment, or the start of a chain. Each link is a hash of the previous link and a random
/// number, so two servers that were started on copies of one directory never share a later position.
struct ChainPosition {
    Lsn lsn = 0;
    uint64_t link = 0;
    friend bool operator==(const ChainPosition&, const ChainPosition&) = default;
};

/// A version of something that isn't in the log. It holds from its time until the next version's.
struct ChainNote {
    int64_t time_ms = 0;
    std::string bytes;
    friend bool operator==(const ChainNote&, const ChainNote&) = default;
};

/// A file under the name that it has in a data directory.
struct ChainFile {
    std::string name;
    uint64_t bytes = 0;
    friend auto operator<=>(const ChainFile&, const ChainFile&) = default;
};

struct Chain {
    uint64_t id = 0;
    ChainPosition start;
    int64_t until_ms = 0;              // the chain has every change that the node had made by then
    bool is_ended = false;             // nothing will be appended
    std::vector<ChainBase> bases;      // oldest first, as all of these; each lies at a position of the chain
    std::vector<ChainSegment> log;     // without a gap from `start` on
    std::vector<ChainNote> functions;  // the setup, the search indexes, and the reply of FUNCTION DUMP
    std::vector<ChainNote> rings;      // as encode_ring() returns them, and MisdatedTimes

    ChainPosition end() const;
    bool has_position(const ChainPosition& position) const;
    /// True if the data at that time can be rebuilt.
    bool covers(int64_t time_ms) const;
    /// The newest base from that time or before. Null if there is none.
    const ChainBase* base_at(int64_t time_ms) const;
    /// The segments whose records all come after `lsn`.
    std::span<const ChainSegment> log_after(Lsn lsn) const;
    /// All files of the bases and the log, sorted, each once.
    std::vector<ChainFile> files() const;
    /// Drops the log up to `lsn`, the bases before it, and the notes that only those needed.
    void drop_before(Lsn lsn);
    friend bool operator==(const Chain&, const Chain&) = default;
};

std::vector<ChainFile> files_of(const ChainBase& base);
ChainFile file_of(const ChainSegment& segment);
uint64_t bytes_of(std::span<const ChainFile> files);
uint64_t bytes_of(std::span<const ChainSegment> log);
/// The version that held at that time, or else the oldest. Empty if there are no notes.
std::string_view note_at(std::span<const ChainNote> notes, int64_t time_ms);

void append_chain(std::string& to, const Chain& chain);
/// Nothing if the bytes are malformed, or if they break the order that Chain's members state.
std::optional<Chain> read_chain(ByteReader& from);

}  // namespace torc
