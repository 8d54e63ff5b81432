// A redo file: the changes that make this node's copy of a group equal to the leader's. The copy stays as it
// is until the file is complete and sealed, and a sealed file is applied again after a crash. So the copy is
// never left half replaced. docs/internals/disk-formats.md has the layout.
//
// The records stay in memory until they exceed a bound, so a small transfer never touches the disk.
//
// Thread rule: any thread that may block, several at once. Errors name the file.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "consensus/position.h"

namespace torc {

/// The state of the copy after a redo file has been applied.
struct RedoTarget {
    uint32_t generation = 0;
    Position position;
    int64_t time_ms = 0;  // the group's
    friend bool operator==(const RedoTarget&, const RedoTarget&) = default;
};

struct RedoRecord {
    enum class Kind : uint8_t {
        cells = 1,       // changes (bus/bus_message.h); an empty cell removes its key
        pages = 2,       // [copy 8][slot 2][bound 4][first page 4], then for each page [0], or [1][text]
        head = 3,        // [copy 8][key as text][head]: the key now names the pages of that copy
        entries = 4,     // [last number 8][time 8][changes]
        difference = 5,  // of a large collection from this node's version: see difference_record()
    };
    Kind kind = Kind::cells;
    std::string body;
    friend bool operator==(const RedoRecord&, const RedoRecord&) = default;
};

class RedoFile {
  public:
    static constexpr size_t kMemoryBytes = size_t{1} << 20;
    /// The offset of the first record.
    static constexpr uint64_t kBegin = 68;

    enum class Use : uint8_t {
        redo,  // it may be sealed
        tail,  // it only holds the entries that arrive while the group's redo file is applied
    };
    /// At most one file of each use may exist for a group.
    RedoFile(Disk& disk, std::string directory, GroupId group, Use use, size_t memory_bytes = kMemoryBytes);

    /// For the start: removes the unsealed files, and returns the groups that have a sealed one.
    static Result<std::vector<GroupId>> find_sealed(Disk& disk, const std::string& directory);
    /// Takes over the group's sealed file. `corrupt`: its header or its length is wrong.
    Result<RedoTarget> open_sealed();

    /// After an error the file can only be removed.
    Result<void> append(RedoRecord::Kind kind, std::string_view body);
    /// The offset behind the last record. This and the next never wait.
    uint64_t end() const { return end_.load(); }
    /// True if no record is on the disk, and none is about a large collection.
    bool is_small() const { return is_small_.load(); }
    /// Moves `offset` behind the record. `corrupt`: the record is damaged; other errors may pass.
    Result<RedoRecord> read(uint64_t& offset) const;

    /// Writes the header and syncs the file. Nothing may be appended afterwards. After an error the file
    /// can't be sealed.
    Result<void> prepare(const RedoTarget& target);
    /// After prepare(): makes the next start find the file. After an error that start may or may not find it,
    /// and the call may be repeated.
    Result<void> seal();
    /// Removes the file under the name that it has.
    Result<void> remove();

  private:
    Result<void> write_buffer();
    Result<void> read_bytes(uint64_t offset, std::string& into) const;

    Disk& disk_;
    const std::string directory_;
    const GroupId group_;
    const size_t memory_bytes_;

    mutable std::mutex mutex_;  // guards the rest
    std::string path_;
    std::unique_ptr<File> file_;  // null while all records are in memory
    uint64_t written_ = kBegin;
    std::string buffer_;  // the records behind `written_`
    std::atomic<uint64_t> end_{kBegin};
    std::atomic<bool> is_small_{true};
};

}  // namespace torc
