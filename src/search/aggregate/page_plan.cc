#include "search/aggregate/page_plan.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include "cluster/wire/wire.h"

namespace torc::aggregate {
namespace {
namespace page_plan_cc {

enum class RoundKind : uint8_t { all_keys, window_of_keys, rows };

/// Leaves in a plan only what decides which rows there are and in which order. It goes backwards through the
/// steps, as a compiler does to find live variables, and numbers the slots anew. Slot 0 gets the key.
class KeyPlanner {
  public:
    explicit KeyPlanner(Plan& plan) : plan_(plan) {}

    void reduce() {
        std::vector<std::set<Slot>> live_at_ends;
        for (Segment& segment : plan_.segments | std::views::reverse) {
            if (auto* const sorting = std::get_if<Sorting>(&segment.end))
                for (Sorting::Key& key : sorting->keys) use(key.slot);
            live_at_ends.push_back(live_);
            reduce_steps(segment.steps);
        }
        reduce_sources();
        const auto slots = static_cast<Slot>(numbers_.size() + 1);
        for (auto&& [segment, live] : std::views::zip(plan_.segments | std::views::reverse, live_at_ends)) {
            segment.slots = slots;
            for (Slot slot = 1; slot < slots; ++slot)
                if (!live.contains(slot)) segment.dropped.push_back(slot);
        }
        plan_.names = {""};
        plan_.whole_slot.reset();
    }

  private:
    void use(Slot& slot) {
        slot = numbers_.try_emplace(slot, static_cast<Slot>(numbers_.size() + 1)).first->second;
        live_.insert(slot);
    }

    void use(Expression& expression) {
        if (expression.kind == Expression::Kind::property) use(expression.slot);
        for (Expression& operand : expression.operands) use(operand);
    }

    /// Returns false if nothing reads what is written to the slot here.
    bool define(Slot& slot) {
        const auto number = numbers_.find(slot);
        if (number == numbers_.end() || live_.erase(number->second) == 0) return false;
        slot = number->second;
        return true;
    }

    void reduce_steps(std::vector<RowStep>& steps) {
        std::vector<RowStep> needed;
        for (RowStep& step : steps | std::views::reverse)
            if (!step.target || define(*step.target)) use(needed.emplace_back(std::move(step)).expression);
        std::ranges::reverse(needed);
        steps = std::move(needed);
    }

    void reduce_sources() {
        std::vector<Source> sources{{Source::Kind::key, 0, 0}};
        std::vector<WantedField> fields;
        for (Source source : plan_.sources) {
            if (!define(source.slot)) continue;
            if (source.kind == Source::Kind::field) {
                fields.push_back(std::move(plan_.fields[source.number]));
                source.number = fields.size() - 1;
            }
            sources.push_back(source);
        }
        if (!std::ranges::contains(sources, Source::Kind::score, &Source::kind)) plan_.scorer.reset();
        plan_.sources = std::move(sources);
        plan_.fields = std::move(fields);
    }

    Plan& plan_;
    std::map<Slot, Slot> numbers_;  // the new ones
    std::set<Slot> live_;
};

void narrow_to_window(Plan& plan, WireReader& in) {
    if (!window_of_result(plan)) return in.fail();
    auto& sorting = std::get<Sorting>(plan.segments[0].end);
    sorting.offset = in.varint(INT64_MAX);
    sorting.count = in.varint(INT64_MAX);
    if (in.flag()) plan.after_key = in.string(in.left());
}

/// The round of keys has sorted and limited the rows, so all other steps can run where the documents are.
void narrow_to_rows(Plan& plan, WireReader& in) {
    Segment only{.slots = plan.segments[0].slots, .steps = {}, .end = Sorting()};
    for (Segment& segment : plan.segments) std::ranges::move(segment.steps, std::back_inserter(only.steps));
    plan.segments.resize(2);
    plan.segments[1] = {.slots = only.slots, .steps = {}, .end = {}};
    plan.segments[0] = std::move(only);
    plan.keys.emplace();
    for (uint64_t left = in.varint(in.left()); left > 0 && in.ok(); --left) {
        const std::string_view key = plan.keys->emplace_back(in.string(in.left()));
        plan.rank_of_key.emplace(key, plan.keys->size());
    }
    if (plan.query.nearest) plan.query.nearest->count = plan.keys->size();
}

}  // namespace page_plan_cc
}  // namespace

bool has_rows_of_documents(const Plan& plan) {
    return std::ranges::none_of(
        plan.segments, [](const Segment& segment) { return std::holds_alternative<Grouping>(segment.end); });
}

/// A FILTER behind the LIMIT changes the total, so it must see all rows at once.
std::optional<KeyWindow> window_of_result(const Plan& plan) {
    const auto* const sorting = std::get_if<Sorting>(&plan.segments[0].end);
    if (plan.query.nearest || plan.segments.size() != 2 || sorting == nullptr || !sorting->keys.empty() ||
        std::ranges::any_of(plan.segments[1].steps, [](const RowStep& step) { return !step.target; }))
        return std::nullopt;
    return KeyWindow{.offset = sorting->offset, .count = sorting->count};
}

std::string round_of_keys(const std::optional<KeyWindow>& window) {
    using enum page_plan_cc::RoundKind;
    WireWriter out;
    out.u8(std::to_underlying(window ? window_of_keys : all_keys));
    if (!window) return out.take();
    out.varint(window->offset);
    out.varint(window->count);
    out.u8(window->after ? 1 : 0);
    if (window->after) out.string(*window->after);
    return out.take();
}

std::string round_of_rows(std::span<const std::string_view> keys) {
    WireWriter out;
    out.u8(std::to_underlying(page_plan_cc::RoundKind::rows));
    out.varint(keys.size());
    for (const std::string_view key : keys) out.string(key);
    return out.take();
}

Result<Plan> make_plan_of_round(const IndexDefinition& definition, const Request& request) {
    using namespace page_plan_cc;
    Result<Plan> plan = make_plan(definition, request);
    if (!plan || !request.round) return plan;
    WireReader in(*request.round);
    if (!has_rows_of_documents(*plan)) in.fail();
    const auto kind = static_cast<RoundKind>(in.varint(std::to_underlying(RoundKind::rows)));
    if (kind == RoundKind::window_of_keys) narrow_to_window(*plan, in);
    if (kind == RoundKind::rows) narrow_to_rows(*plan, in);
    if (!in.finished()) return fail(ErrorKind::invalid, "ERR The round of a cursor is malformed");
    if (kind != RoundKind::rows) KeyPlanner(*plan).reduce();
    return plan;
}

}  // namespace torc::aggregate
