#include "engine/check/directory_tables.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "engine/format/segment_file.h"
#include "engine/table/table_cursor.h"
#include "engine/tier/shard_table.h"

namespace torc {
namespace {

std::optional<TableIdentity> read_table_identity(Disk& disk, const std::string& path) {
    const auto file = disk.open(path, false);
    const uint64_t size = file ? (*file)->size().value_or(0) : 0;
    if (size < kTableLocatorBytes) return std::nullopt;
    for (const uint64_t offset : {uint64_t{0}, size - kTableLocatorBytes}) {
        std::string bytes(kTableLocatorBytes, '\0');
        if (!(*file)->read_at(offset, bytes)) continue;
        if (const auto locator = decode_table_locator(bytes)) return locator->identity;
    }
    return std::nullopt;
}

/// The order of a table depends on the hash seed, so a rebuilt manifest must have the old one.
void adopt_table_identity(Disk& disk, const std::vector<std::string>& names, DirectoryFiles& files) {
    for (const std::string& name : names) {
        const auto identity =
            table_id_of(name) ? read_table_identity(disk, path_in(files.directory, name)) : std::nullopt;
        const uint64_t known = files.manifest.directory_id;
        if (!identity || (known != 0 && known != identity->directory_id)) continue;
        files.manifest.directory_id = identity->directory_id;
        files.manifest.hash_seed = identity->hash_seed;
        return;
    }
}

/// Describes the table as its own footer does.
Result<DirectoryTable> look_at_table(TableFiles& tables, uint64_t id) {
    DirectoryTable found{.listed = {.id = id}, .path = tables.path_of(id), .has_shard = false, .problem = {}};
    const auto table = Table::open(tables, id);
    if (!table && table.error().kind == ErrorKind::refused) return fail(table.error());
    if (!table) {
        found.problem = table.error().message;
        return found;
    }
    const TableFooter& footer = (*table)->footer();
    found.listed = {
        .id = id, .bytes = (*table)->file_bytes(), .watermark = footer.watermark, .shard = footer.shard};
    found.has_shard = true;
    return found;
}

// A complete table has all that an older one of its shard has, whether or not a manifest ever listed it.
Result<void> choose_newest_tables(TableFiles& tables, const std::vector<std::string>& names,
                                  DirectoryFiles& files) {
    std::map<ShardId, DirectoryTable> newest;
    for (const std::string& name : names) {
        const auto id = table_id_of(name);
        if (!id) continue;
        const auto table = look_at_table(tables, *id);
        if (!table) return fail(table.error());
        if (!table->has_shard) {
            files.tables.push_back(*table);
            continue;
        }
        const auto [chosen, is_first] = newest.emplace(table->listed.shard, *table);
        if (!is_first && table->listed.watermark >= chosen->second.listed.watermark) chosen->second = *table;
    }
    for (const auto& [shard, table] : newest) {
        files.tables.push_back(table);
        files.manifest.tables.push_back(table.listed);
    }
    return {};
}

Result<void> look_at_listed_tables(TableFiles& tables, DirectoryFiles& files) {
    for (const ManifestTable& listed : files.manifest.tables) {
        auto table = look_at_table(tables, listed.id);
        if (!table) return fail(table.error());
        if (table->problem.empty() && table->listed.shard != listed.shard)
            table->problem = fmt::format("{}: holds shard {}, should hold {}", table->path,
                                         table->listed.shard, listed.shard);
        table->listed = listed;
        table->has_shard = true;
        files.tables.push_back(std::move(*table));
    }
    return {};
}

}  // namespace

TableFiles::Options table_options_of(const DirectoryFiles& files) {
    return {.directory = files.directory,
            .directory_id = files.manifest.directory_id,
            .hash_seed = files.manifest.hash_seed};
}

Result<void> find_tables(Disk& disk, const std::vector<std::string>& names, DirectoryFiles& files) {
    const bool has_manifest = files.manifest_problem.empty();
    if (!has_manifest) adopt_table_identity(disk, names, files);
    TableFiles tables(disk, table_options_of(files));
    auto found =
        has_manifest ? look_at_listed_tables(tables, files) : choose_newest_tables(tables, names, files);
    if (!found) return found;
    uint64_t& next_id = files.manifest.next_segment_id;
    for (const DirectoryTable& table : files.tables) next_id = std::max(next_id, table.listed.id + 1);
    for (const std::string& name : names) {
        const auto id = table_id_of(name);
        if (!id) continue;
        next_id = std::max(next_id, *id + 1);
        if (std::ranges::none_of(files.tables,
                                 [&](const DirectoryTable& table) { return table.listed.id == *id; }))
            files.leftovers.push_back(tables.path_of(*id));
    }
    return {};
}

Result<std::vector<TableRange>> read_table_records(Disk& disk, const DirectoryFiles& files,
                                                   const DirectoryTable& table,
                                                   const std::function<void(const RecordView&)>& visit) {
    TableFiles tables(disk, table_options_of(files));
    const auto opened = Table::open(tables, table.listed.id);
    if (!opened) return fail(opened.error());
    TableCursor cursor(*opened);
    for (;;) {
        const auto next = cursor.next();
        if (!next) return fail(next.error());
        if (*next == nullptr) return cursor.damage();
        visit(view_of(**next, table.listed.watermark));
    }
}

}  // namespace torc
