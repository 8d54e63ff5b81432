// A model of reserved dots. A grantor reserves one for each transaction. It or another replica applies the
// change, or both do, while both write and merge at random. In the end each write counts once.
#include "keyspace/cluster_state/open_reservations.h"

#include <gtest/gtest.h>

#include "base/random/rng.h"
#include "repl/cell/cell.h"
#include "repl/cell/reserved_dot.h"
#include "tests/model_runs.h"
#include "types/list/list_value.h"

namespace torc {
namespace {

constexpr ActorId kGrantor = 1, kOther = 2;
constexpr uint64_t kModelKey = 7;

/// The key is a counter or a list, and each write adds one to it.
class ReservationModel {
  public:
    explicit ReservationModel(uint64_t seed) : rng_(seed), is_list_(seed % 2 == 0) {}

    /// Returns what has gone wrong, or "".
    std::string play() {
        for (uint64_t number = 1; number <= 6; ++number) transact({1, number});
        merge_into(kGrantor);
        merge_into(kOther);
        if (writes_ == 0) return "";
        if (view(kGrantor).digest() != view(kOther).digest()) return "the copies differ";
        const uint64_t count = count_of(kGrantor);
        if (count < writes_) return "a write is lost";
        return count > writes_ + raced_twice_ || count != count_of(kOther) ? "a change counts twice" : "";
    }
    /// Plays transactions without a failure, and returns the length of the context.
    size_t entries_in_health() {
        for (uint64_t number = 1; number <= 20; ++number) {
            const ReservedDot dot = reserve({1, number});
            if (rng_.one_in(2)) apply(kGrantor, dot);
            open_.close({1, number}, ++clock_);
            add_one(kGrantor, own_stamp(kGrantor));
        }
        return view(kGrantor).context().entries.size();
    }

  private:
    void transact(const AttemptId& attempt) {
        disturb();
        const ReservedDot dot = reserve(attempt);
        if (!rng_.one_in(4)) merge_into(kOther);
        if (rng_.one_in(5)) return open_.close(attempt, ++clock_);  // the executor aborts
        ++writes_;
        std::vector<ActorId> appliers = {rng_.one_in(2) ? kGrantor : kOther};
        if (rng_.one_in(2)) appliers.push_back(kGrantor + kOther - appliers.front());
        const uint64_t writes_before = writes_;
        bool has_raced = cells_[kGrantor].empty() != cells_[kOther].empty() ||
                         (!cells_[kOther].empty() && view(kGrantor).digest() != view(kOther).digest());
        for (const ActorId applier : appliers) {
            disturb();
            has_raced |= writes_ != writes_before;
            apply(applier, dot);
            if (applier == kGrantor) open_.close(attempt, ++clock_);
        }
        raced_twice_ += has_raced && appliers.size() == 2 ? 1 : 0;
    }

    void disturb() {
        while (rng_.one_in(2)) {
            const ActorId actor = rng_.one_in(2) ? kGrantor : kOther;
            if (!rng_.one_in(3)) {
                merge_into(actor);
                continue;
            }
            add_one(actor, own_stamp(actor));
            ++writes_;
        }
    }

    ReservedDot reserve(const AttemptId& attempt) {
        WriteStamp next = own_stamp(kGrantor);
        next.intent.kind = Intent::increment;
        open_.open(kModelKey, attempt, next.stamp);
        return *ReservedDot::decode(ReservedDot::reserve(cells_[kGrantor], next).encode());
    }

    void apply(ActorId applier, const ReservedDot& dot) {
        const ReservedDot::Fit fit = dot.fit(cells_[applier]);
        if (fit == ReservedDot::Fit::unused)
            add_one(applier, next_given_stamp(dot.given_to(applier), cells_[applier]));
        if (fit == ReservedDot::Fit::overtaken) add_one(applier, own_stamp(applier));
    }

    WriteStamp own_stamp(ActorId actor) {
        clock_ += 10;
        return {.actor = actor,
                .stamp = clock_,
                .may_name_places = true,
                .least_continued = actor == kGrantor ? open_.admit_write(kModelKey, clock_) : 0};
    }

    void add_one(ActorId node, const WriteStamp& stamp) {
        std::string& cell = cells_[node];
        std::string next;
        if (is_list_) {
            std::string scratch;
            ListValue list(cell.empty() ? "" : view(node).value(scratch));
            list.push_back(std::to_string(stamp.stamp));
            write_record(next, cell, stamp, ValueType::list, list.bytes(), kNoExpiry);
        } else {
            EXPECT_TRUE(write_add(next, cell, stamp, 1));
        }
        cell = next;
    }

    void merge_into(ActorId node) {
        std::string sent, merged;
        append_replicated(sent, cells_[kGrantor + kOther - node]);
        if (!sent.empty() && merge_cells(merged, cells_[node], sent, SIZE_MAX) != Merged::unchanged)
            cells_[node] = merged;
    }

    CellView view(ActorId node) const { return CellView::of_valid(cells_[node]); }
    uint64_t count_of(ActorId node) const {
        std::string scratch;
        const std::string value(view(node).value(scratch));
        return is_list_ ? ListValue(value).size() : std::stoull(value);
    }

    Rng rng_;
    const bool is_list_;
    OpenReservations open_;
    std::array<std::string, 3> cells_;  // by actor
    Stamp clock_ = 1 << 20;
    uint64_t writes_ = 0;
    uint64_t raced_twice_ = 0;  // changes that both nodes have applied, beside a racing write
};

TEST(ReservedDotModel, NoWriteIsLostAndOnlyARaceDoublesAChange) {
    for (uint64_t seed = 1; seed <= model_runs(5000); ++seed)
        ASSERT_EQ(ReservationModel(seed).play(), "") << seed;
}

TEST(ReservedDotModel, AContextGrowsOnlyInFailures) {
    EXPECT_EQ(ReservationModel(1).entries_in_health(), 1U);
    EXPECT_EQ(ReservationModel(2).entries_in_health(), 1U);
}

TEST(OpenReservations, OneThatAFailureHasLeftEndsTheShardsEntriesInTime) {
    OpenReservations open;
    const Stamp late = static_cast<Stamp>(OpenReservations::kMaxAgeMs + 1) << 16;
    open.open(1, {1, 1}, 5);
    open.close({1, 2}, 6);
    EXPECT_EQ(open.admit_write(2, 7), 0U);
    open.close({1, 2}, late);
    EXPECT_FALSE(open.has(1, {1, 1}));
    EXPECT_EQ(open.admit_write(2, late + 1), late);
}

}  // namespace
}  // namespace torc
