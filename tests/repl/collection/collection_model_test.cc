// Random histories of a hash and of a list on several replicas: messages lost, late and repeated, restarts,
// copies dropped and old ones come back. An oracle that knows nothing of dots has for each replica the set of
// operations it has heard of; what the replica shows must follow from it at every step. A failure prints the
// seed that replays it.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <bitset>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "repl/collection/collection.h"
#include "tests/model_runs.h"
#include "tests/repl/cell_fixture.h"
#include "types/elements.h"

namespace torc {
namespace {

constexpr size_t kMostOperations = 64;
constexpr int kSteps = 90;
using Known = std::bitset<kMostOperations>;

struct Operation {
    std::string element;  // of a list its value, which no other has; empty: a DEL
    std::string value;    // empty: a removal
    Known covers;         // of these it takes the place
    int amount = 0;       // added to a number; then there's no value
};

struct Copy {
    std::string cell;
    Known known;
};

struct Replica {
    ActorId actor = 0;
    Copy copy;
    std::vector<Copy> older;
};

/// Simpler rules than Torc's, which the oracle has to find fault with.
enum class Loosened : uint8_t {
    nothing,
    later_deletion_wins,
    later_copy_wins,
    increments_store,
    actor_outlives_restore
};

class CollectionModel {
  public:
    /// `counts`: some of a hash's fields are numbers, which are only incremented, and the key isn't deleted.
    CollectionModel(uint64_t seed, ValueType type, bool counts, Loosened loosened)
        : rng_(seed), type_(type), counts_(counts), loosened_(loosened), replicas_(2 + rng_.below(3)) {
        for (Replica& replica : replicas_) replica.actor = ++last_actor_;
    }

    /// Empty when all is as it must be.
    std::string step() {
        const size_t at = rng_.below(replicas_.size());
        Replica& replica = replicas_[at];
        switch (rng_.below(12)) {
            case 0:
            case 1:
                messages_.emplace_back(rng_.below(replicas_.size()), replica.copy);
                break;
            case 2:
            case 3:
            case 4:
                deliver();
                break;
            case 5:  // moved away or evicted
                hand_over(at);
                replica.copy = {};
                break;
            case 6:
                replica.actor = ++last_actor_;
                break;
            case 7:  // an old directory restored
                if (replica.older.empty()) break;
                hand_over(at);
                replica.copy = replica.older[rng_.below(replica.older.size())];
                if (loosened_ != Loosened::actor_outlives_restore) replica.actor = ++last_actor_;
                break;
            default:
                write(replica);
        }
        for (const Replica& each : replicas_)
            if (std::string wrong = check(each.copy); !wrong.empty()) return wrong;
        return "";
    }

    std::string heal() {
        for (size_t i = 0; i < 2 * replicas_.size(); ++i)
            join(replicas_[(i + 1) % replicas_.size()], replicas_[i % replicas_.size()].copy);
        const Copy& first = replicas_[0].copy;
        if (first.known.count() != operations_.size()) return "the model itself has lost an operation";
        for (const Replica& replica : replicas_) {
            if (shown(replica.copy) != shown(first)) return "replicas show different things";
            if (!first.cell.empty() && view_of(first.cell).digest() != view_of(replica.copy.cell).digest())
                return "replicas differ";
        }
        return "";
    }

  private:
    using Shown = std::vector<std::pair<std::string, std::string>>;

    /// In order; of a hash by names.
    Shown shown(const Copy& copy) const {
        Shown all;
        if (copy.cell.empty()) return all;
        const CellView view = view_of(copy.cell);
        if (!view.exists()) return all;
        const Elements elements(type_, *view.plain_value());
        for (const Element& element : elements.all())
            type_ == ValueType::list ? all.emplace_back(element.value, "there")
                                     : all.emplace_back(element.name, element.value);
        if (type_ != ValueType::list) std::ranges::sort(all);
        return all;
    }

    void write(Replica& replica) {
        if (operations_.size() == kMostOperations) return;
        Shown now = shown(replica.copy);
        const size_t id = operations_.size();
        Operation operation;
        WriteIntent intent;
        const auto covers_element = [&](const std::string& name) {
            for (size_t i = 0; i < id; ++i)
                if (replica.copy.known[i] && (operations_[i].element == name)) operation.covers.set(i);
        };
        const size_t what = rng_.below(8);
        if (counts_ && rng_.one_in(2)) {
            operation.element = rng_.one_in(2) ? "n1" : "n2";
            operation.amount = 1 + static_cast<int>(rng_.below(9));
            auto field = std::ranges::find(now, operation.element, &Shown::value_type::first);
            if (field == now.end()) field = now.insert(field, {operation.element, "0"});
            field->second = std::to_string(std::stoi(field->second) + operation.amount);
            if (loosened_ != Loosened::increments_store) intent = {Intent::increment, operation.element};
        } else if (what == 0 && !counts_) {
            operation.covers = replica.copy.known;
            now.clear();
        } else if (what < 3 && !now.empty()) {
            const size_t gone = rng_.below(now.size());
            if (now[gone].first.size() > 1 && counts_) return;
            operation.element = now[gone].first;
            covers_element(operation.element);
            now.erase(now.begin() + static_cast<ptrdiff_t>(gone));
        } else {
            const bool is_list = type_ == ValueType::list;
            operation.element =
                is_list ? "e" + std::to_string(id) : std::string(1, static_cast<char>('a' + rng_.below(5)));
            operation.value = is_list ? "there" : std::to_string(id);
            covers_element(operation.element);
            std::erase_if(now, [&](const auto& element) { return element.first == operation.element; });
            const size_t place = rng_.one_in(2) ? now.size() : rng_.below(now.size() + 1);
            now.insert(now.begin() + static_cast<ptrdiff_t>(place), {operation.element, operation.value});
        }
        store(replica, now, intent);
        replica.copy.known.set(id);
        operations_.push_back(operation);
    }

    void store(Replica& replica, const Shown& now, const WriteIntent& intent) {
        std::vector<Element> elements;
        for (const auto& [name, value] : now)
            elements.push_back(type_ == ValueType::list
                                   ? Element{{}, name}
                                   : Element{name, value, static_cast<uint64_t>(kNoExpiry)});
        std::string out;
        clock_ += 1 + rng_.below(3);
        if (elements.empty())
            write_delete(out, replica.copy.cell, {replica.actor, clock_});
        else
            write_record(out, replica.copy.cell, {.actor = replica.actor, .stamp = clock_, .intent = intent},
                         type_, record_of_elements(type_, elements, false), kNoExpiry);
        keep(replica, out);
    }

    void keep(Replica& replica, const std::string& cell) {
        replica.older.push_back(replica.copy);
        replica.copy.cell = cell;
    }
    bool wins_whole(const std::string& cell, const std::string& mine) const {
        const bool may_win = loosened_ == Loosened::later_copy_wins ||
                             (loosened_ == Loosened::later_deletion_wins && !view_of(cell).exists());
        return may_win && !mine.empty() && view_of(cell).newest() > view_of(mine).newest();
    }
    void join(Replica& replica, const Copy& copy) {
        if (copy.cell.empty()) return;
        keep(replica, merged(wins_whole(copy.cell, replica.copy.cell) ? "" : replica.copy.cell, copy.cell));
        replica.copy.known |= copy.known;
    }
    void hand_over(size_t from) {
        join(replicas_[(from + 1 + rng_.below(replicas_.size() - 1)) % replicas_.size()],
             replicas_[from].copy);
    }
    void deliver() {
        if (messages_.empty()) return;
        const size_t which = rng_.below(messages_.size());
        join(replicas_[messages_[which].first], messages_[which].second);
        if (!rng_.one_in(3)) messages_.erase(messages_.begin() + static_cast<ptrdiff_t>(which));
    }

    std::string check(const Copy& copy) const {
        if (!copy.cell.empty() && !view_of(copy.cell).is_sound()) return "an invalid cell";
        std::map<std::string, std::string> expected;
        std::map<std::string, int> sums;
        for (size_t i = 0; i < operations_.size(); ++i)
            if (copy.known[i] && operations_[i].amount != 0)
                sums[operations_[i].element] += operations_[i].amount;
        for (const auto& [name, sum] : sums) expected[name] = std::to_string(sum);
        for (size_t i = 0; i < operations_.size(); ++i) {  // later ones have later stamps
            if (!copy.known[i] || operations_[i].value.empty()) continue;
            bool covered = false;
            for (size_t j = 0; j < operations_.size(); ++j)
                covered |= copy.known[j] && operations_[j].covers[i];
            if (!covered) expected[operations_[i].element] = operations_[i].value;
        }
        Shown is = shown(copy);
        std::ranges::sort(is);
        if (is == Shown(expected.begin(), expected.end())) return "";
        std::string text = "shows";
        for (const auto& [name, value] : is) text += " " + name + "=" + value;
        text += ", should show";
        for (const auto& [name, value] : expected) text += " " + name + "=" + value;
        return text;
    }

    Rng rng_;
    ValueType type_;
    bool counts_;
    Loosened loosened_;
    std::vector<Replica> replicas_;
    std::vector<Operation> operations_;
    std::vector<std::pair<size_t, Copy>> messages_;
    Stamp clock_ = 1000;
    ActorId last_actor_ = 0;
};

/// Empty when there's none.
std::string first_fault(ValueType type, bool counts, uint64_t seeds, Loosened loosened) {
    for (uint64_t seed = 1; seed <= seeds; ++seed) {
        CollectionModel model(seed, type, counts, loosened);
        for (int step = 0; step <= kSteps; ++step)
            if (const std::string fault = step < kSteps ? model.step() : model.heal(); !fault.empty())
                return fmt::format("seed {}, step {}: {}", seed, step, fault);
    }
    return "";
}

void expect_right(ValueType type, bool counts = false, uint64_t seeds = 1000) {
    EXPECT_EQ(first_fault(type, counts, model_runs(seeds), Loosened::nothing), "");
}

void expect_wrong(Loosened loosened, ValueType type, bool counts = false) {
    EXPECT_THAT(first_fault(type, counts, 50, loosened), testing::HasSubstr("should show"));
}

TEST(CollectionModel, HashesShowWhatTheirWritersHaveLeft) {
    expect_right(ValueType::hash);
}

TEST(CollectionModel, IncrementsOfFieldsAllCountOnce) {
    expect_right(ValueType::hash, true, 300);
}

TEST(CollectionModel, ListsKeepEachElementInOneOrder) {
    expect_right(ValueType::list);
}

TEST(CollectionModel, History01ADeletionThatWinsByItsStampLosesAnAdd) {
    expect_wrong(Loosened::later_deletion_wins, ValueType::hash);
}

TEST(CollectionModel, History02AListThatWinsByItsStampLosesAPush) {
    expect_wrong(Loosened::later_copy_wins, ValueType::list);
}

TEST(CollectionModel, IncrementsThatStoreTheirResultLoseEachOther) {
    expect_wrong(Loosened::increments_store, ValueType::hash, true);
}

TEST(CollectionModel, AnOldCopyThatIsContinuedCoversElementsItNeverHad) {
    expect_wrong(Loosened::actor_outlives_restore, ValueType::hash);
}

}  // namespace
}  // namespace torc
