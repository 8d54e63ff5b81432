// The reaps of the model, and what happens in a random history of it.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/repl/cell_fixture.h"
#include "tests/repl/reaping_model.h"

namespace torc {

void ReapingModel::begin_reap(size_t by, size_t key) {
    const Copy& copy = machines_[by].now().copies[key];
    if (copy.cell.empty() || view_of(copy.cell).exists()) return;
    Reap reap{.by = by, .key = key, .tombstone = copy, .last_actor = last_actor_};
    reap.from = std::max(machines_[by].now().reached, round_zero_);
    reap.done.resize(machines_.size());
    reaps_.push_back(std::move(reap));
}

bool ReapingModel::has_old_operations(size_t machine, uint64_t before) const {
    return std::ranges::any_of(operations_, [&](const Operation& operation) {
        return operation.machine == machine && !operation.ended && operation.begun < before;
    });
}

bool ReapingModel::has_tombstone(const Reap& reap, size_t machine) const {
    const Machine& asked = machines_[machine];
    const std::string& cell = asked.now().copies[reap.key].cell;
    if (!cell.empty()) return view_of(cell).digest() == view_of(reap.tombstone.cell).digest();
    return !owns(machine);
}

uint64_t ReapingModel::reached_by_all() const {
    uint64_t least = UINT64_MAX;
    for (const Machine& machine : machines_)
        if (!machine.is_left_out) least = std::min(least, machine.now().reached);
    return std::max(least, round_zero_);
}

/// Begins a round or ends one. False: it has to wait.
bool ReapingModel::go_round(size_t at) {
    Machine& machine = machines_[at];
    if (machine.under_way == 0) {
        const uint64_t next = reached_by_all() + 1;
        if (!machine.serves || next <= machine.now().reached) return false;
        if (next > round_zero_ + 2) machine.fence = std::max(machine.fence, next - 2);
        machine.under_way = next;
        machine.begun = ++events_;
        return true;
    }
    if (rules_.drains && has_old_operations(at, machine.begun)) return false;
    if (rules_.syncs) sync(at);
    const bool holds = !owns(at) && std::ranges::any_of(machine.now().copies,
                                                        [](const Copy& copy) { return !copy.cell.empty(); });
    if (std::exchange(machine.held_foreign, holds) || holds) held_in_ = std::max(held_in_, machine.under_way);
    for (Directory& state : machine.log) {
        state.reached = machine.under_way;
        state.fence = machine.fence;
    }
    machine.under_way = 0;
    return true;
}

void ReapingModel::drop(Reap& reap, size_t at) {
    Directory next = machines_[at].now();
    Copy& copy = next.copies[reap.key];
    if (copy.cell.empty() || !has_tombstone(reap, at)) return;
    gone_ |= reap.tombstone.known;
    ++reaped_;
    copy = {};
    append(at, std::move(next));
}

void ReapingModel::advance(Reap& reap, size_t at) {
    const Machine& machine = machines_[at];
    for (size_t i = 0; i < machines_.size(); ++i)
        if (machines_[i].is_left_out) reap.done[i] = true;
    if (reap.phase == Phase::over || reap.done[at] || (!machine.serves && reap.phase != Phase::drop)) return;
    switch (reap.phase) {
        case Phase::confirm:
            reap.done[at] = true;
            if (!has_tombstone(reap, at)) reap.phase = Phase::over;
            break;
        case Phase::wait:
            if ((rules_.minds_starts && reap.last_actor != last_actor_) ||
                (rules_.minds_foreign && held_in_ >= reap.from))
                reap.phase = Phase::over;
            else if (reached_by_all() >= reap.until)
                next_phase(reap);
            break;
        default:
            if (machine.serves) drop(reap, at);
            reap.done[at] = true;
    }
    if (reap.phase != Phase::over && std::ranges::all_of(reap.done, std::identity())) next_phase(reap);
}

void ReapingModel::next_phase(Reap& reap) {
    const Machine& by = machines_[reap.by];
    if (reap.phase == Phase::confirm)
        reap.until = std::max({by.now().reached, by.started_at + 3, round_zero_}) + 4;
    reap.phase = static_cast<Phase>(static_cast<int>(reap.phase) + 1);
    reap.done.assign(machines_.size(), false);
}

bool ReapingModel::reap(size_t by, size_t key) {
    std::erase_if(reaps_, [](const Reap& reap) { return reap.phase == Phase::over; });
    if (std::ranges::find(reaps_, key, &Reap::key) == reaps_.end()) begin_reap(by, key);
    const auto at = std::ranges::find(reaps_, key, &Reap::key);
    if (at == reaps_.end()) return false;
    const size_t before = reaped_;
    for (bool moves = true; moves && at->phase != Phase::over;) {
        const auto state = std::pair(at->phase, at->done);
        for (size_t machine = 0; machine < machines_.size(); ++machine) advance(*at, machine);
        moves = state != std::pair(at->phase, at->done);
        for (size_t machine = 0; machine < machines_.size() && at->phase == Phase::wait; ++machine)
            moves |= go_round(machine);
    }
    return reaped_ > before;
}

// ---- random histories

std::string ReapingModel::shows(size_t machine, size_t key) const {
    return shown(machines_[machine].now().copies[key].cell);
}

ReapingModel::Set ReapingModel::shown_writes(const Copy& copy) const {
    Set writes;
    if (copy.cell.empty()) return writes;
    for (const std::string& value : view_of(copy.cell).values()) writes.set(std::stoul(value));
    return writes;
}

/// On the disks of two that serve.
void ReapingModel::note_acknowledged() {
    Set once;
    for (const Machine& machine : machines_) {
        if (!machine.serves) continue;
        Set here;
        for (const Copy& copy : machine.log.front().copies) here |= copy.known;
        acknowledged_ |= once & here;
        once |= here;
    }
}

std::string ReapingModel::check() const {
    for (size_t at = 0; at < machines_.size(); ++at)
        for (const Copy& copy : machines_[at].now().copies)
            if (machines_[at].serves && (shown_writes(copy) & gone_).any())
                return fmt::format("machine {} brings back what was deleted and reaped", at);
    return "";
}

std::string ReapingModel::step() {
    const size_t at = rng_.below(machines_.size()), key = rng_.below(kKeys), thread = rng_.below(kThreads);
    Machine& machine = machines_[at];
    const bool reaps = std::ranges::find(reaps_, key, &Reap::key) != reaps_.end();
    // A reap needs some rest, or none would ever end.
    switch (rng_.below(!reaps || rng_.one_in(8) ? 40 : 400)) {
        case 0:
            if (machine.serves && owns(at)) set(at, key);
            break;
        case 1:
        case 2:
            if (machine.serves && owns(at)) del(at, key);
            break;
        case 3:
        case 4:
            if (machine.serves) begin(at, thread, key);
            break;
        case 5:
            if (rng_.one_in(4)) stop(at);
            break;
        case 6:
            if (rng_.one_in(2)) lose_power(at);
            break;
        case 7:
        case 22:
            if (links_.empty()) break;
            if (Link& link = links_[rng_.below(links_.size())]; !link.replaced)
                break_link(link, rng_.below(link.messages.size() + 1));
            break;
        case 8:
            if (machine.serves) sync(at);
            break;
        case 9:
            if (machine.serves) (void)drop_foreign(at, key);
            break;
        case 10:
            if (machine.copied.size() < 3) copy_directory(at);
            break;
        case 11:  // one at a time, and from quiet, as the design promises to survive it
            if (!all_serve() || machine.copied.empty() || !rng_.one_in(3)) break;
            exchange();
            restore_directory(at);
            break;
        case 12:
            strangers_offer();
            break;
        case 13:
        case 14:
        case 15:
            if (!start(at) && std::ranges::count_if(machines_, &Machine::serves) + 1 ==
                                  static_cast<ptrdiff_t>(machines_.size()))
                replace(at);
            break;
        case 16:
        case 19:
        case 20:
        case 21:
            if (!owns(at) || !machine.serves || reaps) break;
            if (rng_.one_in(2)) join_all();
            begin_reap(at, key);
            break;
        case 17:
            if (!all_serve() || !rng_.one_in(8)) break;
            exchange();
            replace(at);
            break;
        case 18:
            join_all();
            break;
        case 23:
            write_off(at);
            break;
        default:
            // What is under way goes on.
            for (Reap& reap : reaps_) advance(reap, at);
            // Rounds come in bursts, or none would ever overtake a copy.
            for (size_t n = rng_.one_in(4) ? rng_.below(64) : 0; n > 0 && all_serve(); --n)
                (void)go_round(rng_.below(machines_.size()));
            if (!operations_.empty()) {
                const size_t which = rng_.below(operations_.size());
                const Operation& operation = operations_[which];
                if (operation.merges && !rng_.one_in(4))
                    run_merge(which);
                else if (!operation.merges && rng_.one_in(4))
                    end(which);
                else if (!operation.merges && operation.machine != at)
                    send(which, at);
            }
            if (links_.empty()) break;
            // The last thread's links are slow.
            if (const size_t which = rng_.below(links_.size());
                links_[which].thread + 1 < kThreads || rng_.one_in(5))
                deliver(which);
    }
    std::erase_if(reaps_, [&](const Reap& reap) { return reap.phase == Phase::over; });
    std::erase_if(operations_, [](const Operation& operation) { return operation.ended; });
    std::erase_if(links_, [](const Link& link) { return link.messages.empty(); });
    note_acknowledged();
    return check();
}

std::string ReapingModel::heal() {
    reaps_.clear();
    for (size_t at = 0; at < machines_.size(); ++at) (void)start(at);
    for (size_t at = 0; at < machines_.size(); ++at)
        if (!machines_[at].serves) replace(at);
    for (Operation& operation : operations_) operation.ended |= !operation.merges;
    deliver_all();
    strangers_offer();
    exchange();
    exchange();
    if (std::string wrong = check(); !wrong.empty()) return wrong;
    Set shown, aside, covered, surely_covered;
    for (size_t key = 0; key < kKeys; ++key) {
        const Copy& first = machines_[0].now().copies[key];
        for (size_t owner = 1; owner < owners_; ++owner)
            if (merged(first.cell, machines_[owner].now().copies[key].cell) != first.cell)
                return "owners differ";
        shown |= shown_writes(first);
        for (const Directory& stranger : strangers_) aside |= shown_writes(stranger.copies[key]);
    }
    for (size_t id = 0; id < covers_.size(); ++id) {
        covered |= covers_[id];
        if (acknowledged_[id]) surely_covered |= covers_[id];
    }
    if ((shown & surely_covered).any()) return "something deleted is back";
    if ((acknowledged_ & ~deletes_ & ~covered & ~shown & ~aside).any())
        return "an acknowledged value is lost";
    return "";
}

}  // namespace torc
