#include "node/peers/cell_feed/batch_commands.h"

#include "node/peers/cell_feed/delta_commands.h"
#include "node/peers/cell_feed/key_commands.h"

namespace torc {
namespace {

/// Returns false if a page can't be read.
bool add_whole_cell(const ChangedCell& change, KeyCommands out) {
    const CellView cell = change.cell.empty() ? CellView() : CellView::of_valid(change.cell);
    const bool expires = cell.key_expire_at_ms() != kNoExpiry;
    const std::string at_ms = expires ? std::to_string(cell.key_expire_at_ms()) : "0";
    if (!cell.exists()) {
        out.add({"DEL"});
    } else if (cell.type() != ValueType::string || change.pages) {
        auto dumped = dump_cell(cell, change.pages, /*compress=*/false);
        if (!dumped) return false;
        out.add_restore(cell.key_expire_at_ms(), std::move(dumped->payload));
    } else if (std::string scratch; expires) {
        out.add({"SET"}, {cell.value(scratch), "PXAT", at_ms});
    } else {
        out.add({"SET"}, {cell.value(scratch)});
    }
    return true;
}

bool add_as_deltas(std::string_view name, const ChangedCell& change, ReplicaDialect dialect,
                   ChangeDraft& draft) {
    ChangeDraft attempt;
    KeyCommands out(attempt, dialect, name);
    if (!add_delta_commands(change, out)) return false;
    draft.add(attempt);
    return true;
}

}  // namespace

BatchCommands commands_of_batch(const ChangeBatch& batch, const BatchTerms& terms, const Clock& clock) {
    BatchCommands result;
    for (const ChangeJournal::Shard& shard : batch.shards()) {
        for (const auto& [name, change] : shard.cells) {
            if (terms.uses_deltas && add_as_deltas(name, change, terms.dialect, result.draft)) continue;
            const int64_t start_ns = change.pages ? clock.monotonic_ns() : 0;
            if (!add_whole_cell(change, KeyCommands(result.draft, terms.dialect, name))) {
                result.damaged_key = name;
                return result;
            }
            if (change.pages) result.large_values_ns += clock.monotonic_ns() - start_ns;
        }
    }
    return result;
}

}  // namespace torc
