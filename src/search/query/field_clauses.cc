#include "search/query/field_clauses.h"

#include <cmath>
#include <limits>
#include <utility>

#include "base/text/ascii.h"
#include "search/schema/option_words.h"
#include "types/zset/geohash.h"

namespace torc {

namespace {
namespace field_clauses_cc {

/// It matches nothing if the field is null.
QueryNode node_on(QueryReader& reader, const FieldSpec* field, QueryNode::Kind kind) {
    if (field == nullptr) return reader.make_node(QueryNode::Kind::nothing);
    QueryNode node = reader.make_node(kind);
    node.fields = {reader.definition().number_of(*field)};
    return node;
}

/// Several words are one tag, with a blank between each two.
TermPattern take_tag(QueryReader& reader, bool keeps_case) {
    const QueryToken first = reader.take();
    if (!first.is_plain_term() && first.kind != QueryToken::Kind::pattern &&
        first.kind != QueryToken::Kind::quoted)
        reader.refuse_at(first);
    std::string text(reader.value_of(first));
    while (first.is_plain_term() && reader.peek().is_plain_term())
        text.append(" ").append(reader.value_of(reader.take()));
    return reader.make_term(first.pattern, text, keeps_case);
}

QueryNode number_node(QueryReader& reader, const QueryToken& field_name, const NumberRange& range) {
    const FieldSpec* const field = reader.searchable_field(field_name, FieldType::numeric);
    QueryNode node = node_on(reader, range.low <= range.high ? field : nullptr, QueryNode::Kind::number);
    node.range = range;
    return node;
}

double take_unit_in_meters(QueryReader& reader) {
    constexpr std::pair<std::string_view, double> kUnits[] = {
        {"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}};
    const std::string unit = reader.take_string();
    for (const auto& [name, meters] : kUnits)
        if (word_is(unit, name)) return meters;
    reader.refuse("ERR Invalid GeoFilter unit `" + word_for_error(unit) + "`");
    return 1;
}

QueryNode take_circle(QueryReader& reader, const QueryToken& field_name, double longitude, double latitude) {
    const double radius = reader.take_number();
    const double radius_meters = radius * take_unit_in_meters(reader);
    reader.expect(']');
    QueryNode node =
        node_on(reader, reader.searchable_field(field_name, FieldType::geo), QueryNode::Kind::geo);
    if (std::abs(longitude) > geo::kMaxLongitude || std::abs(latitude) > geo::kMaxLatitude)
        reader.refuse("ERR Invalid GeoFilter lat/lon");
    if (radius <= 0 || std::isinf(radius_meters)) reader.refuse("ERR Invalid GeoFilter radius");
    node.circle = {longitude, latitude, radius_meters};
    return node;
}

}  // namespace field_clauses_cc
}  // namespace

QueryNode take_tag_clause(QueryReader& reader, const QueryToken& field_name) {
    using namespace field_clauses_cc;
    const FieldSpec* const field = reader.searchable_field(field_name, FieldType::tag);
    std::vector<TermPattern> tags;
    do {
        TermPattern tag = take_tag(reader, field != nullptr && field->is_case_sensitive);
        if (field == nullptr || is_too_short_to_expand(tag)) continue;
        if (tag.text.empty() && !field->indexes_empty) reader.refuse_empty_string();
        tags.push_back(std::move(tag));
    } while (reader.accept('|'));
    reader.expect('}');

    QueryNode node = node_on(reader, tags.empty() ? nullptr : field, QueryNode::Kind::tags);
    node.terms = std::move(tags);
    return node;
}

QueryNode take_tag_groups_clause(QueryReader& reader, const QueryToken& field_name) {
    QueryNode node = reader.make_node(QueryNode::Kind::any_of);
    do {
        reader.expect('{');
        node.children.push_back(take_tag_clause(reader, field_name));
    } while (reader.accept('|'));
    reader.expect(')');
    return node;
}

QueryNode take_range_clause(QueryReader& reader, const QueryToken& field_name) {
    using namespace field_clauses_cc;
    for (const std::string_view shape_test : {"WITHIN", "CONTAINS", "INTERSECTS", "DISJOINT"})
        if (reader.accept_word(shape_test)) reader.refuse("ERR GEOSHAPE queries are not supported");

    NumberRange range;
    range.has_low = !reader.accept('(');
    range.low = range.high = reader.take_number();
    if (!reader.is_dialect_1() && range.has_low && reader.accept(']'))
        return number_node(reader, field_name, range);
    range.has_high = !reader.accept('(');
    range.high = reader.take_number();
    if (range.has_low && range.has_high && !reader.peek().is(']'))
        return take_circle(reader, field_name, range.low, range.high);
    reader.expect(']');
    return number_node(reader, field_name, range);
}

QueryNode take_comparison_clause(QueryReader& reader, const QueryToken& field_name) {
    constexpr double kInfinity = std::numeric_limits<double>::infinity();
    const std::string_view test = reader.take().text;
    const double number = reader.take_number();
    NumberRange range{.low = number, .high = number, .has_low = test != ">", .has_high = test != "<"};
    if (test.starts_with('<')) range.low = -kInfinity;
    if (test.starts_with('>')) range.high = kInfinity;

    QueryNode node = field_clauses_cc::number_node(reader, field_name, range);
    if (test != "!=") return node;
    QueryNode negation = reader.make_node(QueryNode::Kind::negation);
    negation.children.push_back(std::move(node));
    return negation;
}

QueryNode take_missing_clause(QueryReader& reader) {
    reader.expect('(');
    const FieldSpec* const field = reader.known_field(reader.expect(QueryToken::Kind::field));
    reader.expect(')');
    if (field != nullptr && !field->indexes_missing)
        reader.refuse("ERR 'ismissing' requires field '" + word_for_error(field->name) +
                      "' to be defined with 'INDEXMISSING'");
    return field_clauses_cc::node_on(reader, field, QueryNode::Kind::missing);
}

}  // namespace torc
