// What is known of a batch's commands before the first one runs.
#include "commands/command_table.h"
#include "commands/lookahead.h"
#include "keyspace/cells/cell_store.h"
#include "node/core/command_databases.h"
#include "node/core/node_core.h"
#include "node/core/spec_cache.h"
#include "node/dispatch/command_keys.h"
#include "node/dispatch/dispatch.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

/// After the first. The pages of more would push each other out of the processor's first cache.
constexpr size_t kMostPrefetchedCommands = 31;

/// Asks the commands' rows in rounds, and loads the pages that each round has named.
void ask_rows(const WorkerCore& worker, std::span<const Prepared> commands, Lookahead ahead) {
    for (uint64_t asked = ~uint64_t{0}; asked != 0 && ahead.round < Lookahead::kMostRounds; ++ahead.round) {
        uint64_t again = 0;
        for (size_t i = 0; i < commands.size(); ++i) {
            const CommandSpec& spec = *commands[i].spec;
            ahead.args = words_of(worker, commands[i]);
            if ((asked >> i & 1) != 0 && spec.prefetch != nullptr && arity_fits(spec, ahead.args.size()))
                again |= uint64_t{spec.prefetch(ahead)} << i;
        }
        ahead.pages.load_prefetched();
        asked = again;
    }
}

}  // namespace

void prepare(WorkerCore& worker, const ClientState& client, Prepared& command) {
    const Args args = words_of(worker, command);
    const SpecCache::Entry& entry = SpecCache::of_this_thread().find(args[0]);
    const CommandSpec* spec = entry.spec;
    if (__builtin_expect(worker.node.renamed.any(), 0) && client.user != kPeerUser && !client.origin_user)
        spec = worker.node.renamed.meaning(args[0], spec);
    command.container = command.spec = spec;
    command.one_key = false;
    if (spec == nullptr) return;
    if (!spec->subcommands.empty() && args.size() > 1) {
        command.spec = CommandTable::find_subcommand(*spec, args[1]);
        if (command.spec == nullptr) return;
    }
    const int position = command.spec == entry.spec ? entry.one_key : one_key_position(*command.spec);
    if (position > 0 && static_cast<size_t>(position) < args.size()) {
        command.one_key = true;
        command.key = make_key_ref(args[static_cast<size_t>(position)], worker.run.store.hash_seed());
        worker.run.store.prefetch_table(stored_db(worker, client), command.key);
    }
}

void prepare_as(WorkerCore& worker, Prepared& command, const CommandSpec& spec) {
    const Args args = words_of(worker, command);
    command.container = command.spec = &spec;
    const int position = one_key_position(spec);
    // One pair of words, or one key: what comes in lists is one key most of the time.
    const size_t last = spec.keys.empty() ? 0 : static_cast<size_t>(spec.keys[0].step) + 1;
    command.one_key = position > 0 || (!spec.keys.empty() && args.size() == last);
    const size_t key = position > 0 ? static_cast<size_t>(position) : 1;
    if (command.one_key) command.key = make_key_ref(args[key], worker.run.store.hash_seed());
}

void find_neighbours(std::span<Prepared> batch) {
    size_t first = 0;  // of the commands on one key
    for (size_t i = 1; i < batch.size(); ++i) {
        Prepared& before = batch[i - 1];
        before.has_neighbour =
            before.one_key && batch[i].one_key && before.key.shard() == batch[i].key.shard();
        if (before.has_neighbour && before.key.hash == batch[i].key.hash &&
            i - first <= kMostPrefetchedCommands)
            ++batch[first].same_key;
        else
            first = i;
    }
}

void prefetch_pages(WorkerCore& worker, const Prepared& first) {
    RunningCommand& run = worker.run;
    const Record* const record = run.found.record;
    if (run.found.key.bytes.empty() || record == nullptr || !run.pages.empty()) return;
    const auto owner = page_owner(record->type(), record->value());
    if (!owner) return;
    const std::span commands(&first, first.same_key + size_t{1});
    const uint64_t luck = run.pages.luck;
    const SlotId home = run.store.home_of_pages(run.found.db, run.found.key.slot, owner->collection);
    PageSet& pages = run.pages.open(run.found.db, home, owner->collection);
    run.pages.cold.is_skipped = true;
    try {
        if (record->type() != ValueType::cell) {
            ask_rows(worker, commands, {{}, record->type(), record->value(), pages});
        } else if (const CellView head = CellView::of_valid(record->value());
                   head.type() != ValueType::string) {
            CellPages of_cell(pages);
            if (const auto value = head.plain_value(); value && names_pages(*value))
                ask_rows(worker, commands, {{}, head.type(), *value, of_cell.elements});
        }
    } catch (const PageIsCold&) {     // NOLINT(bugprone-empty-catch): the command fetches it
    } catch (const PageIsDamaged&) {  // NOLINT(bugprone-empty-catch): the command reports it
    }
    run.pages.cold.is_skipped = false;
    run.pages.drop();
    run.pages.luck = luck;
}

void prefetch_bucket(WorkerCore& worker, const ClientState& client, const Prepared& command) {
    if (command.one_key) worker.run.store.prefetch_bucket(stored_db(worker, client), command.key);
}

void prefetch_record(WorkerCore& worker, const ClientState& client, const Prepared& command) {
    if (!command.one_key) return;
    if (worker.coordinator != nullptr) worker.coordinator->prefetch_plan(command.key.shard());
    worker.run.store.prefetch_record(stored_db(worker, client), command.key);
    if (worker.run.cells != nullptr && (command.spec->flags & kWrite) != 0)
        worker.run.cells->cluster().forest.prefetch(command.key.slot, command.key.bytes);
}

}  // namespace torc
