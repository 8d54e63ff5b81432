// Remembers which of its KEYS each script has written lately, and whether it has ever used other keys. A
// wrong guess costs a transaction one more attempt.
//
// Thread rule: the worker's thread.
#pragma once

#include <array>
#include <boost/unordered/unordered_flat_map.hpp>

#include "commands/command.h"

namespace torc {

class ScriptHabits {
  public:
    /// Later keys count as written. All scripts are forgotten when there are more than kMaxScripts.
    static constexpr size_t kMaxKeys = 32, kMaxScripts = 4096;
    /// A key counts as written for so many runs after one that has written it.
    static constexpr uint8_t kRunsPerWrite = 16;

    struct Habit {
        bool only_reads(size_t key) const { return !finds_keys && key < kMaxKeys && runs_left.at(key) == 0; }
        /// Call it for each key of a run. The first one is 0.
        void note_use(size_t key, bool is_written);

        bool finds_keys = false;
        std::array<uint8_t, kMaxKeys> runs_left{};
    };

    /// For a command that runs Lua. These two return a result that is valid until the next add(). The first
    /// returns null if the script hasn't run yet.
    const Habit* find(const CommandSpec& spec, Args args) const;
    Habit& add(const CommandSpec& spec, Args args);

  private:
    boost::unordered_flat_map<uint64_t, Habit> habits_;  // by the hash of the script's name
};

}  // namespace torc
