#include "tools/restore/pending_changes.h"

#include "commands/large_values.h"
#include "keyspace/workspace/key_changes.h"
#include "keyspace/workspace/late_changes.h"
#include "tools/restore/offline_key.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

/// Returns false if the key has none.
bool prepend_parts(PendingChanges::Change& change, std::string_view name,
                   const std::vector<StagedPart>& parts) {
    ChangeCommands commands;
    for (const StagedPart& part : parts)
        if (part.key == lock_hash(name)) (void)decode_change_commands(part.commands, commands);
    std::vector<std::vector<std::string>> all;
    for (const std::vector<std::string_view>& words : commands) all.emplace_back(words.begin(), words.end());
    change.commands.insert(change.commands.begin(), std::move_iterator(all.begin()),
                           std::move_iterator(all.end()));
    return !commands.empty();
}

}  // namespace

PastValue PendingChanges::OfKey::apply(std::string_view key, const PastValue& earlier,
                                       const ValueTerms& terms) const {
    OfflineKey copy(key, earlier, time_ms());
    for (const Change& change : changes) {
        const bool is_overtaken =
            change.is_late && (&change != &changes.front() || change.digest != earlier.digest);
        for (const std::vector<std::string>& command : change.commands) {
            const std::vector<std::string_view> words(command.begin(), command.end());
            const CommandSpec* const spec = row_of_change(words);
            if (!is_overtaken || spec == nullptr || only_inserts(*spec)) copy.run(words, change.is_shipped);
        }
    }
    return copy.value(terms);
}

bool PendingChanges::add_table(const std::string& name,
                               const std::function<PastValue(const std::string&)>& find_cell,
                               int64_t moment_ms) {
    constexpr std::string_view kName = "table";
    const ShardId shard = shard_of(key_slot(name));
    const PastValue table = find_cell(name);
    if (table.state == PastValue::State::absent) return true;
    OfflineKey copy(kName, table, moment_ms);
    const std::optional<Value> value = copy.keys().peek(kName);
    if (!value || value->type != ValueType::hash) return false;
    HashValue fields(value->bytes, 0, named_pages(copy.keys(), kName, value->bytes));
    const LockTable locks(fields);
    bool is_sound = true;
    for (const AttemptLock& lock : locks.locks()) {
        is_late_[{lock.attempt, shard}] = !is_linearizable_lock_table(name) && !lock.moves_keys &&
                                          may_have_lapsed(lock.locked_ms, moment_ms);
        for (StagedPart& part : parts_[{lock.attempt, shard}] = locks.parts_of(lock.attempt)) {
            part.commands = find_cell(part_cell_name(name, lock.attempt, part)).bytes;
            ChangeCommands commands;
            is_sound &= !part.commands.empty() && decode_change_commands(part.commands, commands);
        }
        if (const auto record = locks.record_of(lock.attempt)) is_sound &= add_record(lock.attempt, *record);
    }
    return is_sound;
}

bool PendingChanges::add_record(const AttemptId& attempt, std::string_view bytes) {
    const std::optional<CommitRecord> record = decode_commit_record(bytes);
    if (!record) return false;
    for (const ShardChanges& part : *record) {
        const std::optional<DecodedChanges> changes = decode_changes(part.payload, part.keys.size());
        if (!changes) return false;
        for (size_t i = 0; i < part.keys.size(); ++i) {
            Change& key = committed_[{attempt, part.shard}][part.keys[i]];
            key = {changes->time_ms, changes->keys[i].digest};
            key.is_shipped = changes->keys[i].is_shipped;
            for (const std::vector<std::string_view>& words : changes->keys[i].commands)
                key.commands.emplace_back(words.begin(), words.end());
        }
    }
    return true;
}

PendingChanges::ByCellName PendingChanges::by_cell_name() const {
    ByCellName pending;
    for (const auto& [lock, keys] : committed_) {
        const auto is_late = is_late_.find(lock);
        if (is_late == is_late_.end()) continue;  // the shard has applied its changes
        for (const auto& [name, change] : keys) {
            Change& added = pending[name].changes.emplace_back(change);
            const bool has_parts = prepend_parts(added, name, parts_.at(lock));
            added.is_late = is_late->second && !has_parts;
        }
    }
    for (auto& [name, key] : pending) std::ranges::sort(key.changes, std::greater(), &Change::time_ms);
    return pending;
}

}  // namespace torc
