#include "keyspace/cold_fetch.h"

#include <algorithm>
#include <mutex>

#include "base/check.h"
#include "engine/key_cursor.h"

namespace torc {
namespace {

constexpr size_t kMostBytesAhead = size_t{256} << 10;

/// Returns the size of the value that it has brought into RAM. Leaves any trouble to the key's command.
size_t load_ahead(Store& store, SpaceId db, const KeyRef& key) {
    std::unique_lock lock(store.shard_lock(key.shard()), std::try_to_lock);
    if (!lock) return 0;
    const Lookup found = store.lookup(db, key);
    if (found.state != Lookup::State::cold) return 0;
    lock.unlock();
    const Result<StoredRecord> stored = store.read(db, key, found.address);
    if (!stored || stored->value_damaged || stored->key != key.bytes || !lock.try_lock()) return 0;
    if (store.install(db, key, found.address, *stored)) store.unpin(db, key);
    return stored->value.size();
}

Result<void> read_cold_names(Store& store, const std::vector<LogAddress>& addresses, ColdNames& names) {
    KeyCursor cursor(store);
    for (const LogAddress address : addresses) cursor.note_record(address);
    return cursor.read_noted([&names](const WalkedKey& key) {
        names[key.address.units] = {std::string(key.key), key.type, key.expire_at_ms, key.state,
                                    std::string(key.type == ValueType::cell ? key.value : "")};
    });
}

}  // namespace

void ColdFetch::note_page(SpaceId db, const KeyRef& key) {
    if (holds_pages(db) && std::ranges::find(page_shards_, key.shard()) == page_shards_.end())
        page_shards_.push_back(key.shard());
}

void ColdFetch::want_key(SpaceId db, const KeyRef& wanted, LogAddress address) {
    note_page(db, wanted);
    Key key;
    key.db = db;
    key.slot = wanted.slot;
    key.name = wanted.bytes;
    key.address = address;
    wanted_keys_.push_back(std::move(key));
}

void ColdFetch::want_name(LogAddress address) {
    if (wanted_names_.size() < kNamesPerRound) wanted_names_.push_back(address);
}

void ColdFetch::start(Store& store, WorkerHost& host, std::function<void()> done) {
    TORC_CHECK(!running());
    auto job = std::make_shared<Job>();
    job->keys = std::move(wanted_keys_);
    job->names = std::move(wanted_names_);
    job->listing = std::exchange(wanted_listing_, nullptr);
    job->ahead = std::exchange(wanted_ahead_, {});
    job->task = std::exchange(wanted_task_, nullptr);
    has_begun_ = true;
    wanted_keys_.clear();
    wanted_names_.clear();
    job_ = job;
    auto work = [job, &store, done = std::move(done)] {
        const uint64_t seed = store.hash_seed();
        for (Key& key : job->keys)
            key.result = store.read(key.db, make_key_ref(key.name, key.slot, seed), key.address);
        size_t bytes_ahead = 0;
        for (const Pin& key : job->ahead)
            if (bytes_ahead < kMostBytesAhead)
                bytes_ahead += load_ahead(store, key.db, make_key_ref(key.name, key.slot, seed));
        job->task_result = read_cold_names(store, job->names, job->name_results);
        if (job->task_result && job->listing != nullptr) job->task_result = job->listing->read();
        if (job->task_result && job->task) job->task_result = job->task();
        job->finished.store(true, std::memory_order_release);
        done();
    };
    search != nullptr ? host.run_search(std::move(work)) : host.run_blocking(std::move(work));
}

std::vector<ColdFetch::Key> ColdFetch::take_keys() {
    if (job_ == nullptr) return {};
    TORC_CHECK(!running());  // Invariant 7
    const std::shared_ptr<Job> job = std::move(job_);
    names_.merge(job->name_results);
    listing_ = std::move(job->listing);
    if (job->task || !job->task_result) task_result_ = std::move(job->task_result);
    return std::move(job->keys);
}

bool ColdFetch::is_absent(SpaceId db, const KeyRef& key, LogAddress address) const {
    if (absent_.empty()) return false;
    const auto found = absent_.find({db, std::string(key.bytes)});
    return found != absent_.end() && found->second == address;
}

void ColdFetch::pin(SpaceId db, const KeyRef& key, size_t value_bytes) {
    if (holds_pages(db)) page_bytes += value_bytes;
    note_page(db, key);
    pins_.push_back({db, key.slot, std::string(key.bytes)});
}

/// Each run repeats all work so far. With a share more pages each time the runs together cost a multiple of the last
/// one instead of its square, and the thread waits for the disk about as long as it works. A large write works long
/// between its misses, so it also earns reads by its changes.
void ColdFetch::count_miss(size_t splices) {
    constexpr unsigned kUsualMisses = 8, kShare = 16, kSplicesPerRead = 256;
    reads_in_place = std::max(++misses_ > kUsualMisses ? pins_.size() / kShare : 0, splices / kSplicesPerRead);
}

void ColdFetch::clear() {
    TORC_CHECK(!running());
    job_ = nullptr;
    listing_ = nullptr;
    wanted_listing_ = nullptr;
    names_.clear();
    steps = nullptr;
    search = nullptr;
    task_result_.reset();
    absent_.clear();
    has_begun_ = false;
    not_these_.clear();
    pins_.clear();
    page_shards_.clear();
    page_bytes = luck = reads_in_place = misses_ = 0;
    wanted_keys_.clear();
    wanted_names_.clear();
}

}  // namespace torc
