#include "search/aggregate/document_row.h"

#include <utility>

#include "resp/number.h"
#include "search/index/order_prefix.h"

namespace torc::aggregate {
namespace {

RowValue value_of_field(MatchedValue& field) {
    if (field.number) return RowValue(*field.number);
    if (!field.shown) return {};
    const JsonKind kind = field.shown->kind;
    if (kind == JsonKind::null) return RowValue::null();
    if (kind == JsonKind::boolean || kind == JsonKind::integer || kind == JsonKind::number) {
        if (const auto number = parse_double(field.shown->text)) return RowValue(*number);
    }
    return RowValue(std::move(field.shown->text));
}

RowValue value_of_document(const Document& document) {
    RowValue::List list;
    if (document.is_json()) {
        list.emplace_back(std::string_view("$"));
        list.emplace_back(document.json);
    }
    list.reserve(2 * document.fields.size());
    for (const Document::Field& field : document.fields) {
        list.emplace_back(field.name);
        list.emplace_back(field.value);
    }
    return RowValue(std::move(list));
}

RowValue value_of_source(const Source& source, const MatchedDocument& match) {
    switch (source.kind) {
        case Source::Kind::key:
            return RowValue(match.key);
        case Source::Kind::score:
            return RowValue(match.score);
        case Source::Kind::field:
            return value_of_field(match.values[source.number]);
        case Source::Kind::whole:
            return value_of_document(*match.document);
        case Source::Kind::distance:
            break;
    }
    const std::optional<double>& distance = match.distances[source.number];
    return distance ? RowValue(*distance) : RowValue();
}

}  // namespace

MatchRequest match_request_of(const Plan& plan) {
    return {plan.query, plan.scorer, plan.fields, plan.whole_slot.has_value(), plan.keys};
}

void load_row(const Plan& plan, const MatchedDocument& match, Row& row) {
    row.order.clear();
    if (plan.query.nearest) row.order = order_of_rank(order_prefix(match.distances[0].value_or(0)));
    row.order += match.key;
    if (plan.keys) row.order = order_of_rank(plan.rank_of_key.at(match.key));
    row.values.clear();
    row.values.resize(plan.segments[0].slots);
    for (const Source& source : plan.sources) row.values[source.slot] = value_of_source(source, match);
}

}  // namespace torc::aggregate
