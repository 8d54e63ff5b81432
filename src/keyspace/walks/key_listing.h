// The names that walks read from disk. KeyListing is a snapshot of the names in some slots, for KEYS. Names
// in memory are added under the shard locks. The others are read afterwards, from the segments and tables of
// that moment, so no lock is held during a read.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/types.h"
#include "engine/key_cursor.h"

namespace torc {

/// A key's name, type and expiry. For a cell, the type and expiry are those of its value.
struct NamedKey {
    std::string_view name;
    int64_t expire_at_ms = kNoExpiry;
    ValueType type = ValueType::string;
    WalkedKey::State state = WalkedKey::State::sound;
    SlotId slot = 0;  // of a lost block

    /// Returns nothing for the cell of a deleted key.
    static std::optional<NamedKey> of(const WalkedKey& key);
};

class NameList {
  public:
    void add(const WalkedKey& key);
    size_t size() const { return names_.size(); }
    void visit(const std::function<void(const NamedKey&)>& visit) const;
    /// The records without a readable name, which visit() leaves out.
    const std::vector<LogAddress>& lost_records() const { return lost_records_; }

    /// If set, add() keeps only the names that pass.
    std::function<bool(std::string_view name)> filter;

  private:
    struct Name {
        int64_t expire_at_ms;
        uint32_t length;
        ValueType type;
        WalkedKey::State state;
        SlotId slot;
    };

    std::vector<LogAddress> lost_records_;
    std::vector<Name> names_;
    std::string text_;  // all names, concatenated
};

class KeyListing {
  public:
    /// The shards of all slots that will be added are locked, until the last add_slots().
    KeyListing(Store& store, DbId physical) : cursor_(store, physical) {}

    /// Adds the slots [first, end) of one shard. No I/O.
    void add_slots(unsigned first, unsigned end);
    /// Reads the names that are on disk. Blocks. After an error the list is incomplete.
    [[nodiscard]] Result<void> read();
    bool is_read() const { return !cursor_.has_notes(); }

    NameList names;

  private:
    KeyCursor cursor_;
};

/// A record of the log, as read for a walk.
struct ColdName {
    std::string key;
    ValueType type = ValueType::string;
    int64_t expire_at_ms = kNoExpiry;
    WalkedKey::State state = WalkedKey::State::sound;
    std::string cell;  // on a cluster; only the cell tells whether the key exists
};
using ColdNames = std::unordered_map<uint64_t, ColdName>;  // by LogAddress::units

/// A cache of the names that earlier walks have read from disk. With it, a SCAN in small steps waits for the
/// disk once in a hundred buckets. An entry can't be stale, because a record that moves or changes gets a new
/// address.
class NamesAhead {
  public:
    static constexpr size_t kMaxNames = 8192;  // names in each of the two generations

    void keep(ColdNames names) {
        if (recent_.size() + names.size() > kMaxNames) older_ = std::exchange(recent_, {});
        if (names.size() <= kMaxNames) recent_.merge(std::move(names));
    }
    const ColdName* find(uint64_t units) const {
        for (const ColdNames* names : {&recent_, &older_})
            if (const auto found = names->find(units); found != names->end()) return &found->second;
        return nullptr;
    }
    /// Drops the names that are one to two seconds old.
    void age(int64_t now_ms) {
        if (now_ms - aged_ms_ < kAgeMs) return;
        aged_ms_ = now_ms;
        older_ = std::exchange(recent_, {});
    }

  private:
    static constexpr int64_t kAgeMs = 1000;

    ColdNames recent_, older_;
    int64_t aged_ms_ = 0;
};

}  // namespace torc
