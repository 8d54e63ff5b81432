#include "tools/restore/node_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "tools/restore/scratch_directory.h"

namespace torc {
namespace {

/// Sorts by a bitmap, which is several times faster than comparing. The offsets are distinct.
void sort_offsets(std::vector<uint32_t>& offsets) {
    if (offsets.empty()) return;
    std::vector<uint64_t> bits(std::ranges::max(offsets) / 64 + 1);
    for (const uint32_t offset : offsets) bits[offset / 64] |= uint64_t{1} << (offset % 64);
    offsets.clear();
    for (uint32_t word = 0; word < bits.size(); ++word)
        for (uint64_t rest = bits[word]; rest != 0; rest &= rest - 1)
            offsets.push_back(word * 64 + static_cast<uint32_t>(std::countr_zero(rest)));
}

}  // namespace

Result<std::unique_ptr<NodeCopy>> NodeCopy::open(const std::string& directory, ShardRange shards,
                                                 PossibleFaults faults) {
    Store::Options options;
    options.directory = directory;
    options.all_types = false;  // nothing is written
    auto store = Store::open(scratch_disk(), system_clock(), options);
    if (!store) return fail(store.error());
    const auto report = (*store)->load();
    if (!report) return fail(report.error());

    std::unique_ptr<NodeCopy> copy(new NodeCopy(std::move(*store), shards, faults));
    if (report->unreadable_ranges != 0)
        copy->loss_ =
            report->messages.empty() ? directory + ": records are unreadable" : report->messages.back();
    for (unsigned db = 0; db < copy->logical_.size(); ++db)
        copy->logical_[copy->store_->physical_db(db)] = db;
    // Settling loads the tables' filters, which spare find() most reads for keys that a node doesn't have.
    for (unsigned shard = shards.first; copy->store_->has_tables() && shard < shards.end; ++shard) {
        const auto settled = copy->store_->settle_shard(static_cast<ShardId>(shard));
        if (!settled && settled.error().kind != ErrorKind::corrupt) return fail(settled.error());
        if (!settled) copy->loss_ = settled.error().message;
    }
    return copy;
}

Result<void> NodeCopy::walk(const Visit& visit, const std::function<void(double)>& progress) {
    const unsigned tables = store_->has_tables() ? shards_.end - shards_.first : 0;
    const double log_share = tables == 0 ? 1 : 0.2;  // the log holds about a fifth of the tables' keys
    if (auto walked = walk_log(visit, [&](double part) { progress(log_share * part); }); !walked)
        return walked;
    for (unsigned done = 0; done < tables; ++done) {
        progress(log_share + (1 - log_share) * done / tables);
        if (auto walked = walk_table(static_cast<ShardId>(shards_.first + done), visit); !walked)
            return walked;
    }
    return {};
}

NodeCopy::IndexedKeys NodeCopy::list_index() {
    IndexedKeys keys;
    unsigned slot = 0;
    const KeyCursor::Visit add = [&](const WalkedKey& key) {
        if (key.record != nullptr) {
            RecordView& view = keys.in_memory.emplace_back(key);
            view.slot = static_cast<SlotId>(slot);
            view.value_length = static_cast<uint32_t>(key.value.size());
            return;
        }
        const LogAddress address = key.address;
        if (address.place() >= keys.places.size()) keys.places.resize(address.place() + size_t{1});
        keys.places[address.place()].push_back(
            static_cast<uint32_t>(address.byte_offset() / LogAddress::kUnit));
    };
    for (unsigned db = 0; db < logical_.size(); ++db) {
        if (store_->table(static_cast<SpaceId>(db), 0) == nullptr) continue;
        for (slot = shards_.first * kSlotsPerShard; slot < shards_.end * kSlotsPerShard; ++slot)
            KeyCursor(*store_, static_cast<DbId>(db)).walk_index(static_cast<SlotId>(slot), add);
    }
    return keys;
}

/// Listing the index and sorting it spares a cache miss for each record, and the reading of dead ones.
Result<void> NodeCopy::walk_log(const Visit& visit, const std::function<void(double)>& progress) {
    constexpr size_t kAddressesAtOnce = 16384;
    auto [in_memory, places] = list_index();
    for (const RecordView& key : in_memory)
        if (auto visited = visit(key); !visited) return visited;
    KeyCursor cursor(*store_);
    Result<void> visited;
    for (uint32_t place = 0; place < places.size() && visited; ++place) {
        progress(static_cast<double>(place) / static_cast<double>(places.size()));
        std::vector<uint32_t>& offsets = places[place];
        sort_offsets(offsets);
        for (size_t first = 0; first < offsets.size() && visited; first += kAddressesAtOnce) {
            for (size_t i = first; i < std::min(first + kAddressesAtOnce, offsets.size()); ++i)
                cursor.note_record(LogAddress::of(place, offsets[i] * LogAddress::kUnit));
            visited = read_noted(cursor, visit);
        }
    }
    return visited;
}

Result<void> NodeCopy::read_noted(KeyCursor& cursor, const Visit& visit) {
    Result<void> visited;
    const KeyCursor::Visit visit_whole = [&](const WalkedKey& key) {
        if (key.has_name())
            visited = visit(key);
        else if (key.state == WalkedKey::State::lost_block)
            loss_ = fmt::format("the table with the keys of slot {} is damaged or missing", key.slot);
        else
            loss_ = "a record of the log is damaged, and its key is unknown";
    };
    const auto read = cursor.read_noted([&](const WalkedKey& key) {
        if (!visited) return;
        if (!key.is_sound() || key.value.size() == key.value_length) return visit_whole(key);
        if (const auto whole = cursor.read_record(key.address, visit_whole); !whole) visited = whole;
    });
    return visited ? read : visited;
}

Result<void> NodeCopy::walk_table(ShardId shard, const Visit& visit) {
    for (unsigned db = 0; db < logical_.size(); ++db) {
        KeyCursor cursor(*store_, static_cast<DbId>(db));
        cursor.note_table(shard * kSlotsPerShard, (shard + 1U) * kSlotsPerShard);
        if (auto read = read_noted(cursor, visit); !read) return read;
    }
    return {};
}

KeyCopy NodeCopy::copy_of(const RecordView& record) {
    return {this,
            static_cast<DbId>(record.db),
            record.slot,
            record.type,
            std::string(record.value),
            record.expire_at_ms,
            record.value_damaged};
}

std::optional<KeyCopy> NodeCopy::find(DbId db, SlotId slot, std::string_view name) {
    const KeyRef key{name, hash64(name, store_->hash_seed()), slot};
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store_->lookup_except(db, key, of_others);
        if (const Record* const record = found.record)
            return KeyCopy{
                this, db, slot, record->type(), std::string(record->value()), record->expire_at_ms(), false};
        if (found.state != Lookup::State::cold) return std::nullopt;
        const auto stored = store_->read(db, key, found.address);
        if (!stored) return KeyCopy{this, db, slot, {}, {}, kNoExpiry, true};
        if (stored->key == name)
            return KeyCopy{this,
                           db,
                           slot,
                           stored->type,
                           std::string(stored->value),
                           stored->expire_at_ms,
                           stored->value_damaged};
        of_others.push_back(found.address);
    }
}

}  // namespace torc
