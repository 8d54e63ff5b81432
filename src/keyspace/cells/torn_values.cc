#include "keyspace/cells/torn_values.h"

#include "base/io/log.h"
#include "base/random/thread_rng.h"
#include "base/text/readable.h"
#include "engine/format/loss_mark.h"
#include "engine/format/segment_file.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/sorted_set_repair.h"
#include "keyspace/keyspace.h"
#include "keyspace/stored_pages.h"
#include "repl/cell/paged_string.h"
#include "repl/paged/element_history.h"
#include "repl/paged/paged_cell.h"
#include "types/consistency/paged_consistency.h"
#include "types/large_string.h"

namespace torc {
namespace {

/// Asks check(type, root, pages) about the value. For a cell, it asks about the elements and their history.
template <class Check>
bool holds_for_each_structure(ValueType type, std::string_view root, PageSet& pages, const Check& check) {
    if (type != ValueType::cell) return check(type, root, pages);
    const Cell cell = decode_valid_cell(root);
    CellPages shares(pages);
    if (const auto string = read_string_head(cell))
        return check(type_by_layout(string->record), string->record, shares.elements);
    const CollectionHead head = *read_collection(cell.collections[0]);
    ElementHistory history(head, cell_weight(root), shares.history);
    return check(head.type, head.record, shares.elements) &&
           check(history.record_type(), history.record(), shares.history);
}

bool erase_strays_and_check(ValueType type, std::string_view root, PageSet& pages) {
    erase_stray_pages(type, root, pages);
    return pages_fit_root(type, root, pages);
}

std::string renamed_root(ValueType type, std::string root, uint64_t collection) {
    if (type == ValueType::cell) return renamed_head(root, collection);
    name_pages(root, collection);
    return root;
}

/// True for a cell that may have an older page, if another node has a copy.
bool prefers_other_copy(const LoadedDirectory& loaded, const LargeValueWalk::Value& value, Lsn lost_after) {
    if (value.type != ValueType::cell) return false;
    const KeyRef key = make_key_ref(value.key, value.place.slot, loaded.store.hash_seed());
    if (CellStore(loaded.store, *loaded.cluster).is_only_copy(*loaded.cluster->topology()->ring, key))
        return false;
    // The digest doesn't cover a string's bytes, so nothing shows whether a change is missing.
    if (read_string_head(decode_valid_cell(value.root))) return value.lsn > lost_after;
    return has_damaged_pages(loaded.store, value.place.slot, value.root);
}

/// Returns a root with a collection id that no page has. Storing it frees the old pages in the background.
std::string give_up(ClusterCore* cluster, const LargeValueWalk::Value& value) {
    if (cluster != nullptr)
        cluster->lost_records.report_page(value.place.slot);
    else
        log_warning(
            "The value of key \"{}\" has lost a change. It answers -CORRUPT until it is deleted or replaced",
            readable_for_quotes(value.key));
    return renamed_root(value.type, value.root, thread_rng().next());
}

/// Returns nothing if the value is sound.
std::optional<std::string> corrected_root(const LoadedDirectory& loaded, Lsn lost_after,
                                          const LargeValueWalk::Value& value, ChangedPages& pages) {
    const auto is_sound = [&](std::string_view root) {
        return holds_for_each_structure(value.type, root, pages, erase_strays_and_check) &&
               !prefers_other_copy(loaded, value, lost_after);
    };
    if (auto repaired = repair_sorted_set(value.type, value.root, pages); repaired && is_sound(*repaired))
        return repaired;
    pages.drop_changes();
    if (is_sound(value.root)) return std::nullopt;
    return give_up(loaded.cluster, value);
}

}  // namespace

bool is_torn_value(ValueType type, std::string_view root, PageSet& pages) {
    return !holds_for_each_structure(type, root, pages, pages_fit_root);
}

Result<void> give_up_torn_values(const LoadedDirectory& loaded, std::optional<Lsn> lost_after,
                                 int64_t now_ms) {
    const auto marked = read_loss_mark(loaded.disk, loaded.path);
    if (!lost_after && !marked) return {};
    log_notice("The log has lost records: checking all large values");
    const Lsn first_loss = std::min(lost_after.value_or(kUnplacedLoss), marked.value_or(kUnplacedLoss));
    LargeValueWalk walk(loaded, now_ms);
    const Result<void> searched = walk.run([&](const LargeValueWalk::Value& value, ChangedPages& pages) {
        return corrected_root(loaded, first_loss, value, pages);
    });
    if (walk.make_durable() && searched && marked) {
        // A cluster node still needs the mark, but a later start must not give up strings because of its LSN.
        const std::string mark = path_in(loaded.path, kLossMarkName);
        (void)(loaded.cluster != nullptr ? replace_file(loaded.disk, mark, "") : loaded.disk.remove(mark));
    }
    if (loaded.cluster != nullptr) return searched;
    if (!searched) log_warning("Not all large values could be checked: {}", searched.error().message);
    return {};
}

}  // namespace torc
