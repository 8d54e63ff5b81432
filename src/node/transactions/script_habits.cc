#include "node/transactions/script_habits.h"

#include "base/hashing/hash.h"
#include "commands/script/script_name.h"

namespace torc {
namespace {

uint64_t hash_of_script(const CommandSpec& spec, Args args) {
    return hash64((spec.flags & kScriptBySource) != 0 ? script_name(args[1]) : args[1], 0);
}

}  // namespace

void ScriptHabits::Habit::note_use(size_t key, bool is_written) {
    if (key >= kMaxKeys) return;
    uint8_t& runs = runs_left.at(key);
    if (is_written)
        runs = kRunsPerWrite;
    else if (runs != 0)
        --runs;
}

const ScriptHabits::Habit* ScriptHabits::find(const CommandSpec& spec, Args args) const {
    const auto found = habits_.find(hash_of_script(spec, args));
    return found == habits_.end() ? nullptr : &found->second;
}

ScriptHabits::Habit& ScriptHabits::add(const CommandSpec& spec, Args args) {
    const uint64_t script = hash_of_script(spec, args);
    if (habits_.size() >= kMaxScripts && !habits_.contains(script)) habits_.clear();
    return habits_[script];
}

}  // namespace torc
