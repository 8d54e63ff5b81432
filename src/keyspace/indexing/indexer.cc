#include "keyspace/indexing/indexer.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/io/log.h"

namespace torc {

Indexer::Indexer(Store& store, const Clock& clock, Node node)
    : node_(std::move(node)),
      context_{store, clock, node_.repair, std::bind_front(&Indexer::stop, this)},
      set_(std::make_shared<const IndexSet>(0, IndexSet::Place(), IndexSet::Indexes())) {
    for (unsigned shard = 0; shard < kShards; ++shard)
        shards_.emplace_back(context_, static_cast<ShardId>(shard));
}

Indexer::~Indexer() {
    context_.store.set_change_watcher(nullptr);
}

std::shared_ptr<const IndexSet> Indexer::current() const {
    const std::lock_guard guard(set_mutex_);
    return set_;
}

// ---- changing the set

void Indexer::set_definitions(const Definitions& definitions) {
    const std::lock_guard guard(set_mutex_);
    replace_set(definitions, true);
}

void Indexer::follow_database() {
    const std::lock_guard guard(set_mutex_);
    if (node_.find_place() != set_->place()) start_over();
}

void Indexer::on_flush(DbId db) {
    const std::lock_guard guard(set_mutex_);
    if (db == set_->place().physical_db()) start_over();
}

void Indexer::start_over() {
    Definitions definitions;
    for (const auto& kept : set_->serving()) definitions.push_back(kept->shared_definition);
    replace_set(definitions, false);
}

void Indexer::replace_set(const Definitions& definitions, bool keeps_indexes) {
    const IndexSet::Place place = node_.find_place();
    keeps_indexes &= place == set_->place();
    IndexSet::Indexes indexes;
    bool is_same = keeps_indexes && definitions.size() == set_->serving().size();
    for (const auto& definition : definitions) {
        std::shared_ptr<KeptIndex> kept = keeps_indexes ? set_->find(definition->name) : nullptr;
        if (kept == nullptr || kept->shared_definition != definition) {
            kept = std::make_shared<KeptIndex>(definition, generation_ + 1, context_.store);
            is_same = false;
        }
        indexes.push_back(std::move(kept));
    }
    if (is_same) return;
    for (const auto& kept : set_->indexes())
        if (set_->is_successor(*kept) && std::ranges::contains(indexes, set_->find(kept->definition().name)))
            indexes.push_back(kept);
    publish(place, std::move(indexes));
}

void Indexer::publish(IndexSet::Place place, IndexSet::Indexes indexes) {
    auto set = std::make_shared<const IndexSet>(generation_ + 1, place, std::move(indexes));
    for (const auto& old : set_->indexes())
        if (set->find(old->definition().name) != old && !std::ranges::contains(set->indexes(), old))
            retired_.emplace_back(old)->is_retired.store(true);
    for (unsigned byte = 0; byte < first_bytes_.size(); ++byte)
        first_bytes_[byte].store(set->may_begin_with(static_cast<char>(byte)));
    has_indexes_.store(!set->indexes().empty());
    const IndexRoom room = room_of(*set);
    is_full_.store(room.is_full());
    // Writers may come before the first step of indexing.
    max_backlog_keys_.store(set->indexes().empty() ? INT64_MAX : room.max_backlog_keys());
    context_.store.set_change_watcher(set->indexes().empty() ? nullptr : this);
    generation_.store(set->generation());
    set_ = std::move(set);
}

/// `next` may be null.
void Indexer::publish_in_place_of(const KeptIndex& old, std::shared_ptr<KeptIndex> next) {
    IndexSet::Indexes indexes = set_->indexes();
    std::erase_if(indexes, [&](const auto& kept) { return kept.get() == &old; });
    if (next != nullptr) indexes.push_back(std::move(next));
    publish(set_->place(), std::move(indexes));
}

// ---- memory

/// Of an index and its successor, the other one goes on alone.
void Indexer::stop(const KeptIndex& index, uint64_t wanted_bytes) {
    const std::lock_guard guard(set_mutex_);
    if (index.is_retired.load()) return;
    if (std::ranges::count(set_->indexes(), index.shared_definition, &KeptIndex::shared_definition) > 1)
        return publish_in_place_of(index, nullptr);
    log_warning(
        "A search index is stopped at {} MB for lack of memory, and its queries fail. INFO search names "
        "it. Raise the memory limit, or drop an index",
        index.figures().bytes >> 20);
    KeptIndex::Stop why = room_of(*set_).stop_of(index, wanted_bytes, node_.count_keys(set_->place().db));
    publish_in_place_of(index, std::make_shared<KeptIndex>(index.shared_definition, std::move(why)));
}

/// The shards hold the earlier set until their next round, which for FT.ALTER ends with the new build.
void Indexer::free_retired() {
    std::unique_lock guard(set_mutex_);
    const IndexSet::Indexes retired = std::exchange(retired_, {});
    guard.unlock();
    for (const auto& kept : retired) kept->release_contents();
}

bool Indexer::keep_in_room() {
    constexpr int64_t kMinBacklogKeys = 1024, kMaxBacklogNs = 1'000'000'000;
    for (;;) {
        free_retired();
        const std::shared_ptr<const IndexSet> set = current();
        const IndexRoom room = room_of(*set);
        if (const auto index = room.index_to_stop(has_eviction_failed_.exchange(false))) {
            stop(*index, 0);
            continue;
        }
        const int64_t keys_in_time = kMaxBacklogNs / std::max<int64_t>(context_.ns_per_key.load(), 1);
        max_backlog_keys_.store(std::min(std::max(keys_in_time, kMinBacklogKeys), room.max_backlog_keys()));
        context_.max_document_bytes.store(room.max_document_bytes());
        spare_bytes_.store(room.spare_bytes());
        if (const std::lock_guard guard(set_mutex_); set == set_) is_full_.store(room.is_full());
        if (room.needs_eviction()) node_.make_room();
        return !room.needs_eviction() || !room.pauses_builds();
    }
}

/// Takes at most one of these steps: builds a stopped index again, begins a successor, or lets one take over.
void Indexer::renew_indexes() {
    constexpr uint64_t kDocumentsPerUnlinked = 64;  // queries scan the unlinked vectors
    const std::lock_guard guard(set_mutex_);
    const std::shared_ptr<const IndexSet> set = set_;
    const IndexRoom room = room_of(*set);
    const auto new_build = [this](const KeptIndex& of) {
        return std::make_shared<KeptIndex>(of.shared_definition, generation_ + 1, context_.store);
    };
    for (const auto& kept : set->indexes()) {
        if (kept->stop && room.may_fit_now(*kept->stop, node_.count_keys(set->place().db))) {
            log_notice("A stopped search index may fit into memory now, and is built again");
            return publish_in_place_of(*kept, new_build(*kept));
        }
        if (set->is_successor(*kept) && kept->is_built()) {
            const std::shared_ptr<KeptIndex> old = set->find(kept->definition().name);
            const SearchIndex::Figures figures = kept->figures();
            if (figures.unlinked_vectors <=
                old->figures().unlinked_vectors + figures.documents / kDocumentsPerUnlinked)
                return publish_in_place_of(*old, nullptr);
        }
        if (set->serving().size() == set->indexes().size() && room.should_shrink(*kept)) {
            kept->contents()->forget_peak();  // a successor that is given up isn't tried again at once
            IndexSet::Indexes indexes = set->indexes();
            indexes.push_back(new_build(*kept));
            return publish(set->place(), std::move(indexes));
        }
    }
}

void Indexer::note_eviction(DbId db, std::string_view key) {
    if (!has_indexes()) return;
    const std::shared_ptr<const IndexSet> set = current();
    if (db != set->place().physical_db() || !set->covers(key)) return;
    uint64_t bytes = 0;
    for (const auto& kept : set->indexes()) {
        const SearchIndex::Figures figures = kept->figures();
        if (figures.documents != 0 && kept->definition().covers(key))
            bytes += figures.used_bytes() / figures.documents;
    }
    bytes_per_evicted_key_.store(bytes);
    ++context_.evicted_keys;
}

// ---- indexing

void Indexer::mark_stale(KeptIndex& index) {
    const std::lock_guard guard(index.stale_mutex);
    const std::shared_ptr<CountedIndex> contents = index.contents();
    if (contents == nullptr) return;
    const int64_t now_ms = context_.clock.wall_ms(), due_ms = contents->next_stale_ms();
    if (due_ms == kNoExpiry || due_ms > now_ms) return;
    contents->take_stale(now_ms, [this](const DocumentName& name) { shards_[name.shard].mark(name.stored); });
}

Result<void> Indexer::catch_up(KeptIndex& index, const ShardSet& shards, HeldShards held,
                               const QueryWatch& watch) {
    // Documents may expire while the index is built.
    if (!index.is_built())
        if (auto built = finish_rounds(index, ShardSet(), held, watch); !built) return built;
    mark_stale(index);
    if (unreadable_keys() != 0)
        for_each_shard(shards, [this](ShardId shard) { shards_[shard].retry_unreadable(); });
    if (auto finished = finish_rounds(index, shards, held, watch); !finished) return finished;
    for (unsigned shard = 0; unreadable_keys() != 0 && shard < kShards; ++shard)
        if (auto readable = shards_[shard].check_readable(index.definition()); !readable && shards[shard])
            return readable;
    return {};
}

/// Builds the index in all shards, and indexes the present marks of `shards`.
Result<void> Indexer::finish_rounds(const KeptIndex& index, const ShardSet& shards, HeldShards held,
                                    const QueryWatch& watch) {
    const bool is_built = index.is_built();
    if (is_built && context_.backlog_keys.load() == 0) return {};
    std::vector<std::pair<ShardIndexer*, uint64_t>> awaited;  // with the rounds that each has to end
    for (unsigned number = 0; number < kShards; ++number) {
        ShardIndexer& shard = shards_[number];
        const bool needs_marks = shards[number] && shard.has_marks();
        if (needs_marks || !is_built) awaited.emplace_back(&shard, needs_marks ? shard.rounds_needed() : 0);
    }
    // Search threads go upwards from where they are, so they seldom meet this one.
    std::ranges::reverse(awaited);
    const std::shared_ptr<const IndexSet> set = current();
    for (const auto& [shard, rounds] : awaited) {
        while (!shard->has_reached(rounds, index)) {
            const bool may_build = keep_in_room();
            if (index.is_retired.load()) return {};
            if (!may_build && !is_built) return fail(ErrorKind::busy, std::string(kIndexIsBehind));
            const Result<void> stepped = shard->step(set, held);
            if (!stepped && shard->built_generation() < index.first_generation) return stepped;
            if (auto goes_on = watch ? watch() : Result<void>(); !goes_on) return goes_on;
        }
    }
    return {};
}

Result<bool> Indexer::step() {
    keep_in_room();
    renew_indexes();
    const std::shared_ptr<const IndexSet> set = current();
    for (const auto& kept : set->indexes()) mark_stale(*kept);
    Result<bool> has_worked = step_shards(set);
    for (const auto& kept : set->indexes()) {
        const std::shared_ptr<CountedIndex> contents = kept->is_built() ? kept->contents() : nullptr;
        if (contents == nullptr || !contents->link_vectors()) continue;
        contents->count_bytes();
        has_worked = true;
    }
    keep_in_room();
    return has_worked;
}

Result<bool> Indexer::step_shards(const std::shared_ptr<const IndexSet>& set) {
    constexpr int kMaxSteps = 32;
    if (context_.backlog_keys.load() == 0 && finished_generation_.load() == set->generation()) return false;
    int steps = 0;
    for (unsigned visited = 0; visited < kShards && steps < kMaxSteps; ++visited) {
        ShardIndexer& shard = shards_[next_shard_.fetch_add(1, std::memory_order_relaxed) % kShards];
        // A shard is finished before the next one begins, so that few names of a new index wait in memory.
        for (const uint64_t rounds = shard.rounds_ended();
             shard.has_work(*set) && shard.rounds_ended() == rounds;) {
            // Marks don't wait for room, because those of evicted keys make it.
            if (!keep_in_room() && !shard.has_marks()) break;
            if (auto stepped = shard.step(set, HeldShards::none); !stepped) return fail(stepped.error());
            ++steps;
        }
    }
    const auto has_set = [&](const ShardIndexer& shard) {
        return shard.built_generation() >= set->generation();
    };
    if (finished_generation_.load() < set->generation() && std::ranges::all_of(shards_, has_set))
        finished_generation_.store(set->generation());
    return steps != 0;
}

void Indexer::build() {
    for (ShardIndexer& shard : shards_) {
        while (shard.has_work(*current())) {
            if (!keep_in_room()) return;
            if (!shard.step(current(), HeldShards::none)) break;
        }
    }
}

}  // namespace torc
