#include "node/transactions/declared_keys.h"

#include "commands/db_argument.h"
#include "keyspace/workspace/shipped_commands.h"
#include "repl/paged/paged_cell.h"

namespace torc {

template <class Visit>
void DeclaredKeys::for_each_command(const Visit& visit) const {
    visit(spec_, args_);
    std::vector<std::string_view> words;
    for (const QueuedCommand& queued : client_.state->queue) {
        if (selects_database(*queued.spec)) return;
        words.assign(queued.words.begin(), queued.words.end());
        visit(*queued.spec, words);
    }
}

template <class Visit>
void DeclaredKeys::for_each_use(const CommandSpec& spec, Args words, const Visit& visit) const {
    const DbId db = ring_.databases.stored(selected_db(*client_.state));
    for (size_t number = 0; const KeyPosition& key : parts_.rules.key_positions(spec, words)) {
        ring_.colocation.for_each_name(db, words[static_cast<size_t>(key.index)],
                                       [&](std::string_view name) { visit(Use{name, number, key.flags}); });
        ++number;
    }
}

/// Visits each name of each command, and whether that command is expected to write it.
template <class Visit>
void DeclaredKeys::for_each_access(const Visit& visit) const {
    for_each_command([&](const CommandSpec& spec, Args words) {
        const ScriptHabits::Habit* const habit = runs_lua(spec) ? parts_.scripts.find(spec, words) : nullptr;
        for_each_use(spec, words, [&](const Use& use) {
            visit(use.name,
                  may_change_key(use.flags) && (habit == nullptr || !habit->only_reads(use.number)));
        });
    });
}

void DeclaredKeys::for_each(const std::function<void(std::string_view)>& visit) const {
    for_each_command([&](const CommandSpec& spec, Args words) {
        for_each_use(spec, words, [&](const Use& use) { visit(use.name); });
    });
}

DeclaredKeys::Names DeclaredKeys::only_read() const {
    Names names;
    for_each_access([&](std::string_view name, bool writes) {
        if (!writes) names.emplace(name);
    });
    if (names.empty()) return names;
    for_each_access([&](std::string_view name, bool writes) {
        if (const auto read = writes ? names.find(name) : names.end(); read != names.end()) names.erase(read);
    });
    return names;
}

DeclaredKeys::Names DeclaredKeys::shippable(const FetchedData& fetched) const {
    // These may use keys that they don't name, or change the protocol of later replies.
    const auto forbids_shipping = [](const CommandSpec& row) {
        return runs_script(row) || walks_keys(row) || selects_database(row) ||
               (row.flags & (kOtherDb | kChangesConnection)) != 0 || row.key_pattern != nullptr ||
               debugs_node(row);
    };
    Names names;
    for (const auto& [name, key] : fetched.keys())
        if (is_heavy_collection(key.cell, 0) && key.pages.empty() && !fetched.is_unlocked(name))
            names.insert(name);
    if (names.empty() || !runs_queue(spec_) || ring_.colocation.is_changing() ||
        holds_for_any(client_, spec_, forbids_shipping))
        return {};
    for_each_command([&](const CommandSpec& spec, Args words) {
        if (may_be_shipped(spec) && parts_.rules.key_positions(spec, words).size() == 1) return;
        for_each_use(spec, words, [&](const Use& use) { names.erase(std::string(use.name)); });
    });
    return names;
}

bool DeclaredKeys::note_run(const FetchedData& fetched, const CommitRecord& record) const {
    if (!holds_for_any(client_, spec_, runs_lua)) return false;
    Names declared;
    for_each([&](std::string_view name) { declared.emplace(name); });
    std::set<std::string_view> written;
    for (const ShardChanges& changes : record) written.insert(changes.keys.begin(), changes.keys.end());
    bool finds_keys = false;
    for_each_command([&](const CommandSpec& spec, Args words) {
        if (!runs_lua(spec)) return;
        ScriptHabits::Habit& habit = parts_.scripts.add(spec, words);
        habit.finds_keys |= fetched.keys().size() > declared.size();
        finds_keys |= habit.finds_keys;
        for_each_use(spec, words,
                     [&](const Use& use) { habit.note_use(use.number, written.contains(use.name)); });
    });
    return finds_keys;
}

}  // namespace torc
