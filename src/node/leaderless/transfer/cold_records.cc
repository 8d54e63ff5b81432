#include "node/leaderless/transfer/cold_records.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "engine/log/segment_set.h"
#include "engine/table/table.h"
#include "keyspace/keyspace.h"

namespace torc {
namespace {

constexpr size_t kMaxSpeculativeReads = 4096;
/// A record is kept for one to two of these periods after its last use, which is longer than a caller waits
/// to retry.
constexpr int64_t kKeptMs = 2000;

/// Frees the bytes that were read beyond the record's end.
void shrink(StoredRecord& stored) {
    const size_t key_size = stored.key.size(), size = key_size + stored.value.size();
    std::string bytes;
    bytes.reserve(size);
    bytes.append(stored.key).append(stored.value);
    stored.bytes = std::move(bytes);
    stored.key = std::string_view(stored.bytes).substr(0, key_size);
    stored.value = std::string_view(stored.bytes).substr(key_size);
}

}  // namespace

ColdRecords::~ColdRecords() {
    store_.count_bytes(-static_cast<int64_t>(bytes_));
}

const StoredRecord* ColdRecords::find(LogAddress address, Need need) {
    return find(address, Asked{}, need);
}

const StoredRecord* ColdRecords::find(SpaceId space, const KeyRef& key, LogAddress address, Need need) {
    return find(address,
                address.is_in_table() ? Asked{space, key.slot, key.hash, std::string(key.bytes)} : Asked{},
                need);
}

const StoredRecord* ColdRecords::find(LogAddress address, const Asked& asked, Need need) {
    if (auto node = older_.extract(address.units)) recent_.insert(std::move(node));
    if (const auto at = recent_.find(address.units); at != recent_.end()) {
        if (at->second.asked == asked) return &at->second.stored;
        if (need == Need::now) drop(address);  // two keys share an address in a table
    }
    if (need == Need::now)
        wanted_.try_emplace(address.units, asked);
    else if (perhaps_.size() < kMaxSpeculativeReads)
        perhaps_.try_emplace(address.units, asked);
    return nullptr;
}

void ColdRecords::drop(LogAddress address) {
    for (Records* records : {&recent_, &older_}) {
        const auto at = records->find(address.units);
        if (at == records->end()) continue;
        bytes_ -= at->second.bytes;
        store_.count_bytes(-static_cast<int64_t>(at->second.bytes));
        records->erase(at);
    }
}

void ColdRecords::clear(Records& records) {
    size_t bytes = 0;
    for (const auto& [address, kept] : records) bytes += kept.bytes;
    bytes_ -= bytes;
    store_.count_bytes(-static_cast<int64_t>(bytes));
    records = {};
}

void ColdRecords::take_read() {
    if (reading_->busy.load(std::memory_order_acquire) || reading_->records.empty()) return;
    size_t bytes = 0;
    for (const auto& [address, kept] : reading_->records) bytes += kept.bytes;
    bytes_ += bytes;
    store_.count_bytes(static_cast<int64_t>(bytes));
    recent_.merge(reading_->records);
    reading_->records = {};
}

void ColdRecords::read_on() {
    if (reading_->busy.load(std::memory_order_acquire)) return;
    take_read();
    if (reading_->has_failed.load()) return;
    const auto is_here = [this](const Wanted::value_type& wanted) {
        return recent_.contains(wanted.first) || older_.contains(wanted.first);
    };
    std::erase_if(wanted_, is_here);
    std::erase_if(perhaps_, is_here);
    if (wanted_.empty() && (perhaps_.empty() || bytes_ >= bound_)) return;
    std::vector<std::pair<uint64_t, Asked>> addresses(wanted_.begin(), wanted_.end());
    const size_t needed = addresses.size();
    if (bytes_ < bound_) addresses.insert(addresses.end(), perhaps_.begin(), perhaps_.end());
    wanted_.clear();
    perhaps_.clear();
    reading_->busy.store(true, std::memory_order_relaxed);
    const size_t room = bound_ - std::min(bound_, bytes_);
    host_.run_blocking([reading = reading_, addresses = std::move(addresses), needed, room,
                        &store = store_]() mutable { reading->read(store, addresses, needed, room); });
}

void ColdRecords::Reading::read(const Store& store, std::span<std::pair<uint64_t, Asked>> addresses,
                                size_t needed, size_t room) {
    std::ranges::stable_sort(addresses.subspan(needed), {},
                             [](const auto& each) { return each.second.point(); });
    KeptBlocks blocks;
    size_t bytes = 0;
    for (size_t i = 0; i < addresses.size() && (i < needed || bytes < room); ++i) {
        const auto& [units, asked] = addresses[i];
        if (records.contains(units)) continue;
        auto stored = store.read(asked.space, {asked.name, asked.hash, asked.slot}, {units}, true, &blocks);
        // A failed read is retried later. A damaged record is reported, because a retry won't help.
        if (!stored && stored.error().kind != ErrorKind::corrupt) {
            has_failed.store(true);
            continue;
        }
        Kept& kept = records[units];
        kept.asked = asked;
        if (stored) {
            kept.stored = std::move(*stored);
            shrink(kept.stored);
        } else {
            kept.stored.value_damaged = true;
        }
        kept.bytes = sizeof(Records::value_type) + 2 * sizeof(void*) + kept.stored.bytes.capacity() +
                     asked.name.size();
        bytes += kept.bytes;
    }
    busy.store(false, std::memory_order_release);
}

void ColdRecords::age(int64_t now_ms) {
    reading_->has_failed.store(false);
    read_on();
    if (now_ms - aged_ms_ < kKeptMs) return;
    aged_ms_ = now_ms;
    clear(older_);
    older_ = std::exchange(recent_, {});
}

}  // namespace torc
