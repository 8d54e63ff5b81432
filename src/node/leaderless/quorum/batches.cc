#include "node/leaderless/quorum/batches.h"

#include <algorithm>
#include <utility>

#include "node/leaderless/quorum/read_group.h"
#include "node/leaderless/quorum/write_group.h"

namespace torc {

bool Batches::changes_a_read_slot(std::string_view changes) const {
    (void)next_change(changes);  // the caller has checked the first
    while (const auto change = next_change(changes))
        if (read_slots_.test(key_slot(change->key))) return true;
    return false;
}

template <class Group>
Group& Batches::open(std::vector<Group*>& groups, std::unique_ptr<Group> group) {
    constexpr size_t kMaxOpenBatches = 8;  // a large cluster has many sets of replicas
    if (groups.size() == kMaxOpenBatches) send();
    groups.push_back(&peers_.ops.add(std::move(group), peers_.clock.request_timeout_ms()));
    return *groups.back();
}

WriteGroup* Batches::for_write(const ShardPlan& plan, const WriteOp::Terms& terms, size_t bytes) {
    if (!WriteGroup::suits(plan, bytes)) return nullptr;
    for (WriteGroup* const group : writes_)
        if (group->takes(plan, terms, bytes)) return group;
    return &open(writes_,
                 std::make_unique<WriteGroup>(peers_, reconciler_, plan, terms, expected_size_, slow_));
}

ReadGroup* Batches::for_read(const KeyRef& key, Args args, Consistency level) {
    const auto& plan = peers_.plans.shared_plan(key.shard(), peers_.cluster.placement.copies(key.bytes));
    if (!ReadGroup::suits(*plan, args)) return nullptr;
    const auto fitting =
        std::ranges::find_if(reads_, [&](const ReadGroup* group) { return group->takes(*plan, level); });
    ReadGroup* group = fitting == reads_.end() ? nullptr : *fitting;
    if (group == nullptr) {
        auto made = std::make_unique<ReadGroup>(peers_, plan, level);
        if (!made->can_ask()) return nullptr;
        group = &open(reads_, std::move(made));
    }
    read_slots_.set(key.slot);  // after open(), which may send the other batches and reset the slots
    return group;
}

void Batches::send() {
    if (writes_.empty() && reads_.empty()) return;
    const auto reads = std::exchange(reads_, {});
    for (WriteGroup* const group : std::exchange(writes_, {})) {
        expected_size_.follow(group->size());
        if (group->send()) peers_.ops.remove(group->number);
    }
    for (ReadGroup* const group : reads)
        if (group->send()) peers_.ops.remove(group->number);
    read_slots_.reset();
}

void Batches::clear() {
    writes_.clear();
    reads_.clear();
}

}  // namespace torc
