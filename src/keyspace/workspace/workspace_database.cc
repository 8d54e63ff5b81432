#include "keyspace/workspace/workspace_database.h"

#include "base/check.h"
#include "base/random/thread_rng.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/scan_cursor.h"
#include "cluster/wire/slots.h"
#include "engine/format/pages.h"
#include "keyspace/key_refused.h"
#include "repl/paged/paged_cell.h"
#include "types/large_string.h"

namespace torc {
namespace {

ValueType type_for_clients(ValueType type) {
    return type == kLargeString ? ValueType::string : type;
}

bool is_context_token(std::string_view token) {
    return token == kEmptyContext || parse_context_token(token).has_value();
}

}  // namespace

WorkspaceDatabase::WorkspaceDatabase(Workspace& workspace, DbId shown_db)
    : workspace_(workspace),
      shown_db_(shown_db),
      stored_db_(workspace.terms().ring.state().databases.stored(shown_db)) {}

Workspace::Key& WorkspaceDatabase::entry_of(std::string_view key) {
    Workspace::Key& entry = workspace_.key(shown_db_, key);
    if (entry.value && entry.value->expire_at_ms != kNoExpiry &&
        entry.value->expire_at_ms <= workspace_.terms().now_ms)
        entry.value.reset();
    return entry;
}

Value& WorkspaceDatabase::existing(std::string_view key) {
    std::optional<Value>& value = entry_of(key).value;
    TORC_CHECK(value.has_value());
    return *value;
}

void WorkspaceDatabase::note(KeyChange::What what, std::string_view key, bool changes_type) {
    entry_of(key).is_changed = true;
    workspace_.news().changes.push_back({what, shown_db_, std::string(key), {}, {}, changes_type});
}

std::optional<Value> WorkspaceDatabase::look(std::string_view key, unsigned traces) {
    const std::optional<Value> value = entry_of(key).value;
    if ((traces & kCounted) != 0) {
        ++(value ? workspace_.hits : workspace_.misses);
        if (!value) workspace_.news().note_miss(shown_db_, key);
    }
    if (!value || value->type != kLargeString || (traces & kInParts) != 0) return value;

    const LargeString text(*pages(key, value->bytes), value->bytes);
    const uint64_t shown =
        traces == kCounted ? std::min<uint64_t>(text.size(), LargeString::kPageBytes) : text.size();
    return Value{ValueType::string, workspace_.keep(text.copy(0, shown)), value->expire_at_ms};
}

void WorkspaceDatabase::put(std::string_view key, ValueType type, std::string_view bytes,
                            int64_t expire_at_ms) {
    Workspace::Key& entry = entry_of(key);
    if (entry.value)
        note(KeyChange::What::changed, key, type_for_clients(entry.value->type) != type_for_clients(type));
    else
        note(KeyChange::What::added, key);
    entry.own_bytes = std::string(bytes);  // which may be a view of them
    entry.value = Value{type, entry.own_bytes, expire_at_ms};
}

std::span<char> WorkspaceDatabase::edit(std::string_view key) {
    const Value value = peek(key).value_or(Value{});
    std::string& own = entry_of(key).own_bytes;
    if (value.bytes.data() == own.data())
        note(KeyChange::What::changed, key);
    else
        put(key, ValueType::string, value.bytes, value.expire_at_ms);
    return own;
}

bool WorkspaceDatabase::erase(std::string_view key) {
    if (!std::exchange(entry_of(key).value, std::nullopt)) return false;
    note(KeyChange::What::removed, key);
    return true;
}

void WorkspaceDatabase::set_expiry(std::string_view key, int64_t at_ms) {
    existing(key).expire_at_ms = at_ms;
    note(KeyChange::What::changed, key);
}

void WorkspaceDatabase::add_event(std::string_view key, std::string_view event) {
    workspace_.news().changes.push_back({KeyChange::What::named, shown_db_, std::string(key), event});
}

void WorkspaceDatabase::note_for_replicas(std::span<const std::string_view> words) {
    workspace_.news().for_replicas.emplace_back(words.begin(), words.end());
}

uint64_t WorkspaceDatabase::memory_usage(std::string_view key) {
    const FetchedData::Key* const base = entry_of(key).base;
    return key.size() +
           std::max<uint64_t>(existing(key).bytes.size(), base != nullptr ? cell_weight(base->cell) : 0);
}

// ---- siblings

Siblings WorkspaceDatabase::siblings(std::string_view key) {
    Siblings found = Keyspace::siblings(key);
    const Workspace::Key& entry = entry_of(key);
    if (entry.base == nullptr || entry.base->cell.empty()) return found;
    const CellView cell = CellView::of_valid(entry.base->cell);
    found.token = context_token(cell.context());
    if (entry.value && !entry.is_changed && cell.siblings() > 1) {
        found.values = cell.values();
        found.types = cell.value_types();
    }
    return found;
}

bool WorkspaceDatabase::put_resolved(std::string_view key, std::string_view token, ValueType type,
                                     std::string_view bytes, int64_t expire_at_ms) {
    return is_context_token(token) && Keyspace::put_resolved(key, kEmptyContext, type, bytes, expire_at_ms);
}

// ---- large values

PageSet* WorkspaceDatabase::pages(std::string_view /*key*/, std::string_view record) {
    const auto owner = page_owner(ValueType::list, record);
    return owner ? &workspace_.pages(owner->collection) : &workspace_.new_pages();
}

void WorkspaceDatabase::rename(std::string_view from, std::string_view to) {
    const Value value = existing(from);
    put(to, value.type, value.bytes, value.expire_at_ms);
    erase(from);
}

void WorkspaceDatabase::copy(std::string_view from, Keyspace& target, std::string_view to) {
    const Value value = existing(from);
    std::string record(value.bytes);
    if (const auto owner = page_owner(value.type, record))
        name_pages(record, workspace_.new_pages(&workspace_.pages(owner->collection)).collection());
    target.put(to, value.type, record, value.expire_at_ms);
}

// ---- the whole database

uint64_t WorkspaceDatabase::size() const {
    int64_t count = 0;
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (const ShardListing* const listing =
                workspace_.fetched().find_or_want(shard, {stored_db_, std::nullopt}))
            count += static_cast<int64_t>(listing->count);
    for (const auto& [shard, keys] : workspace_.keys())
        for (const auto& [name, key] : keys)
            if (split_cell_name(name).db == stored_db_) count += (key.value ? 1 : 0) - (key.existed ? 1 : 0);
    return static_cast<uint64_t>(std::max<int64_t>(count, 0));
}

/// Visits cell names. Returns false if the shard's listing has yet to be fetched.
bool WorkspaceDatabase::visit_shard(ShardId shard, const Visit& visit) {
    FetchedData& fetched = workspace_.fetched();
    const ListingRequest request{stored_db_, std::string(pattern_.empty() ? "*" : pattern_)};
    const ShardListing* const listing = fetched.find_or_want(shard, request);
    if (listing == nullptr) {
        // KEYS needs all shards. Other walks get four times as many in each round.
        const size_t ahead = pattern_.empty() ? std::min<size_t>(3 * fetched.listings(), kShards) : kShards;
        for (size_t next = 1; next < ahead; ++next)
            (void)fetched.find_or_want(static_cast<ShardId>((shard + next) % kShards), request);
        return false;
    }
    const auto& known = workspace_.keys()[shard];
    for (const KeyInListing& listed : listing->keys)
        if (!known.contains(listed.name)) visit(listed.name, listed.type);
    for (const auto& [name, key] : known)
        if (key.value && split_cell_name(name).db == stored_db_)
            visit(name, type_for_clients(key.value->type));
    return true;
}

uint64_t WorkspaceDatabase::scan(uint64_t cursor, const Visit& visit) {
    if (cursor >= ScanCursor::kLimit) return 0;
    const SlotId first = ScanCursor::decode(cursor).slot;
    bool has_visited = false;
    const auto visit_from_first = [&](std::string_view name, ValueType type) {
        has_visited = true;
        if (key_slot(name) >= first) visit(split_cell_name(name).key, type);
    };
    for (ShardId shard = shard_of(first); shard < kShards; ++shard) {
        if (has_visited) return uint64_t{shard} * kSlotsPerShard;
        if (!visit_shard(shard, visit_from_first)) break;
    }
    return 0;
}

void WorkspaceDatabase::scan_slot(SlotId slot, size_t max_keys, const Visit& visit) {
    visit_shard(shard_of(slot), [&](std::string_view name, ValueType type) {
        if (max_keys == 0 || key_slot(name) != slot) return;
        --max_keys;
        visit(split_cell_name(name).key, type);
    });
}

std::optional<std::string_view> WorkspaceDatabase::random_key() {
    std::vector<std::string_view> keys;
    const auto add = [&](std::string_view name, ValueType) { keys.push_back(split_cell_name(name).key); };
    const uint64_t first = thread_rng().below(kShards);
    for (unsigned step = 0; step < kShards && keys.empty(); ++step)
        if (!visit_shard(static_cast<ShardId>((first + step) % kShards), add)) break;
    return keys.empty() ? std::nullopt : std::optional(keys[thread_rng().below(keys.size())]);
}

void WorkspaceDatabase::flush(bool /*lazily*/) {
    const RingTable& ring = workspace_.terms().ring;
    if (has_linearizable_cells(ring) && !has_only_linearizable_cells(ring))
        throw KeyRefused{kKeyOfOtherLevel};
    // A leaderless lock may lapse, and a key is then deleted only if it is unchanged (late_changes.h).
    if (!has_linearizable_cells(ring)) workspace_.fetched().want_listed_versions(stored_db_);
    std::vector<std::string_view> names;
    pattern_ = "*";
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (!visit_shard(shard, [&](std::string_view name, ValueType) { names.push_back(name); })) break;
    pattern_ = {};
    for (const std::string_view name : names) workspace_.erase_listed(name);
    workspace_.flushed.insert(shown_db_);
}

void WorkspaceDatabase::swap(unsigned /*a*/, unsigned /*b*/) {
    throw KeyRefused{"ERR SWAPDB is not allowed in a cluster's transaction"};
}

}  // namespace torc
