#include "search/aggregate/pipeline.h"

#include <algorithm>
#include <set>
#include <utility>

#include "search/aggregate/collector.h"
#include "search/aggregate/document_row.h"

namespace torc::aggregate {
namespace {

std::unique_ptr<Collector> make_collector(const Segment& segment, Budget& budget) {
    if (const auto* sorting = std::get_if<Sorting>(&segment.end))
        return make_sorter(*sorting, segment.slots, budget);
    return make_grouper(std::get<Grouping>(segment.end), budget);
}

/// Returns false if a FILTER drops the row, and after an error.
bool run_row_steps(const Segment& segment, Row& row, Budget& budget) {
    row.values.resize(segment.slots);
    uint64_t added_bytes = 0;
    for (const RowStep& step : segment.steps) {
        RowValue value = evaluate(step.expression, row, budget);
        if (step.target) {
            added_bytes += value.bytes();
            row.values[*step.target] = std::move(value);
        } else if (!value.is_true()) {
            return false;
        }
        if (!budget.fits(added_bytes)) return false;
    }
    for (const Slot slot : segment.dropped) row.values[slot] = {};
    return true;
}

/// Gives the values of finished rows their names.
class ResultBuilder {
  public:
    ResultBuilder(const Plan& plan, Budget& budget)
        : plan_(plan), budget_(budget), names_(plan.names.begin(), plan.names.end()) {}

    void add(const Row& row) {
        properties_.clear();
        for (size_t slot = 0; slot < plan_.names.size(); ++slot)
            if (!row.values[slot].is_absent()) properties_.push_back({plan_.names[slot], &row.values[slot]});
        if (plan_.whole_slot) add_fields(row.values[*plan_.whole_slot]);
        const uint64_t before = rows_.bytes();
        rows_.add(properties_);
        budget_.hold(rows_.bytes() - before);
        budget_.touch(rows_.bytes() - before);
    }

    ResultRows finish(uint64_t total) {
        rows_.set_total(total);
        return std::move(rows_);
    }

  private:
    /// The value may come from another node, so its shape is not relied on.
    void add_fields(const RowValue& document) {
        const RowValue::List* list = document.list();
        for (size_t i = 0; list && i + 1 < list->size(); i += 2) {
            const std::string* name = (*list)[i].string();
            if (name && !names_.contains(*name)) properties_.push_back({*name, &(*list)[i + 1]});
        }
    }

    const Plan& plan_;
    Budget& budget_;
    std::set<std::string_view> names_;
    std::vector<ResultRows::Property> properties_;  // of the row at hand
    ResultRows rows_;
};

}  // namespace

Result<std::string> run_first_segment(const Plan& plan, const SearchIndex& index, const PartScope& scope) {
    Budget budget(scope.watch, scope.max_bytes);
    const Segment& segment = plan.segments[0];
    const auto collector = make_collector(segment, budget);
    Row row;
    const auto is_passed = [&](std::string_view key) { return plan.after_key && key <= *plan.after_key; };
    const auto visit = [&](const MatchedDocument& match) {
        if (is_passed(match.key)) return true;
        load_row(plan, match, row);
        if (run_row_steps(segment, row, budget)) collector->add(row);
        return budget.ok();
    };
    MatchRequest request = match_request_of(plan);
    if ((segment.steps.empty() && !plan.keys) || plan.after_key)
        request.only_counts = [&](std::string_view key) {
            return is_passed(key) || collector->count_if_unwanted(key);
        };
    if (const auto visited = visit_matches(index, request, scope, visit); !visited)
        return fail(visited.error());
    WireWriter part;
    collector->write(part);
    if (!budget.ok()) return fail(budget.status().error());
    return part.take();
}

Result<ResultRows> run_other_segments(const Plan& plan, std::span<const std::string_view> parts,
                                      Budget& budget) {
    auto collector = make_collector(plan.segments[0], budget);
    for (const std::string_view part : parts) {
        WireReader in(part);
        collector->merge(in);
        if (!in.finished())
            budget.stop({ErrorKind::corrupt, "ERR A node sent a malformed part of the aggregation"});
    }
    uint64_t total = collector->total();
    if (plan.query.nearest) total = std::min(total, plan.query.nearest->count);

    const auto pass_through = [&](const Segment& segment, const auto& take) {
        collector->drain([&](Row& row) {
            if (run_row_steps(segment, row, budget)) {
                take(row);
            } else {
                --total;
            }
        });
    };
    for (const Segment& segment : std::span(plan.segments).subspan(1, plan.segments.size() - 2)) {
        auto next = make_collector(segment, budget);
        pass_through(segment, [&](Row& row) { next->add(row); });
        collector = std::move(next);
        if (std::holds_alternative<Grouping>(segment.end)) total = collector->total();
    }
    ResultBuilder result(plan, budget);
    pass_through(plan.segments.back(), [&](const Row& row) { result.add(row); });
    if (!budget.ok()) return fail(budget.status().error());
    return result.finish(total);
}

}  // namespace torc::aggregate
