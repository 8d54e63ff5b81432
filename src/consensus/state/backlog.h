// The latest entries of a group, in memory. They fill a follower's gaps and hold the receipts of commands.
//
// Entries lie in chunks, each behind its length as in an Append, so that a run of them is sent with one copy.
// A chunk has entries of one term, and ends with a table of their offsets. An empty backlog holds no memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string_view>
#include <vector>

#include "consensus/position.h"

namespace torc::consensus {

class Backlog {
  public:
    /// Consecutive entries of one term, each behind its length.
    struct Run {
        Term term;
        uint64_t count = 0;
        std::string_view bytes;
    };

    explicit Backlog(const Position& start) : start_(start), last_(start) {}

    /// The position before the oldest entry.
    const Position& start() const { return start_; }
    const Position& last() const { return last_; }
    size_t bytes() const { return end_offset_ - (chunks_.empty() ? end_offset_ : chunks_.front().offset); }

    /// Adds the entry with the next number. Views of other entries stay valid.
    void append(const Term& term, std::initializer_list<std::string_view> parts);
    void reset(const Position& start);
    /// True if the entries after that position are all here. Never for the zero position.
    bool continues(const Position& position) const;

    /// `number` is from start() to last().
    Position position_at(uint64_t number) const;
    /// Bytes ever appended up to and with that entry. Numbers outside the backlog count as its nearest end.
    uint64_t offset_after(uint64_t number) const;
    uint64_t end_offset() const { return end_offset_; }
    /// From that entry, which must be here, to the end of its chunk: one entry, or at most 64 KB.
    Run run_from(uint64_t number) const;

    struct Limits {
        uint64_t committed = 0;  // later entries stay
        size_t bytes = 0;        // a chunk goes if the later ones have this much
        uint64_t unneeded = 0;   // later entries don't go for their age
        int64_t age_ms = 0;
    };
    /// Drops whole chunks. An entry's age counts from the first call after it was appended.
    void trim(const Limits& limits, int64_t now_ms);

  private:
    struct Chunk {
        Term term;
        uint64_t first = 0;   // number of its first entry
        uint64_t offset = 0;  // bytes ever appended before it
        size_t used = 0, capacity = 0;
        uint32_t count = 0;
        bool is_dated = false;
        int64_t appended_ms = 0;
        std::unique_ptr<char[]> data;

        uint64_t last() const { return first + count - 1; }
        char* slot(uint64_t index) const { return data.get() + capacity - (index + 1) * sizeof(uint32_t); }
        size_t begin_of(uint64_t number) const;
    };

    Chunk& chunk_with_room(const Term& term, size_t size);
    const Chunk& chunk_of(uint64_t number) const;

    Position start_, last_;
    uint64_t end_offset_ = 0;
    std::vector<Chunk> chunks_;
};

}  // namespace torc::consensus
