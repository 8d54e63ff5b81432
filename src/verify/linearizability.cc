#include "verify/linearizability.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <unordered_map>

#include "base/hashing/hash.h"
#include "base/random/rng.h"
#include "verify/counterexample.h"

namespace torc::verify {
namespace {

/// Configurations are remembered by their 128-bit hashes, each with the unknown writes that led to it.
class VisitedConfigurations {
  public:
    /// Returns false if the configuration was visited before with a subset of these unknown writes. That
    /// visit had all the choices of this one.
    bool add(Hash128 configuration, uint64_t unknown_writes) {
        const auto [begin, end] = visits_.equal_range(configuration.low);
        const bool is_known = std::any_of(begin, end, [&](const auto& visit) {
            return visit.second.high == configuration.high && (visit.second.writes & ~unknown_writes) == 0;
        });
        if (!is_known) visits_.emplace(configuration.low, Visit{configuration.high, unknown_writes});
        return !is_known;
    }
    size_t size() const { return visits_.size(); }

  private:
    struct Visit {
        uint64_t high = 0, writes = 0;
    };
    std::unordered_multimap<uint64_t, Visit> visits_;
};

class OrderSearch {
  public:
    OrderSearch(const KeyHistory& history, size_t max_configurations)
        : history_(history), operations_(history.operations()), max_configurations_(max_configurations) {
        Rng rng(1);
        steps_.resize(operations_.size());
        for (size_t i = 0; i < operations_.size(); ++i) {
            const Effect effect = operations_[i].result.effect;
            if (effect == Effect::applied) {
                steps_[i].hash = {rng.next(), rng.next()};
                applied_.push_back(i);
            } else if (effect == Effect::unknown && operations_[i].request.kind->writes) {
                steps_[i].unknown_bit = uint64_t{1} << (unknown_.size() % kMaxUnknownWrites);
                unknown_.push_back(i);
            }
        }
    }

    HistoryVerdict run() {
        if (unknown_.size() > kMaxUnknownWrites || applied_.size() + unknown_.size() > kMaxOperations)
            return undecided("the history is too long");
        if (extend({}, 0)) return {.configurations = visited_.size()};
        if (is_exhausted()) return undecided("there are too many possible orders");
        return {Verdict::violation, describe_dead_end(history_, dead_end_), visited_.size()};
    }

  private:
    struct Step {
        Hash128 hash;              // of an applied operation
        uint64_t unknown_bit = 0;  // of an unknown write
        bool is_placed = false;
    };

    HistoryVerdict undecided(std::string_view why) const {
        return {Verdict::undecided,
                fmt::format("{} could not be checked: {} ({} operations, {} writes with an unknown outcome)",
                            history_.name(), why, applied_.size(), unknown_.size()),
                visited_.size()};
    }

    bool is_exhausted() const { return visited_.size() >= max_configurations_; }

    bool is_pipelined_with(size_t a, size_t b) const {
        return b < operations_.size() && operations_[a].source.client == operations_[b].source.client &&
               operations_[a].source.batch == operations_[b].source.batch;
    }

    /// The requests of a pipeline are invoked together, so they are neighbours in the history.
    bool keeps_pipeline_order(size_t index) const {
        for (size_t i = index - 1; is_pipelined_with(index, i); --i)
            if (operations_[i].result.effect == Effect::applied && !steps_[i].is_placed) return false;
        for (size_t i = index + 1; is_pipelined_with(index, i); ++i)
            if (steps_[i].is_placed) return false;
        return true;
    }

    /// Returns the operations that were invoked before any remaining one completed; the applied ones first.
    std::vector<size_t> candidates(size_t first) const {
        std::vector<size_t> found;
        uint32_t deadline = UINT32_MAX;
        for (size_t n = first; n < applied_.size() && operations_[applied_[n]].invoked < deadline; ++n) {
            if (steps_[applied_[n]].is_placed) continue;
            deadline = std::min(deadline, operations_[applied_[n]].completed);
            if (keeps_pipeline_order(applied_[n])) found.push_back(applied_[n]);
        }
        std::ranges::sort(found, {}, [this](size_t i) { return operations_[i].completed; });
        for (const size_t i : unknown_)
            if (!steps_[i].is_placed && operations_[i].invoked < deadline && keeps_pipeline_order(i))
                found.push_back(i);
        return found;
    }

    bool visit(const Numbers& state) {
        const Hash128 hash =
            hash128({reinterpret_cast<const char*>(state.data()), state.size() * sizeof(int64_t)}, 0);
        return visited_.add({hash.low ^ placed_hash_.low, hash.high ^ placed_hash_.high}, placed_unknown_);
    }

    /// Tries to complete the order from this state. The operations before applied_[first] are all placed.
    bool extend(const Numbers& state, size_t first) {
        while (first < applied_.size() && steps_[applied_[first]].is_placed) ++first;
        if (first == applied_.size()) return true;
        if (is_exhausted() || !visit(state)) return false;
        const size_t depth = order_.size() - static_cast<size_t>(std::popcount(placed_unknown_)) + 1;
        const bool is_deepest = depth > deepest_;
        deepest_ = std::max(deepest_, depth);
        const std::vector<size_t> next = candidates(first);
        for (const size_t index : next)
            if (place(index, state, first)) return true;
        Numbers expired = state;
        if (history_.model().expire != nullptr && history_.model().expire(expired) && extend(expired, first))
            return true;
        if (is_deepest && depth == deepest_) dead_end_ = {order_, state, next};
        return false;
    }

    bool place(size_t index, Numbers state, size_t first) {
        const RecordedOperation& operation = operations_[index];
        const Numbers reply = operation.request.kind->apply(operation.request, state);
        if (operation.result.effect == Effect::applied && reply != operation.result.reply) return false;
        toggle(steps_[index]);
        order_.push_back(index);
        const bool is_complete = extend(state, first);
        order_.pop_back();
        toggle(steps_[index]);
        return is_complete;
    }

    void toggle(Step& step) {
        step.is_placed = !step.is_placed;
        placed_hash_.low ^= step.hash.low;
        placed_hash_.high ^= step.hash.high;
        placed_unknown_ ^= step.unknown_bit;
    }

    const KeyHistory& history_;
    const std::vector<RecordedOperation>& operations_;
    const size_t max_configurations_;
    std::vector<size_t> applied_, unknown_;  // indexes of operations
    std::vector<Step> steps_;                // for each operation
    std::vector<size_t> order_;
    Hash128 placed_hash_;
    uint64_t placed_unknown_ = 0;
    VisitedConfigurations visited_;
    size_t deepest_ = 0;
    DeadEnd dead_end_;
};

}  // namespace

HistoryVerdict check_linearizable(const KeyHistory& history, size_t max_configurations) {
    return OrderSearch(history, max_configurations).run();
}

}  // namespace torc::verify
