#include "node/linearizable/state_transfer/copy_reader.h"

#include <algorithm>
#include <mutex>

#include "bus/bus_message.h"
#include "cluster/wire/cell_name.h"
#include "engine/table/table.h"
#include "keyspace/cells/collection_fetch.h"
#include "keyspace/cells/whole_cells.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "repl/paged/paged_cell.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {

auto malformed_transfer_question() {
    return fail(ErrorKind::invalid, "a question of a state transfer is malformed");
}

}  // namespace

/// The keys of some leaves of a slot, from one name on and before another.
struct CopyReader::Range {
    SlotId slot = 0;
    LeafMask leaves = 0;
    std::string_view from;
    std::string_view to;  // empty: to the slot's end
    struct Key {
        std::string_view name;
        uint64_t digest = 0;
    };
    std::vector<Key> theirs;  // the follower's, sorted
};

struct CopyReader::KeysAnswer {
    size_t max_bytes = 0;
    std::string resume;  // the first name that is left out
    std::string large;   // the names of collections that need their pages
    std::string changes;

    bool is_full() const { return large.size() + changes.size() >= max_bytes; }
};

Result<std::string> CopyReader::answer(std::string_view question, int64_t now_ms) {
    ByteReader from(question);
    switch (static_cast<TransferQuestion>(from.fixed<uint8_t>())) {
        case TransferQuestion::leaves:
            return answer_leaves(from);
        case TransferQuestion::keys:
            return answer_keys(from);
        case TransferQuestion::pages:
            return answer_pages(from, now_ms);
        default:
            return malformed_transfer_question();
    }
}

Result<std::string> CopyReader::answer_leaves(ByteReader& from) {
    std::string answer;
    for (unsigned count = 0; !from.at_end(); ++count) {
        const auto shard = from.fixed<ShardId>();
        const auto root = from.fixed<uint64_t>();
        if (!from.ok() || shard >= kShards || count == kShards) return malformed_transfer_question();
        const std::lock_guard lock(copy_.store.shard_lock(shard));
        if (copy_.cluster.forest.root(shard) == root) continue;
        append_le(answer, shard);
        for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot)
            for (const uint64_t leaf : copy_.cluster.forest.leaves(static_cast<SlotId>(slot)))
                append_le(answer, leaf);
    }
    return answer;
}

CopyReader::Range CopyReader::read_range(ByteReader& from) {
    Range range;
    range.slot = from.fixed<SlotId>();
    range.leaves = from.fixed<LeafMask>();
    range.from = from.text();
    range.to = from.text();
    ByteReader keys(from.text());
    while (!keys.at_end()) {
        const std::string_view name = keys.text();
        if (name < range.from || (!range.theirs.empty() && name <= range.theirs.back().name)) keys.fail();
        range.theirs.push_back({name, keys.fixed<uint64_t>()});
    }
    if (!keys.ok() || range.slot >= kSlots) from.fail();
    return range;
}

Result<std::string> CopyReader::answer_keys(ByteReader& from) {
    KeysAnswer answer;
    answer.max_bytes = std::clamp<uint64_t>(from.varint(), 1, kLargestAnswerBytes);
    uint64_t ranges_done = 0;
    for (; !from.at_end() && !answer.is_full(); ++ranges_done) {
        const Range range = read_range(from);
        if (!from.ok()) break;
        const auto is_done = compare_range(range, answer);
        if (!is_done) return fail(is_done.error());
        if (!*is_done) break;
    }
    if (!from.ok()) return malformed_transfer_question();
    std::string bytes;
    append_varint(bytes, ranges_done);
    append_text(bytes, answer.resume);
    append_text(bytes, answer.large);
    return bytes += answer.changes;
}

Result<bool> CopyReader::compare_range(const Range& range, KeysAnswer& answer) {
    // A listing from earlier in the transfer is as good as a new one: entries bring all later changes.
    if (!listing_ || listing_->slot != range.slot || listing_->leaves != range.leaves) {
        auto keys = list_slot_keys(copy_, range.slot, range.leaves);
        if (!keys) return fail(keys.error());
        listing_ = Listing{range.slot, range.leaves, std::move(*keys)};
    }
    const auto first_from = [this](std::string_view name) {
        return std::ranges::lower_bound(listing_->keys, name, std::less<>(), &SlotKey::name);
    };
    KeptBlocks blocks;
    auto mine = first_from(range.from);
    const auto mine_end = range.to.empty() ? listing_->keys.end() : std::max(mine, first_from(range.to));
    for (auto theirs = range.theirs.begin(); mine != mine_end || theirs != range.theirs.end();) {
        const bool is_mine = mine != mine_end && (theirs == range.theirs.end() || mine->name <= theirs->name);
        const std::string_view name = is_mine ? mine->name : theirs->name;
        if (answer.is_full()) {
            answer.resume = name;
            return false;
        }
        const bool is_theirs = theirs != range.theirs.end() && theirs->name == name;
        if (!is_mine) {
            append_patched_change(answer.changes, name, {});
        } else if (!is_theirs || theirs->digest != mine->digest || mine->digest == SlotKey::kDamaged) {
            auto is_appended = append_key(answer.changes, name, &blocks);
            if (!is_appended) return is_appended;
            if (!*is_appended) append_text(answer.large, name);
        }
        if (is_mine) ++mine;
        if (is_theirs) ++theirs;
    }
    if (range.to.empty()) listing_.reset();
    return true;
}

Result<bool> CopyReader::append_key(std::string& changes, std::string_view name, KeptBlocks* kept) {
    last_key_ = name;
    const KeyRef key = make_key_ref(name, copy_.store.hash_seed());
    std::unique_lock lock(copy_.store.shard_lock(key.shard()));
    const std::optional<std::string> cell = copy_of_value(copy_.store, 0, key, kept);
    lock.unlock();
    if (cell && !is_paged_cell(*cell)) {
        append_change(changes, name, *cell);
        return true;
    }
    // This read tells an absent key from a damaged one, and makes a whole cell of a few pages.
    const auto read = read_missing({copy_.store, copy_.cluster}, name, {});
    if (!read) return fail(read.error());
    std::string_view rest = *read;
    const auto change = next_change(rest);
    if (change && is_paged_cell(change->cell)) return false;
    if (change)
        changes += *read;
    else
        append_patched_change(changes, name, {});
    return true;
}

Result<std::string> CopyReader::answer_pages(ByteReader& from, int64_t now_ms) {
    const std::string_view name = from.text();
    const std::string_view asked = from.bytes(from.left());
    if (!from.ok() || !copy_.ring->state().linearizable.covers(split_cell_name(name).key))
        return malformed_transfer_question();
    last_key_ = name;
    const CellStore cells(copy_.store, copy_.cluster);
    if (!asked.empty()) {
        auto fetched = answer_fetch(cells, name, asked, now_ms);
        if (fetched) return static_cast<char>(PagesAnswer::fetched) + *fetched;
        if (fetched.error().kind != ErrorKind::refused) return fetched;
    }
    // The copy begins, or it begins again because the key has another value or the snapshot has expired.
    std::string answer(1, static_cast<char>(PagesAnswer::change));
    const auto is_appended = append_key(answer, name);
    if (!is_appended) return fail(is_appended.error());
    if (*is_appended) return answer;
    auto opened = answer_fetch(cells, name, snapshot_question(), now_ms);
    if (!opened) return opened;
    return static_cast<char>(PagesAnswer::snapshot) + *opened;
}

}  // namespace torc
