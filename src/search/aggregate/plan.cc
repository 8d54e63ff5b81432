#include "search/aggregate/plan.h"

#include <map>
#include <utility>

#include "search/aggregate/expression_parser.h"
#include "search/aggregate/property_name.h"
#include "search/query/query_parser.h"

namespace torc::aggregate {
namespace {

/// The names of a row's slots.
class PropertyTable {
  public:
    std::optional<Slot> find(std::string_view name) const {
        const auto found = slots_.find(name);
        return found != slots_.end() ? std::optional(found->second) : std::nullopt;
    }

    Result<Slot> add(std::string_view name) {
        if (names_.size() == kMaxProperties) {
            return fail(ErrorKind::refused, "ERR An aggregation may have at most " +
                                                std::to_string(kMaxProperties) + " properties");
        }
        const auto slot = static_cast<Slot>(names_.size());
        if (!slots_.emplace(name, slot).second)
            return fail(ErrorKind::invalid,
                        "ERR Property " + quoted_word(name) + " specified more than once");
        names_.emplace_back(name);
        return slot;
    }

    const std::vector<std::string>& names() const { return names_; }

  private:
    std::vector<std::string> names_;
    std::map<std::string, Slot, std::less<>> slots_;
};

class Planner {
  public:
    Planner(const IndexDefinition& definition, const Request& request)
        : definition_(definition), request_(request) {}

    Result<Plan> make() {
        if (const auto begun = begin(); !begun) return fail(begun.error());
        for (const auto& clause : request_.clauses) {
            const auto added = std::visit([this](const auto& step) { return add(step); }, clause);
            if (!added) return fail(added.error());
        }
        if (plan_.segments.size() == 1) end_segment(Sorting());
        plan_.names = properties_.names();
        if (loads_all_ && !is_grouped_) {
            plan_.whole_slot = static_cast<Slot>(plan_.names.size());
            plan_.sources.push_back({Source::Kind::whole, 0, *plan_.whole_slot});
        }
        set_slots(plan_.names.size() + (plan_.whole_slot ? 1 : 0));
        // From dialect 3 on, Redis shows a list of all matches of a path.
        if (definition_.is_on_json && request_.options.dialect > 2 && (loads_all_ || !plan_.fields.empty()))
            return fail(ErrorKind::invalid, "ERR FT.AGGREGATE supports DIALECT 3 and 4 only for hashes");
        return std::move(plan_);
    }

  private:
    Result<void> begin() {
        auto query = parse_query_string(definition_, request_.query, request_.options);
        if (!query) return fail(query.error());
        plan_.query = std::move(*query);
        plan_.segments.emplace_back();
        if (plan_.query.nearest) end_segment(Sorting{.count = plan_.query.nearest->count});
        const std::vector<const VectorClause*> clauses = vector_clauses_of(plan_.query);
        for (size_t i = 0; i < clauses.size(); ++i) {
            if (clauses[i]->distance_name.empty()) continue;
            const auto slot = add_source(clauses[i]->distance_name, Source::Kind::distance, i);
            if (!slot) return fail(slot.error());
        }
        if (request_.adds_scores) {
            plan_.scorer = request_.options.scorer;
            if (const auto slot = add_source("__score", Source::Kind::score); !slot)
                return fail(slot.error());
        }
        return {};
    }

    Result<void> add(const LoadClause& load) {
        if (is_grouped_) return fail(ErrorKind::invalid, "ERR LOAD cannot be applied after GROUPBY");
        loads_all_ |= load.loads_all;
        for (const auto& [path, name] : load.fields) {
            if (const auto known = properties_.find(name)) {
                make_verbatim(*known);
            } else if (const auto slot = add_field(path, name, true); !slot) {
                return fail(slot.error());
            }
        }
        return {};
    }

    Result<void> add(const ExpressionClause& clause) {
        auto expression =
            parse_expression(clause.text, [this](std::string_view name) { return find(name, false); });
        if (!expression) return fail(expression.error());
        std::optional<Slot> target = clause.name ? properties_.find(*clause.name) : std::nullopt;
        if (clause.name && !target) {
            const auto slot = properties_.add(*clause.name);
            if (!slot) return fail(slot.error());
            target = *slot;
        }
        plan_.segments.back().steps.push_back({std::move(*expression), target});
        return {};
    }

    Result<void> add(const SortClause& clause) {
        Sorting sorting{.offset = clause.offset, .count = clause.count.value_or(kDefaultSortedRows)};
        for (const SortClause::Key& key : clause.keys) {
            const auto slot = find(key.name, true);
            if (!slot) return fail(slot.error());
            sorting.keys.push_back({*slot, key.is_descending});
        }
        end_segment(std::move(sorting));
        return {};
    }

    Result<void> add(const GroupClause& clause) {
        const SlotFinder find_input = [this](std::string_view name) { return find(name, true); };
        Grouping grouping;
        PropertyTable results;
        for (const std::string_view name : clause.properties) {
            const auto slot = find_input(name);
            if (!slot) return fail(slot.error());
            if (const auto added = results.add(name); !added) return fail(added.error());
            grouping.keys.push_back(*slot);
        }
        for (const GroupClause::Reduce& reduce : clause.reducers) {
            const auto reducer = parse_reducer(reduce.function, reduce.arguments, find_input);
            if (!reducer) return fail(reducer.error());
            if (const auto added = results.add(reduce.name); !added) return fail(added.error());
            grouping.reducers.push_back(*reducer);
        }
        set_slots(properties_.names().size());
        end_segment(std::move(grouping));
        properties_ = std::move(results);
        is_grouped_ = true;
        return {};
    }

    /// As in Redis, any step may use a SORTABLE field, and any field of a hash after LOAD *. Only SORTBY and
    /// GROUPBY load the other fields of the schema by themselves.
    Result<Slot> find(std::string_view name, bool loads_from_schema) {
        if (const auto slot = properties_.find(name)) return *slot;
        if (!is_grouped_) {
            if (loads_all_ && !definition_.is_on_json) return add_field(name, name, true);
            const FieldSpec* spec = definition_.field(name);
            if (spec && (spec->is_sortable || loads_from_schema)) return add_field(name, name, false);
        }
        const bool looked_in_schema = loads_from_schema && !is_grouped_;
        return fail(ErrorKind::invalid, "ERR Property " + quoted_word(name) + " not loaded nor in " +
                                            (looked_in_schema ? "schema" : "pipeline"));
    }

    Result<Slot> add_field(std::string_view path, std::string_view name, bool is_verbatim) {
        if (path == "__key") return add_source(name, Source::Kind::key);
        auto source = field_source(definition_, path);
        if (!source) return fail(source.error());
        plan_.fields.push_back({std::move(*source), is_verbatim});
        return add_source(name, Source::Kind::field, plan_.fields.size() - 1);
    }

    Result<Slot> add_source(std::string_view name, Source::Kind kind, size_t number = 0) {
        auto slot = properties_.add(name);
        if (slot) plan_.sources.push_back({kind, number, *slot});
        return slot;
    }

    /// A LOAD shows the document's own text, even if an earlier step has used the field's sort value.
    void make_verbatim(Slot slot) {
        for (const Source& source : plan_.sources)
            if (source.slot == slot && source.kind == Source::Kind::field)
                plan_.fields[source.number].is_verbatim = true;
    }

    void end_segment(decltype(Segment::end) end) {
        plan_.segments.back().end = std::move(end);
        plan_.segments.emplace_back();
    }

    /// For the segments since the last GROUPBY.
    void set_slots(size_t slots) {
        for (; sized_segments_ < plan_.segments.size(); ++sized_segments_)
            plan_.segments[sized_segments_].slots = slots;
    }

    const IndexDefinition& definition_;
    const Request& request_;
    Plan plan_;
    PropertyTable properties_;  // since the last GROUPBY
    size_t sized_segments_ = 0;
    bool loads_all_ = false, is_grouped_ = false;
};

}  // namespace

Result<Plan> make_plan(const IndexDefinition& definition, const Request& request) {
    return Planner(definition, request).make();
}

}  // namespace torc::aggregate
