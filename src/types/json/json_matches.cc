#include "types/json/json_matches.h"

#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <numeric>
#include <tuple>

#include "base/hashing/hash.h"
#include "types/json/json_select.h"

namespace torc {

/// Makes the places on the way to a value only when that value matches.
class JsonMatches::Builder final : public JsonVisitor {
  public:
    /// `may_return`: the selection may enter a value more than once.
    Builder(JsonMatches& out, JsonBudget& budget, bool may_return)
        : out_(out), budget_(budget), may_return_(may_return), known_(0, ByStep{&out}, ByStep{&out}) {
        out_.places_.emplace_back();
        trail_.emplace_back();
    }

    size_t distinct_matches() const { return distinct_matches_; }

    void enter(std::string_view name, size_t index) override {
        trail_.push_back({name, static_cast<uint32_t>(index), 0, trail_.back().name_bytes + name.size()});
    }
    void leave() override {
        trail_.pop_back();
        placed_ = std::min(placed_, trail_.size());
    }
    bool found(JsonItem item) override {
        budget_.spend_on_match();
        // The change will look up all these names again. If they are too long, it is refused before it
        // begins.
        budget_.spend_on_scan(trail_.back().name_bytes);
        for (; placed_ < trail_.size(); ++placed_) trail_[placed_].place = place_at(placed_);
        Place& place = out_.places_[trail_.back().place];
        if (!place.is_match) ++distinct_matches_;
        place.is_match = true;
        place.kind = json_kind(item);
        out_.matches_.push_back(trail_.back().place);
        return true;
    }

  private:
    struct Step {
        std::string_view name;
        uint32_t index, place;
        size_t name_bytes;  // of this step and all before it
    };

    /// Hashes and compares places by their parent and the step from there.
    struct ByStep {
        const JsonMatches* all;

        std::tuple<uint64_t, uint32_t, std::string_view> step_to(uint32_t number) const {
            const Place& place = all->places_[number];
            return {place.parent, index_of(place), all->name_of(place)};
        }
        size_t operator()(uint32_t number) const {
            const auto [parent, index, name] = step_to(number);
            return hash64(name, parent << 32 | index);
        }
        bool operator()(uint32_t a, uint32_t b) const { return step_to(a) == step_to(b); }
    };

    uint32_t place_at(size_t depth) {
        const Step& step = trail_[depth];
        const auto added = static_cast<uint32_t>(out_.places_.size());
        const auto name_at = static_cast<uint32_t>(out_.names_.size());
        budget_.spend(1 + step.name.size());
        out_.names_ += step.name;
        out_.places_.push_back({.parent = trail_[depth - 1].place,
                                .at = step.name.empty() ? step.index : name_at,
                                .name_size = static_cast<uint32_t>(step.name.size()),
                                .depth = static_cast<uint16_t>(depth)});
        const uint32_t place = may_return_ ? *known_.insert(added).first : added;
        if (place != added) {
            out_.places_.pop_back();
            out_.names_.resize(name_at);
        }
        return place;
    }

    JsonMatches& out_;
    JsonBudget& budget_;
    bool may_return_;
    boost::unordered_flat_set<uint32_t, ByStep, ByStep> known_;
    std::vector<Step> trail_;  // from the root to the present value
    size_t placed_ = 1;        // so many of these steps have their place
    size_t distinct_matches_ = 0;
};

JsonMatches::JsonMatches(JsonDocument& document, std::span<const JsonSelector> selectors) {
    const bool may_return = std::ranges::any_of(selectors, [](const JsonSelector& selector) {
        return selector.descends || selector.names.size() + selector.numbers.size() > 1;
    });
    places_.reserve(selectors.size() + 1);
    Builder builder(*this, document.budget(), may_return);
    select_json(document, selectors, builder);
    document.budget().allow_changes(builder.distinct_matches());
}

std::string_view JsonMatches::name_of(const Place& place) const {
    return place.name_size == 0 ? "" : std::string_view(names_).substr(place.at, place.name_size);
}

JsonLocation JsonMatches::location(Match match) const {
    JsonLocation steps(depth(match));
    for (const Place* place = &place_of(match); place->depth != 0; place = &places_[place->parent])
        steps[place->depth - 1] = {std::string(name_of(*place)), index_of(*place)};
    return steps;
}

bool JsonMatches::is_nested(Match match) const {
    for (const Place* place = &place_of(match); place->depth != 0; place = &places_[place->parent])
        if (places_[place->parent].is_match) return true;
    return false;
}

std::vector<JsonMatches::Match> JsonMatches::deepest_first() const {
    std::vector<Match> order(size());
    std::iota(order.begin(), order.end(), 0);
    const auto comes_first = [this](Match a, Match b) {
        return depth(a) != depth(b) ? depth(a) > depth(b) : a < b;
    };
    if (!std::ranges::is_sorted(order, comes_first)) std::ranges::sort(order, comes_first);
    return order;
}

std::vector<JsonMatches::Match> JsonMatches::outermost() const {
    std::vector<Match> order;
    std::vector<bool> is_seen(places_.size());
    for (Match match = 0; match < size(); ++match) {
        if (!is_seen[matches_[match]] && !is_nested(match)) order.push_back(match);
        is_seen[matches_[match]] = true;
    }
    // A place comes after its parent, so this erases inside a value before that value moves. Members go in
    // the order of their names, which leaves the others in the same order as Redis does.
    std::ranges::sort(order, [this](Match a, Match b) {
        const Place &x = place_of(a), &y = place_of(b);
        if (x.parent != y.parent) return x.parent > y.parent;
        return x.name_size == 0 ? x.at > y.at : name_of(x) < name_of(y);
    });
    return order;
}

}  // namespace torc
