#include "keyspace/cells/sorted_set_repair.h"

#include "base/io/log.h"
#include "base/text/readable.h"
#include "engine/format/segment_file.h"
#include "repl/cell/paged_string.h"
#include "repl/paged/element_history.h"
#include "repl/paged/paged_cell.h"
#include "types/consistency/paged_consistency.h"
#include "types/zset/paged_zset.h"

namespace torc {
namespace {

std::optional<std::string> repaired_root(ValueType type, std::string_view root, PageSet& pages) {
    if (type != ValueType::zset || !zset_lacks_hashed_members(root, pages)) return std::nullopt;
    PagedZset zset(pages, root);
    zset.complete_hash_table();
    std::string repaired(zset.record(static_cast<uint8_t>(root[0])));
    erase_stray_pages(type, repaired, pages);
    return repaired;
}

std::optional<std::string> repaired_head(std::string_view old, PageSet& pages) {
    Cell cell = decode_valid_cell(old);
    if (read_string_head(cell)) return std::nullopt;
    const CollectionHead head = *read_collection(cell.collections[0]);
    CellPages shares(pages);
    const auto record = repaired_root(head.type, head.record, shares.elements);
    if (!record) return std::nullopt;
    ElementHistory history(head, cell_weight(old), shares.history);
    std::string repaired;
    encode_collection_head(repaired, cell, history, *record);
    return repaired;
}

}  // namespace

std::optional<std::string> repair_sorted_set(ValueType type, std::string_view root, ChangedPages& pages) {
    try {
        return type == ValueType::cell ? repaired_head(root, pages) : repaired_root(type, root, pages);
    } catch (const ReadOnlyPages::Missing&) {
        pages.drop_changes();
        return std::nullopt;
    }
}

bool needs_sorted_set_repair(Disk& disk, const std::string& directory) {
    if (disk.exists(path_in(directory, kUpgradeMarkName))) return true;
    const Result<Manifest> manifest = load_manifest(disk, directory);
    return manifest ? may_have_broken_sorted_sets(*manifest) : manifest.error().kind != ErrorKind::not_found;
}

void mark_upgrade(Disk& disk, const std::string& directory) {
    if (const auto marked = replace_file(disk, path_in(directory, kUpgradeMarkName), ""); !marked)
        log_warning("The file {} can't be created: {}", kUpgradeMarkName, marked.error().message);
}

void repair_sorted_sets(const LoadedDirectory& loaded, int64_t now_ms) {
    log_notice("The directory comes from an earlier release: checking its large sorted sets");
    LargeValueWalk walk(loaded, now_ms);
    const Result<void> walked = walk.run([](const LargeValueWalk::Value& value, ChangedPages& pages) {
        auto root = repair_sorted_set(value.type, value.root, pages);
        if (root) log_notice("Repairing the sorted set \"{}\"", readable_for_quotes(value.key));
        return root;
    });
    if (!walked) log_warning("Not all sorted sets could be checked: {}", walked.error().message);
    if (walk.make_durable() && walked) (void)loaded.disk.remove(path_in(loaded.path, kUpgradeMarkName));
}

}  // namespace torc
