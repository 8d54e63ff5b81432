#include "keyspace/cold_fetch.h"

#include <algorithm>

#include "base/check.h"
#include "engine/log/record_heads.h"

namespace torc {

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
    wanted_keys_.clear();
    wanted_names_.clear();
    std::ranges::sort(job->names, {}, &LogAddress::units);
    job_ = job;
    host.run_blocking([job, &store, done = std::move(done)] {
        for (Key& key : job->keys) key.result = store.segments().read(key.address, 0);
        if (!job->names.empty()) {
            job->name_results.resize(job->names.size());
            LogSnapshot(store.segments()).read(job->names, [&job](size_t i, const RecordHead* head) {
                ColdName& name = job->name_results[i];
                name.readable = head != nullptr;
                if (head != nullptr) name = {std::string(head->key), head->type, head->expire_at_ms, true, {}};
                if (head != nullptr && head->type == ValueType::cell) name.cell = head->value;
            });
        }
        if (job->listing != nullptr) job->listing->read();
        job->finished.store(true, std::memory_order_release);
        done();
    });
}

std::vector<ColdFetch::Key> ColdFetch::take_keys() {
    if (job_ == nullptr) return {};
    TORC_CHECK(!running());
    const std::shared_ptr<Job> job = std::move(job_);
    for (size_t i = 0; i < job->names.size(); ++i)
        names_[job->names[i].units] = std::move(job->name_results[i]);
    listing_ = std::move(job->listing);
    return std::move(job->keys);
}

void ColdFetch::pin(SpaceId db, const KeyRef& key, size_t value_bytes) {
    if (holds_pages(db)) page_bytes += value_bytes;
    note_page(db, key);
    pins_.push_back({db, key.slot, std::string(key.bytes)});
}

/// Each run repeats all work so far. With a share more pages each time the runs together cost a multiple of the last
/// one instead of its square, and the thread waits for the disk about as long as it works.
void ColdFetch::count_miss() {
    constexpr unsigned kUsualMisses = 8, kShare = 16;
    reads_in_place = ++misses_ > kUsualMisses ? pins_.size() / kShare : 0;
}

void ColdFetch::clear() {
    TORC_CHECK(!running());
    job_ = nullptr;
    listing_ = nullptr;
    wanted_listing_ = nullptr;
    names_.clear();
    not_these_.clear();
    pins_.clear();
    page_shards_.clear();
    page_bytes = luck = reads_in_place = misses_ = 0;
    wanted_keys_.clear();
    wanted_names_.clear();
}

}  // namespace torc
