#include <algorithm>

#include "repl/versions/cell_codec.h"
#include "tests/repl/cell_fixture.h"
#include "tests/repl/reaping_model.h"

namespace torc {

ReapingModel::ReapingModel(const ReapingRules& rules, size_t machines, size_t owners, uint64_t seed)
    : rules_(rules), owners_(owners), rng_(seed), machines_(machines) {
    for (Machine& machine : machines_) {
        machine.actor = ++last_actor_;
        machine.log.push_back({.reached = round_zero_});
        machine.serves = true;
    }
}

bool ReapingModel::all_serve() const {
    return std::ranges::all_of(machines_, &Machine::serves);
}

// ---- one machine's log

void ReapingModel::append(size_t machine, Directory next) {
    machines_[machine].log.push_back(std::move(next));
}

void ReapingModel::sync(size_t machine) {
    auto& log = machines_[machine].log;
    log.erase(log.begin(), log.end() - 1);
}

void ReapingModel::write(size_t machine, size_t key, bool deletes) {
    const size_t id = covers_.size();
    if (id == kMaxWrites) return;
    Directory next = machines_[machine].now();
    Copy& copy = next.copies[key];
    const WriteStamp stamp{machines_[machine].actor, ++clock_};
    std::string out;
    if (deletes)
        write_delete(out, copy.cell, stamp);
    else
        write_value(out, copy.cell, stamp, std::to_string(id), kNoExpiry);
    covers_.push_back(copy.known);
    deletes_[id] = deletes;
    copy.cell = out;
    copy.known.set(id);
    append(machine, std::move(next));
}

void ReapingModel::set(size_t machine, size_t key) {
    write(machine, key, false);
}
void ReapingModel::del(size_t machine, size_t key) {
    write(machine, key, true);
}

void ReapingModel::join(size_t machine, size_t key, const Copy& copy) {
    if (copy.cell.empty()) return;
    Directory next = machines_[machine].now();
    Copy& mine = next.copies[key];
    const std::string joined = merged(mine.cell, copy.cell);
    if (joined == mine.cell) return;
    mine = {joined, mine.known | copy.known};
    append(machine, std::move(next));
}

void ReapingModel::join_all() {
    for (size_t to = 0; to < owners_; ++to)
        for (size_t from = 0; from < machines_.size(); ++from)
            for (size_t key = 0; key < kKeys; ++key)
                if (from != to && machines_[from].serves && machines_[to].serves)
                    join(to, key, machines_[from].now().copies[key]);
}

void ReapingModel::exchange() {
    join_all();
    for (size_t at = 0; at < machines_.size(); ++at) sync(at);
}

/// What a stand-in holds goes when all owners have it.
bool ReapingModel::drop_foreign(size_t machine, size_t key) {
    const Copy& copy = machines_[machine].now().copies[key];
    if (owns(machine) || copy.cell.empty()) return false;
    for (size_t owner = 0; owner < owners_; ++owner) {
        const std::string& theirs = machines_[owner].now().copies[key].cell;
        if (!machines_[owner].serves || theirs.empty() || merged(theirs, copy.cell) != theirs) return false;
    }
    Directory next = machines_[machine].now();
    next.copies[key] = {};
    machines_[machine].held_foreign = true;
    append(machine, std::move(next));
    return true;
}

// ---- operations and links

size_t ReapingModel::begin(size_t machine, size_t thread, size_t key) {
    operations_.push_back({machine, thread, key, machines_[machine].now().copies[key], ++events_});
    return operations_.size() - 1;
}

void ReapingModel::end(size_t operation) {
    operations_[operation].ended = true;
}

void ReapingModel::run_merge(size_t operation) {
    const Operation merge = operations_[operation];
    end(operation);
    join(merge.machine, merge.key, merge.copy);
}

ReapingModel::Link& ReapingModel::link(size_t from, size_t thread, size_t to) {
    for (Link& link : links_)
        if (link.from == from && link.thread == thread && link.to == to && !link.replaced) return link;
    return links_.emplace_back(Link{from, thread, to});
}

void ReapingModel::send(size_t operation, size_t to) {
    const Operation& sent = operations_[operation];
    if (machines_[to].serves)
        link(sent.machine, sent.thread, to)
            .messages.push_back({sent.key, sent.copy, machines_[sent.machine].now().reached});
}

void ReapingModel::deliver(size_t at) {
    const Link from = links_[at];
    links_[at].messages.pop_front();
    const Message& message = from.messages.front();
    if (rules_.fences_links && message.round < machines_[from.to].fence) return;
    operations_.push_back({from.to, from.thread, message.key, message.copy, ++events_, /* merges */ true});
}

void ReapingModel::receive(size_t from, size_t thread, size_t to) {
    const auto at = std::ranges::find_if(links_, [&](const Link& link) {
        return link.from == from && link.thread == thread && link.to == to && !link.replaced &&
               !link.messages.empty();
    });
    if (at != links_.end()) deliver(static_cast<size_t>(at - links_.begin()));
}

void ReapingModel::deliver_all() {
    const auto full = [](const Link& link) { return !link.messages.empty(); };
    for (auto at = std::ranges::find_if(links_, full); at != links_.end();
         at = std::ranges::find_if(links_, full))
        deliver(static_cast<size_t>(at - links_.begin()));
    for (size_t i = 0; i < operations_.size(); ++i)
        if (operations_[i].merges && !operations_[i].ended) run_merge(i);
}

/// The receiver has got some of it, and may not have looked at that yet.
void ReapingModel::break_link(Link& link, size_t received) {
    link.replaced = true;
    link.messages.resize(received);
}

void ReapingModel::break_link(size_t from, size_t thread, size_t to) {
    Link& broken = link(from, thread, to);
    break_link(broken, broken.messages.size());
}

// ---- machines that stop and start

void ReapingModel::stop(size_t machine) {
    machines_[machine].serves = false;
    machines_[machine].under_way = 0;
    machines_[machine].held_foreign = false;
    machines_[machine].fence = machines_[machine].now().fence;
    std::erase_if(links_, [&](const Link& link) { return link.to == machine; });
    for (Link& link : links_)
        if (link.from == machine && !link.replaced) break_link(link, rng_.below(link.messages.size() + 1));
    for (Operation& operation : operations_)
        if (operation.machine == machine) operation.ended = true;
}

void ReapingModel::lose_power(size_t machine) {
    stop(machine);
    auto& log = machines_[machine].log;
    log.resize(1);
}

void ReapingModel::copy_directory(size_t machine) {
    machines_[machine].copied.push_back(machines_[machine].now());
}

void ReapingModel::restore_directory(size_t machine) {
    stop(machine);
    machines_[machine].log = {machines_[machine].copied.back()};
    machines_[machine].fence = machines_[machine].now().fence;
}

bool ReapingModel::is_older_copy(size_t machine) const {
    const uint64_t reached = machines_[machine].now().reached;
    return std::ranges::any_of(machines_, [&](const Machine& other) { return reached < other.fence; });
}

bool ReapingModel::start(size_t at) {
    Machine& machine = machines_[at];
    if (machine.serves) return true;
    if (rules_.fences_directories && is_older_copy(at)) return false;
    machine.actor = ++last_actor_;
    machine.started_at = machine.now().reached;
    machine.serves = true;
    return true;
}

void ReapingModel::replace(size_t at) {
    stop(at);
    Machine& machine = machines_[at];
    strangers_.push_back(machine.now());
    machine = {.actor = ++last_actor_};
    for (const Machine& other : machines_) machine.fence = std::max(machine.fence, other.fence);
    for (Machine& other : machines_) other.under_way = 0;
    round_zero_ += kRoundsPerRing;
    machine.log.push_back({.reached = round_zero_, .fence = machine.fence});
    machine.serves = true;
    if (!owns(at)) return;
    for (size_t i = 0; i < machines_.size(); ++i)
        for (size_t key = 0; key < kKeys; ++key)
            if (i != at && machines_[i].serves) join(at, key, machines_[i].now().copies[key]);
    sync(at);
}

void ReapingModel::play_side(std::initializer_list<size_t> side) {
    reaps_.clear();
    for (size_t at = 0; at < machines_.size(); ++at) {
        machines_[at].serves = std::ranges::count(side, at) != 0;
        machines_[at].is_left_out = false;
    }
}

void ReapingModel::write_off(size_t at) {
    if (machines_[at].serves) return;
    const auto here = static_cast<size_t>(std::ranges::count_if(machines_, &Machine::serves));
    if (!rules_.writes_off_by_ring)
        machines_[at].is_left_out = true;
    else if (2 * here > machines_.size() && (!rules_.writes_off_one || here + 1 == machines_.size()))
        replace(at);
}

bool ReapingModel::has_unknown(size_t owner, size_t key, const Copy& copy) const {
    const Directory& mine = machines_[owner].now();
    const std::string& cell = mine.copies[key].cell;
    const Context known = cell.empty() ? Context() : view_of(cell).context();
    return std::ranges::any_of(decode_valid_cell(copy.cell).siblings,
                               [&](const Sibling& value) { return !known.covers(value.dot); });
}

void ReapingModel::strangers_offer() {
    for (const Directory& stranger : strangers_)
        for (size_t key = 0; key < kKeys; ++key)
            for (size_t owner = 0; owner < owners_; ++owner) {
                const Copy& copy = stranger.copies[key];
                if (copy.cell.empty() || !machines_[owner].serves) continue;
                if (rules_.fences_strangers && stranger.reached < machines_[owner].fence &&
                    has_unknown(owner, key, copy))
                    ++kept_aside_;
                else
                    join(owner, key, copy);
            }
}

}  // namespace torc
