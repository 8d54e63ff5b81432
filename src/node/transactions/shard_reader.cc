#include "node/transactions/shard_reader.h"

#include <numeric>

#include "base/text/glob.h"
#include "cluster/wire/slots.h"
#include "engine/key_cursor.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/key_refused.h"
#include "keyspace/stored_pages.h"
#include "node/local/dispatch/fetched_keys.h"
#include "repl/merkle/merkle.h"

namespace torc {

KeyVersion ShardReader::version_of(std::string_view name) const {
    const bool is_visible = has_key(local_.cells(), name);
    const auto cell = CellView::parse(local_.cells().cell(name));
    const uint64_t digest = cell && cell->exists() ? cell->digest() : 0;
    if (is_visible) return {digest};
    ClusterCore& cluster = local_.run().cells->cluster();
    return {digest, cluster.actor | 1, cluster.transactions->deletions.position(shard_of(key_slot(name)))};
}

bool ShardReader::is_unchanged(std::string_view name, const KeyVersion& earlier) const {
    const KeyVersion now = version_of(name);
    if (now.actor != earlier.actor) return false;
    if (now.actor == 0 || now.digest != 0) return now.digest == earlier.digest;
    // The removal of a value that had expired already is no change.
    return !local_.run().cells->cluster().transactions->deletions.may_have_deleted(
        make_key_ref(name, local_.store().hash_seed()), earlier.deletions, entry_hash(name, earlier.digest));
}

FetchedCell ShardReader::fetch(const StepKey& key) const {
    constexpr uint64_t kMaxWeightSentWhole = 16 << 10;
    FetchedCell fetched{version_of(key.name)};
    if (!key.wants_cell) return fetched;
    (void)has_key(local_.cells(), key.name, Keyspace::kUsed);
    fetched.cell = local_.cells().cell(key.name);
    const auto owner = page_owner(ValueType::cell, fetched.cell);
    if (!owner) return fetched;

    std::vector<uint32_t> numbers = key.pages;
    if (cell_weight(fetched.cell) <= kMaxWeightSentWhole && owner->bound <= 64) {
        numbers.resize(owner->bound / 2);
        std::iota(numbers.begin(), numbers.end(), 0);
    }
    const StoredPages stored(local_.store(), key_slot(key.name), owner->collection);
    for (const uint32_t number : numbers) {
        PageCopy copy = stored.copy(2 * number + 1);  // as CellPages::elements counts
        if (copy.state == PageCopy::State::damaged) throw KeyRefused{kDamagedPage, key.name};
        FetchedPage& page = fetched.pages.emplace_back(number);
        if (copy.state == PageCopy::State::found) page.bytes = std::move(copy.bytes);
    }
    return fetched;
}

ShardListing ShardReader::list(ShardId shard, const ListingRequest& request) const {
    const RunningCommand& run = local_.run();
    const ClusterCore& cluster = run.cells->cluster();
    if (!run.is_linearizable && !cluster.settled(shard)) throw KeyRefused{kUndeclaredKeyIsCatchingUp};
    ShardListing listing{
        static_cast<uint64_t>(std::max<int64_t>(cluster.cells[shard].by_db.keys(request.db), 0))};
    if (!request.pattern || listing.count == 0) return listing;

    const CellWalk& walk = local_.cells().walk_of(request.db);
    walk.check_read(KeyCursor(run.store).walk_shard(shard, [&](const WalkedKey& walked) {
        if (walked.state == WalkedKey::State::lost_record) return walk.check_lost({&walked.address, 1});
        const std::optional<NamedKey> named = NamedKey::of(walked);
        if (!named) return;
        walk.visit_listed(*named, [&](std::string_view key, ValueType type) {
            if (*request.pattern == "*" || glob_matches(*request.pattern, key))
                listing.keys.push_back({std::string(named->name), type});
        });
    }));
    return listing;
}

}  // namespace torc
