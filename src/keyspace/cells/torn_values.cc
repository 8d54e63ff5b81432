#include "keyspace/cells/torn_values.h"

#include <mutex>

#include "base/io/log.h"
#include "base/random/thread_rng.h"
#include "base/text/readable.h"
#include "engine/format/loss_mark.h"
#include "engine/format/segment_file.h"
#include "engine/key_cursor.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "keyspace/stored_pages.h"
#include "repl/cell/paged_string.h"
#include "repl/paged/element_history.h"
#include "repl/paged/paged_cell.h"
#include "types/consistency/paged_consistency.h"
#include "types/large_string.h"

namespace torc {
namespace {

/// Keeps only the pages that were read since the last pass(), so that a value may be larger than memory.
class PassingPages final : public ReadOnlyPages {
  public:
    PassingPages(Store& store, PagePlace home, uint64_t collection)
        : store_(store), home_(home), collection_(collection) {}

    std::string_view read(PageNumber page) override {
        if (!held_) held_.emplace(store_, home_.slot, collection_, nullptr, home_.db);
        return held_->read(page);
    }
    void pass() override {
        has_met_io_error_ = has_met_io_error();
        held_.reset();
    }
    /// Only notes the page.
    void erase(PageNumber page) override { erased_.push_back(page); }

    const std::vector<PageNumber>& erased() const { return erased_; }
    bool has_met_io_error() const { return has_met_io_error_ || (held_ && held_->has_met_io_error()); }

  private:
    Store& store_;
    PagePlace home_;
    uint64_t collection_;
    std::optional<StoredPages> held_;
    std::vector<PageNumber> erased_;
    bool has_met_io_error_ = false;
};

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

class TornValueSearch {
  public:
    TornValueSearch(const LoadedDirectory& loaded, Lsn lost_after, int64_t now_ms)
        : store_(loaded.store), cluster_(loaded.cluster), lost_after_(lost_after), now_ms_(now_ms) {}

    /// Returns the first read that failed, but goes on after it.
    Result<void> run() {
        for (SpaceId space = 0; space < kPagesOf; ++space) {
            const auto db = static_cast<DbId>(space);
            if (store_.db_size(pages_of(db)) == 0) continue;
            for (SlotId slot = 0; slot < kSlots; ++slot) search({db, slot});
        }
        return outcome_;
    }
    bool has_changed() const { return has_changed_; }

  private:
    struct Root {
        std::string key;
        ValueType type;
        std::string bytes;
        bool is_newer_than_loss;
    };

    void note(const Result<void>& outcome) {
        if (outcome_) outcome_ = outcome;
    }

    void search(PagePlace place) {
        const std::lock_guard guard(store_.shard_lock(shard_of(place.slot)));
        std::vector<Root> roots;
        note(KeyCursor(store_, place.db).walk_slot(place.slot, [&](const WalkedKey& key) {
            if (!key.is_sound() || !page_owner(key.type, key.value)) return;
            if (key.type == ValueType::cell && cluster_ == nullptr) return;
            const bool is_newer = key.stored != nullptr && key.stored->lsn > lost_after_;
            roots.push_back({std::string(key.key), key.type, std::string(key.value), is_newer});
        }));
        for (const Root& root : roots)
            if (is_torn(place, root)) give_up(place, root);
    }

    bool is_torn(PagePlace place, const Root& root) {
        const uint64_t collection = page_owner(root.type, root.bytes)->collection;
        const PagePlace home = store_.home_of_pages(place, collection);
        std::unique_lock home_lock(store_.shard_lock(shard_of(home.slot)), std::defer_lock);
        if (shard_of(home.slot) != shard_of(place.slot)) home_lock.lock();
        PassingPages pages(store_, home, collection);
        const bool torn = !holds_for_each_structure(root.type, root.bytes, pages, erase_strays_and_check) ||
                          prefers_other_copy(place.slot, root);
        if (pages.has_met_io_error()) note(fail(ErrorKind::io, "a page of a large value can't be read"));
        for (const PageNumber page : pages.erased()) erase_page(home, PageName(collection, page));
        return torn;
    }

    void erase_page(PagePlace home, const PageName& name) {
        const KeyRef key = name.ref(home.slot, store_.hash_seed());
        change(pages_of(home.db), key, [&](WriteBatch& batch, Record* page) {
            store_.erase(batch, pages_of(home.db), key, page, Store::Removal::deleted);
        });
    }

    template <class Change>
    void change(SpaceId space, const KeyRef& key, const Change& apply) {
        Record* const record = load_in_place(store_, space, key) ? store_.lookup(space, key).record : nullptr;
        if (record == nullptr) return note(fail(ErrorKind::io, "a record of a large value can't be read"));
        WriteBatch batch;
        store_.begin(batch, now_ms_);
        apply(batch, record);
        store_.commit(batch);
        has_changed_ = true;
    }

    /// True for a cell that may have an older page, if another node has a copy.
    bool prefers_other_copy(SlotId slot, const Root& root) {
        if (root.type != ValueType::cell) return false;
        const KeyRef key = make_key_ref(root.key, slot, store_.hash_seed());
        if (CellStore(store_, *cluster_).is_only_copy(*cluster_->topology()->ring, key)) return false;
        // The digest doesn't cover a string's bytes, so nothing shows whether a change is missing.
        if (read_string_head(decode_valid_cell(root.bytes))) return root.is_newer_than_loss;
        return has_damaged_pages(store_, slot, root.bytes);
    }

    /// The root gets a collection id that no page has. That frees the old pages in the background.
    void give_up(PagePlace place, const Root& root) {
        const KeyRef key = make_key_ref(root.key, place.slot, store_.hash_seed());
        const std::string renamed = renamed_root(root.type, root.bytes, thread_rng().next());
        change(place.db, key, [&](WriteBatch& batch, Record* old) {
            store_.put(batch, place.db, key, old, root.type, renamed, old->expire_at_ms());
        });
        if (cluster_ != nullptr) return cluster_->lost_records.report_page(place.slot);
        log_warning(
            "The value of key \"{}\" has lost a change. It answers -CORRUPT until it is deleted or replaced",
            readable_for_quotes(root.key));
    }

    Store& store_;
    ClusterCore* const cluster_;
    const Lsn lost_after_;
    const int64_t now_ms_;
    Result<void> outcome_;
    bool has_changed_ = false;
};

}  // namespace

bool is_torn_value(ValueType type, std::string_view root, PageSet& pages) {
    return !holds_for_each_structure(type, root, pages, pages_fit_root);
}

Result<void> give_up_torn_values(const LoadedDirectory& loaded, std::optional<Lsn> lost_after,
                                 int64_t now_ms) {
    const auto marked = read_loss_mark(loaded.disk, loaded.path);
    if (!lost_after && !marked) return {};
    log_notice("The log has lost records: checking all large values");
    TornValueSearch search(
        loaded, std::min(lost_after.value_or(kUnplacedLoss), marked.value_or(kUnplacedLoss)), now_ms);
    const Result<void> searched = search.run();
    const bool is_durable =
        !search.has_changed() ||
        (loaded.store.log_enabled() && loaded.store.log().flush() && loaded.store.log().sync());
    if (searched && is_durable && marked) {
        // A cluster node still needs the mark, but a later start must not give up strings because of its LSN.
        const std::string mark = path_in(loaded.path, kLossMarkName);
        (void)(loaded.cluster != nullptr ? replace_file(loaded.disk, mark, "") : loaded.disk.remove(mark));
    }
    if (loaded.cluster != nullptr) return searched;
    if (!searched) log_warning("Not all large values could be checked: {}", searched.error().message);
    return {};
}

}  // namespace torc
