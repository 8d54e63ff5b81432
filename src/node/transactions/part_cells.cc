#include "node/transactions/part_cells.h"

#include "keyspace/load_in_place.h"

namespace torc {

/// No step names these cells, so the dispatcher hasn't loaded them.
bool PartCells::load(std::string_view name) const {
    local_.cells().finish();  // the keyspace must forget the record that it has found last
    return load_in_place(local_.store(), 0, make_key_ref(name, local_.store().hash_seed()));
}

bool PartCells::has(const StagedPart& part) const {
    const std::string name = part_cell_name(table_, attempt_, part);
    return is_stored(local_.store(), 0, make_key_ref(name, local_.store().hash_seed()));
}

bool PartCells::read(StagedPart& part) const {
    const std::string name = part_cell_name(table_, attempt_, part);
    if (!load(name) || local_.cells().cell(name).empty()) return false;
    part.commands = local_.cells().peek(name).value_or(Value{}).bytes;
    local_.cells().finish();
    return true;
}

bool PartCells::put(const StagedPart& part, std::string_view commands) const {
    const std::string name = part_cell_name(table_, attempt_, part);
    if (!load(name)) return false;
    const size_t noted = local_.run().news.changes.size();
    local_.cells().put_unannounced(name, ValueType::string, commands, kNoExpiry);
    local_.cells().finish();
    local_.run().news.changes.resize(noted);  // clients never hear of it
    return true;
}

void PartCells::erase(std::span<const StagedPart> parts) const {
    for (const StagedPart& part : parts) {
        const std::string name = part_cell_name(table_, attempt_, part);
        const size_t noted = local_.run().news.changes.size();
        if (load(name)) local_.cells().erase(name);
        local_.cells().finish();
        local_.run().news.changes.resize(noted);
    }
}

}  // namespace torc
