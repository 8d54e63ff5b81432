#include "restore/node_copy.h"

#include <algorithm>
#include <bit>
#include <span>

#include "engine/log/record_heads.h"
#include "restore/scratch_disk.h"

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

template <class Stored>
RecordView view_of_stored(const Stored& stored, bool is_damaged) {
    RecordView record;
    record.expire_at_ms = stored.expire_at_ms;
    record.key = stored.key;
    record.value = stored.value;
    record.slot = stored.slot;
    record.db = stored.db;
    record.type = stored.type;
    record.value_damaged = is_damaged;
    return record;
}

}  // namespace

Result<std::unique_ptr<NodeCopy>> NodeCopy::open(const std::string& directory, ShardRange shards) {
    Store::Options options;
    options.directory = directory;
    options.all_types = false;  // nothing is written
    auto store = Store::open(scratch_disk(), system_clock(), options);
    if (!store) return fail(store.error());
    const auto report = (*store)->load();
    if (!report) return fail(report.error());

    std::unique_ptr<NodeCopy> copy(new NodeCopy(std::move(*store), shards));
    if (report->unreadable_ranges != 0)
        copy->loss_ =
            report->messages.empty() ? directory + ": records are unreadable" : report->messages.back();
    for (unsigned db = 0; db < copy->logical_.size(); ++db)
        copy->logical_[copy->store_->physical_db(db)] = db;
    // Settling loads the tables' filters, which spare find() most reads for keys that a node doesn't have.
    for (unsigned shard = shards.first; copy->store_->has_tables() && shard < shards.end; ++shard)
        if (auto settled = copy->store_->settle_shard(static_cast<ShardId>(shard)); !settled)
            copy->loss_ = settled.error().message;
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

std::vector<std::vector<uint32_t>> NodeCopy::list_log() {
    std::vector<std::vector<uint32_t>> places;
    const std::function<void(Record*, LogAddress)> add = [&places](Record*, LogAddress address) {
        if (address.place() >= places.size()) places.resize(address.place() + size_t{1});
        places[address.place()].push_back(static_cast<uint32_t>(address.byte_offset() / LogAddress::kUnit));
    };
    for (unsigned db = 0; db < logical_.size(); ++db) {
        if (store_->table(static_cast<SpaceId>(db), 0) == nullptr) continue;
        for (unsigned slot = shards_.first * kSlotsPerShard; slot < shards_.end * kSlotsPerShard; ++slot)
            store_->walk_slot(static_cast<DbId>(db), static_cast<SlotId>(slot), add, Among::index);
    }
    return places;
}

/// Listing the index and sorting it spares a cache miss for each record, and the reading of dead ones.
Result<void> NodeCopy::walk_log(const Visit& visit, const std::function<void(double)>& progress) {
    constexpr size_t kAddressesAtOnce = 1024;
    std::vector<std::vector<uint32_t>> places = list_log();
    const LogSnapshot log(store_->segments());
    std::vector<LogAddress> addresses;
    Result<void> visited;
    for (uint32_t place = 0; place < places.size() && visited; ++place) {
        progress(static_cast<double>(place) / static_cast<double>(places.size()));
        std::vector<uint32_t>& offsets = places[place];
        sort_offsets(offsets);
        for (size_t first = 0; first < offsets.size() && visited; first += kAddressesAtOnce) {
            addresses.resize(std::min(kAddressesAtOnce, offsets.size() - first));
            for (size_t i = 0; i < addresses.size(); ++i)
                addresses[i] = LogAddress::of(place, offsets[first + i] * LogAddress::kUnit);
            log.read(addresses, [&](size_t index, const RecordHead* head) {
                if (visited) visited = visit_logged(addresses[index], head, visit);
            });
        }
    }
    return visited;
}

Result<void> NodeCopy::visit_logged(LogAddress address, const RecordHead* head, const Visit& visit) {
    // A head lacks its value if that is long or damaged.
    if (head != nullptr && !head->value.empty()) return visit(view_of_stored(*head, false));
    const auto stored = store_->read(address);
    if (stored) return visit(view_of_stored(*stored, stored->value_damaged));
    if (stored.error().kind != ErrorKind::corrupt) return fail(stored.error());
    loss_ = stored.error().message;
    return {};
}

Result<void> NodeCopy::walk_table(ShardId shard, const Visit& visit) {
    Result<void> visited;
    for (unsigned db = 0; db < logical_.size() && visited; ++db) {
        const TableSlice slice = store_->table_slice(static_cast<SpaceId>(db), shard);
        const auto read = slice.read(0, kSlots, [&](const RecordView& record, LogAddress) {
            if (visited) visited = visit(record);
        });
        if (!read) loss_ = read.error().message;
    }
    return visited;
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
    // Only pages are ever in memory here.
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store_->lookup_except(db, key, of_others);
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
