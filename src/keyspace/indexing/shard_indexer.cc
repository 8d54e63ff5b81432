#include "keyspace/indexing/shard_indexer.h"

#include <algorithm>
#include <utility>

#include "keyspace/key_refused.h"

namespace torc {
namespace {
namespace shard_indexer_cc {

constexpr size_t kKeysPerStep = 32, kBytesPerStep = 128 << 10;
/// One step that waited long for a query must not look like slow indexing.
constexpr int64_t kMaxRiseNs = 100'000;
constexpr std::string_view kKeysAreLost =
    "CORRUPT the index may lack keys that are damaged on this node. They are fetched from other replicas if "
    "there are any; otherwise see `torc check --repair`";

size_t bytes_of(const Document& document) {
    size_t bytes = document.json.size();
    for (const Document::Field& field : document.fields) bytes += field.value.size();
    return bytes;
}

bool may_be_document(const WalkedKey& key) {
    return key.type == ValueType::hash || key.type == ValueType::json || key.type == ValueType::cell;
}

}  // namespace shard_indexer_cc
}  // namespace

void ShardIndexer::mark(std::string_view name) {
    const std::lock_guard guard(marks_mutex_);
    if (!marks_.emplace(name).second) return;
    context_.backlog_keys.fetch_add(1);
    has_marks_.store(true);
}

uint64_t ShardIndexer::rounds_needed() {
    const std::lock_guard guard(marks_mutex_);
    return rounds_begun_ + (marks_.empty() ? 0 : 1);
}

Result<void> ShardIndexer::step(const std::shared_ptr<const IndexSet>& current, HeldShards held) {
    std::unique_lock lock(context_.store.shard_lock(shard_), std::defer_lock);
    std::unique_lock turn(turn_, std::defer_lock);
    if (held == HeldShards::none) lock.lock();
    if (!turn.try_lock()) {
        if (lock) lock.unlock();
        turn.lock();
        if (held == HeldShards::none) return {};
    }
    if (round_.empty()) begin_round(current, lock);
    if (held == HeldShards::all || lock) index_some(held, lock);
    if (!round_.empty()) return {};
    end_round();
    return listing_;
}

/// It releases `lock`.
void ShardIndexer::index_some(HeldShards held, std::unique_lock<ShardLock>& lock) {
    const int64_t began_ns = context_.clock.monotonic_ns();
    DocumentReader reader(context_.store, set_->place().physical_db(), context_.clock, held);
    const size_t keys_before = round_.size();
    const std::vector<Copied> batch = copy_some(reader);
    if (lock) lock.unlock();
    apply(batch);
    if (const int64_t evicted = context_.evicted_keys.load(); evicted > 0)
        context_.evicted_keys -= std::min(evicted, std::ranges::count(batch, false, [](const Copied& copied) {
                                              return copied.document.has_value();
                                          }));
    if (!round_.empty() && round_.back().may_wait) reader.prepare_retries();
    const auto keys = static_cast<int64_t>(keys_before - round_.size());
    if (keys == 0) return;
    context_.backlog_keys.fetch_sub(keys);
    const int64_t ns = (context_.clock.monotonic_ns() - began_ns) / keys, mean = context_.ns_per_key.load();
    context_.ns_per_key.store(mean + (std::min(ns, 4 * mean + shard_indexer_cc::kMaxRiseNs) - mean) / 64);
}

/// It releases `lock` if the set has changed.
void ShardIndexer::begin_round(const std::shared_ptr<const IndexSet>& current,
                               std::unique_lock<ShardLock>& lock) {
    if (set_ == nullptr || set_->generation() < current->generation()) set_ = current;
    if (built_generation_.load() < set_->generation()) {
        const auto is_new = [this](const auto& kept) {
            return kept->first_generation > built_generation_.load();
        };
        listing_ = std::ranges::any_of(set_->indexes(), is_new) ? list_keys(lock) : Result<void>();
        if (lock) lock.unlock();
        if (!listing_) round_.clear();
        context_.backlog_keys.fetch_add(std::ssize(round_));
    }
    const std::lock_guard guard(marks_mutex_);
    ++rounds_begun_;
    for (auto marks = std::exchange(marks_, {}); const std::string& name : marks) round_.push_back({name});
}

/// Any key that changes from now on is marked, because set_ has changed in the same hold of the lock.
Result<void> ShardIndexer::list_keys(std::unique_lock<ShardLock>& lock) {
    bool lacks_keys = false;
    const auto visit = [&](const WalkedKey& key) {
        if (!key.has_name())
            lacks_keys |= context_.repair && context_.repair(key);
        else if (shard_indexer_cc::may_be_document(key) && set_->covered(key.key, shard_))
            round_.push_back({std::string(key.key), built_generation_.load()});
    };
    KeyCursor cursor(context_.store, set_->place().physical_db());
    cursor.note_slots(shard_ * kSlotsPerShard, (shard_ + 1U) * kSlotsPerShard, visit);
    if (lock) lock.unlock();
    if (const Result<void> read = cursor.read_noted(visit); !read)
        return fail(read.error().kind, std::string(kWalkReadFailed) + read.error().message);
    if (lacks_keys) return fail(ErrorKind::corrupt, std::string(shard_indexer_cc::kKeysAreLost));
    return {};
}

/// Takes names from the end of the round. It puts those back that have to be read again.
std::vector<ShardIndexer::Copied> ShardIndexer::copy_some(DocumentReader& reader) {
    using namespace shard_indexer_cc;
    std::vector<Copied> batch;
    std::vector<Name> again;
    DocumentReader::Fields scratch;
    for (size_t keys = 0, bytes = 0; !round_.empty() && keys < kKeysPerStep && bytes < kBytesPerStep;
         ++keys) {
        Name name = std::move(round_.back());
        round_.pop_back();
        const std::optional<DocumentName> covered = set_->covered(name.stored, shard_);
        if (!covered) {
            note_readable(name.stored);
            continue;
        }
        DocumentReader::Copy copy =
            reader.read_locked(*covered, fields_to_copy(*covered, scratch), name.may_wait);
        if (!copy && copy.error().kind == ErrorKind::busy) {
            name.may_wait = true;
            again.push_back(std::move(name));
            continue;
        }
        copy ? note_readable(name.stored) : note_unreadable(*covered, copy.error());
        if (!copy) continue;
        bytes += *copy ? bytes_of(**copy) : 0;
        batch.push_back({std::move(name), std::move(*copy)});
    }
    std::ranges::move(again, std::back_inserter(round_));
    return batch;
}

const DocumentReader::Fields* ShardIndexer::fields_to_copy(const DocumentName& name,
                                                           DocumentReader::Fields& scratch) const {
    if (set_->indexes().size() == 1) return &set_->indexes().front()->definition().hash_fields;
    scratch.clear();
    for (const auto& kept : set_->indexes())
        if (kept->definition().covers(name.key())) scratch.append_range(kept->definition().hash_fields);
    std::ranges::sort(scratch);
    scratch.erase(std::ranges::unique(scratch).begin(), scratch.end());
    return &scratch;
}

void ShardIndexer::note_readable(std::string_view stored_name) {
    if (context_.unreadable_keys.load() == 0) return;
    const std::lock_guard guard(marks_mutex_);
    context_.unreadable_keys -= static_cast<int64_t>(unreadable_.erase(std::string(stored_name)));
}

void ShardIndexer::note_unreadable(const DocumentName& name, const Error& error) {
    WalkedKey damaged;
    damaged.state = WalkedKey::State::damaged;
    damaged.key = name.stored;
    if (error.kind == ErrorKind::corrupt && context_.repair) (void)context_.repair(damaged);
    const std::lock_guard guard(marks_mutex_);
    if (unreadable_.insert_or_assign(std::string(name.stored), Unreadable{std::string(name.key()), error})
            .second)
        ++context_.unreadable_keys;
}

void ShardIndexer::apply(const std::vector<Copied>& batch) {
    std::vector<SearchIndex::Change> changes;
    for (const auto& kept : set_->indexes()) {
        changes.clear();
        for (const Copied& copied : batch) {
            const DocumentName name = *set_->covered(copied.name.stored, shard_);
            if (kept->first_generation <= copied.name.skips_generation ||
                !kept->definition().covers(name.key()))
                continue;
            if (name.key().contains('{')) kept->has_tagged_keys.store(true);
            changes.push_back({name, copied.document ? &*copied.document : nullptr});
        }
        const std::shared_ptr<CountedIndex> index = changes.empty() ? nullptr : kept->contents();
        if (index == nullptr || kept->is_retired.load()) continue;
        const uint64_t max_bytes = context_.max_document_bytes.load();
        if (!index->apply(changes, max_bytes)) context_.give_up(*kept, max_bytes);
        index->count_bytes();
    }
}

/// Queries take the counters for the end of the round, so those change last.
void ShardIndexer::end_round() {
    round_.shrink_to_fit();
    for (const auto& kept : set_->indexes())
        if (listing_ && kept->first_generation > built_generation_.load()) kept->note_built_shard();
    const std::lock_guard guard(marks_mutex_);
    if (listing_) built_generation_.store(set_->generation());
    rounds_ended_.store(rounds_begun_);
    has_marks_.store(!marks_.empty());
}

void ShardIndexer::retry_unreadable() {
    std::unique_lock guard(marks_mutex_);
    const auto keys = unreadable_;
    guard.unlock();
    for (const auto& [name, unreadable] : keys) mark(name);
}

Result<void> ShardIndexer::check_readable(const IndexDefinition& index) {
    const std::lock_guard guard(marks_mutex_);
    for (const auto& [name, unreadable] : unreadable_)
        if (index.covers(unreadable.key)) return fail(unreadable.error);
    return {};
}

}  // namespace torc
