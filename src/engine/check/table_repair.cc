#include "engine/check/table_repair.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/check/directory_tables.h"
#include "engine/format/key_ttl.h"
#include "engine/table/table_cursor.h"
#include "engine/table/table_writer.h"

namespace torc {
namespace {

Result<void> copy_sound_entries(TableFiles& tables, uint64_t id, TableWriter& writer,
                                RepairedTable& repaired) {
    const auto table = Table::open(tables, id);
    if (!table) return fail(table.error());
    TableCursor cursor(*table);
    for (;;) {
        const auto next = cursor.next();
        if (!next) return fail(next.error());
        if (*next == nullptr) break;
        const TableEntry& entry = **next;
        if (entry.value_damaged) {
            repaired.lost_keys.emplace_back(entry.space, entry.key.bytes);
            continue;
        }
        const int64_t due_ms = first_expiry_ms(entry.type, entry.value, entry.expire_at_ms);
        if (auto copied = writer.copy(cursor, due_ms); !copied) return copied;
        ++repaired.kept_entries;
    }
    for (const TableRange& range : cursor.damage())
        repaired.lines.push_back(fmt::format("lost: a block of {}", describe_table_range(range)));
    repaired.unnamed_losses = (*table)->entries() - repaired.kept_entries - repaired.lost_keys.size();
    repaired.has_lost_entries = !cursor.damage().empty() || !repaired.lost_keys.empty();
    return {};
}

}  // namespace

Result<RepairedTable> repair_table(Disk& disk, const DirectoryFiles& files, const DirectoryTable& table,
                                   uint64_t new_id) {
    TableFiles tables(disk, table_options_of(files));
    const auto writer = TableWriter::create(tables, new_id, table.listed.shard);
    if (!writer) return fail(writer.error());
    RepairedTable repaired;
    if (table.problem.empty()) {
        if (auto copied = copy_sound_entries(tables, table.listed.id, **writer, repaired); !copied)
            return fail(copied.error());
        repaired.lines.push_back(
            fmt::format("{}: its intact entries are now in {}", table.path, tables.path_of(new_id)));
    } else {
        const unsigned first_slot = table.listed.shard * kSlotsPerShard;
        repaired.has_lost_entries = true;
        repaired.lines.push_back(
            fmt::format("lost: {}, with all keys of slots {} to {} that were not written after LSN {}",
                        table.path, first_slot, first_slot + kSlotsPerShard - 1, table.listed.watermark));
    }
    const auto bytes = (*writer)->finish(table.listed.watermark);
    if (!bytes) return fail(bytes.error());
    repaired.listed = table.listed;
    repaired.listed.id = new_id;
    repaired.listed.bytes = *bytes;
    return repaired;
}

Result<std::optional<std::string>> older_key_in_table(Disk& disk, const DirectoryFiles& files,
                                                      const format::HintEntry& lost) {
    const auto listed = std::ranges::find_if(files.tables, [&](const DirectoryTable& table) {
        return table.problem.empty() && table.listed.shard == shard_of(lost.slot) &&
               table.listed.watermark < lost.lsn;
    });
    if (listed == files.tables.end()) return std::nullopt;
    TableFiles tables(disk, table_options_of(files));
    const auto table = Table::open(tables, listed->listed.id);
    if (!table) return fail(table.error());
    const TablePoint point{lost.slot, lost.space(), table_position(lost.hash)};
    TableCursor cursor(*table, {point, point}, 0);
    const auto entry = cursor.next();
    if (!entry) return fail(entry.error());
    if (*entry == nullptr) return std::nullopt;
    return std::string((*entry)->key.bytes);
}

}  // namespace torc
