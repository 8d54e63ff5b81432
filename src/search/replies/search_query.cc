// FT.SEARCH. A node's part has its count and its first hits:
//
//   part      [total][skipped][count][hit]...        varints; `skipped` hits come before these
//   hit       [key][score 8][distance 8][rank][content]      the distance is that of a KNN, or 0
//   rank      [0] | [1][number 8] | [2][text]
//   content   a string of fields, each [name][0] for a null, or [name][1][value]
#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include "cluster/wire/wire.h"
#include "resp/number.h"
#include "search/index/best_hits.h"
#include "search/index/query_budget.h"
#include "search/replies/index_query.h"
#include "search/replies/malformed_part.h"
#include "search/replies/search_request.h"

namespace torc {
namespace {
namespace search_query_cc {

enum class RankKind : uint8_t { none, number, text };
/// Keeps the sums over all parts from overflowing.
constexpr uint64_t kMaxPartTotal = UINT32_MAX;

struct Row {
    HitRank rank;
    double score = 0, distance = 0;
    std::string_view content;
};

void write_real(WireWriter& out, double number) {
    out.u64(std::bit_cast<uint64_t>(number));
}

double read_real(WireReader& in) {
    const auto number = std::bit_cast<double>(in.u64());
    if (std::isnan(number)) in.fail();
    return number;
}

void write_field(WireWriter& out, std::string_view name, std::optional<std::string_view> value) {
    out.string(name);
    out.u8(value ? 1 : 0);
    if (value) out.string(*value);
}

/// Redis shows a distance with 12 digits.
std::string distance_text(double distance) {
    char text[kMaxDoubleChars];
    return {text, std::to_chars(text, text + sizeof(text), distance, std::chars_format::general, 12).ptr};
}

Row read_row(WireReader& in) {
    Row row;
    row.rank.key = in.string(in.left());
    row.score = read_real(in);
    row.distance = read_real(in);
    const auto kind = static_cast<RankKind>(in.varint(std::to_underlying(RankKind::text)));
    if (kind == RankKind::number) row.rank.number = read_real(in);
    if (kind == RankKind::text) row.rank.text = in.string(in.left());
    row.content = in.string(in.left());
    return row;
}

void keep_nearest(std::vector<Row>& rows, uint64_t count) {
    if (rows.size() <= count) return;
    std::ranges::nth_element(rows, rows.begin() + static_cast<std::ptrdiff_t>(count), {},
                             [](const Row& row) { return std::pair(row.distance, row.rank.key); });
    rows.resize(count);
}

void reply_with_sort_key(ReplyWriter& reply, const HitRank& rank) {
    if (rank.text) return reply.bulk("$" + std::string(*rank.text));
    if (!rank.number) return reply.null();
    char text[kMaxDoubleChars + 1] = "#";
    reply.bulk({text, 1 + format_double(text + 1, *rank.number)});
}

/// Returns false if the bytes are malformed.
bool reply_with_content(ReplyWriter& reply, std::string_view content) {
    size_t count = 0;
    WireReader check(content);
    for (; check.ok() && check.left() > 0; ++count) {
        check.string(content.size());
        if (check.flag()) check.string(content.size());
    }
    if (!check.ok()) return false;
    reply.map(count);
    for (WireReader in(content); in.left() > 0;) {
        reply.bulk(in.string(content.size()));
        if (in.flag())
            reply.bulk(in.string(content.size()));
        else
            reply.null();
    }
    return true;
}

class SearchQuery final : public IndexQuery {
  public:
    SearchQuery(std::shared_ptr<const IndexDefinition> definition, SearchRequest request)
        : definition_(std::move(definition)), request_(std::move(request)) {}

    std::optional<int64_t> timeout_ms() const override { return request_.timeout_ms; }

    Result<std::string> make_part(const SearchIndex& index, const PartScope& scope) const override {
        const Result<BestHits> best = find_hits(index, scope);
        if (!best) return fail(best.error());
        WireWriter out;
        out.varint(best->total);
        out.varint(best->skipped);
        out.varint(best->hits.size());
        QueryBudget budget(scope.watch, scope.max_bytes);
        for (const SearchHit& hit : best->hits) {
            write_hit(out, hit, budget);
            if (const Result<void> status = budget.status(); !status) return fail(status.error());
        }
        return out.take();
    }

    Result<void> merge(std::span<const std::string_view> parts, const MergeScope& scope,
                       ReplyWriter& reply) const override {
        QueryBudget budget(scope.watch, scope.max_bytes);
        uint64_t total = 0, skipped = 0;
        std::vector<Row> rows;
        for (const std::string_view part : parts) {
            WireReader in(part);
            total += in.varint(kMaxPartTotal);
            skipped += in.varint(request_.offset - skipped);
            for (uint64_t left = in.varint(part.size()); left > 0 && in.ok(); --left) {
                if (!budget.hold(sizeof(Row)) || !budget.spend(16)) return budget.status();
                rows.push_back(read_row(in));
            }
            if (!in.finished()) return malformed_part_error();
        }
        if (const auto& nearest = request_.query.nearest) {
            total = std::min(total, nearest->count);
            keep_nearest(rows, nearest->count);
        }

        const size_t first = std::min<uint64_t>(request_.offset - skipped, rows.size());
        const size_t end = std::min<uint64_t>(first + request_.count, rows.size());
        std::ranges::sort(
            rows, [this](const Row& a, const Row& b) { return request_.order.is_before(a.rank, b.rank); });
        return write_reply(total, std::span(rows).subspan(first, end - first), budget, reply);
    }

  private:
    Result<BestHits> find_hits(const SearchIndex& index, const PartScope& scope) const {
        std::vector<std::string> paths;
        for (const ReturnedField& field : request_.returned)
            if (field.kind == ReturnedField::Kind::field) paths.push_back(field.source.path);
        const uint64_t skipped = scope.is_only_part && request_.count > 0 ? request_.offset : 0;
        HitRequest hits{.query = request_.query,
                        .order = request_.order,
                        .scorer = request_.scorer,
                        .wants_scores = request_.shows_scores,
                        .keys = request_.keys,
                        .skipped = skipped,
                        .count = request_.count == 0 ? 0 : request_.offset + request_.count - skipped,
                        .wants_content = request_.returns_all || !paths.empty()};
        if (!request_.returns_all) hits.content_fields = paths;
        return best_hits(index, hits, scope);
    }

    void write_hit(WireWriter& out, const SearchHit& hit, QueryBudget& budget) const {
        const size_t size_before = out.size();
        out.string(hit.key());
        write_real(out, hit.score);
        write_real(out, request_.query.nearest ? hit.distances[0].value_or(0) : 0);
        const HitRank rank = request_.order.rank_of(hit);
        out.u8(std::to_underlying(rank.number ? RankKind::number
                                  : rank.text ? RankKind::text
                                              : RankKind::none));
        if (rank.number) write_real(out, *rank.number);
        if (rank.text) out.string(*rank.text);
        budget.hold(out.size() - size_before);
        out.string(content_of(hit, budget));
    }

    std::string content_of(const SearchHit& hit, QueryBudget& budget) const {
        WireWriter out;
        // RETURN may name a large value many times.
        const auto write = [&](std::string_view name, std::optional<std::string_view> value) {
            const size_t bytes = name.size() + value.value_or("").size() + 3;
            if (budget.hold(bytes) && budget.spend(8 + bytes / 64)) write_field(out, name, value);
        };
        for (const ReturnedField& field : request_.returned) {
            if (field.kind == ReturnedField::Kind::key) {
                write(field.name, hit.key());
            } else if (field.kind == ReturnedField::Kind::distance) {
                if (const auto& distance = hit.distances[field.clause])
                    write(field.name, distance_text(*distance));
            } else if (hit.document &&
                       budget.spend(hit.document->fields.size() + hit.document->json.size() / 16)) {
                if (const std::optional<ShownField> shown = show_field(field.source, *hit.document))
                    write(field.name, shown->kind == JsonKind::null
                                          ? std::nullopt
                                          : std::optional<std::string_view>(shown->text));
            }
        }
        if (!request_.returns_all || !hit.document) return out.take();
        for (const Document::Field& field : hit.document->fields)
            if (!std::ranges::contains(request_.returned, field.name, &ReturnedField::name))
                write(field.name, field.value);
        return out.take();
    }

    /// Besides its key.
    size_t values_per_row() const {
        return (request_.shows_scores ? 1 : 0) + (request_.shows_sort_keys ? 1 : 0) +
               (request_.shows_content ? 1 : 0);
    }

    bool write_row(const Row& row, ReplyWriter& reply) const {
        const auto label = [&](std::string_view name) {
            if (reply.resp3()) reply.simple(name);
        };
        if (reply.resp3()) reply.map(2 + values_per_row());
        label("id");
        reply.bulk(row.rank.key);
        if (request_.shows_scores) {
            label("score");
            reply.double_(row.score);
        }
        if (request_.shows_sort_keys) {
            label("sortkey");
            reply_with_sort_key(reply, request_.has_sort_key ? row.rank : HitRank());
        }
        if (request_.shows_content) {
            label("extra_attributes");
            if (!reply_with_content(reply, row.content)) return false;
        }
        label("values");
        if (reply.resp3()) reply.array(0);
        return true;
    }

    Result<void> write_reply(uint64_t total, std::span<const Row> rows, QueryBudget& budget,
                             ReplyWriter& reply) const {
        if (reply.resp3()) {
            reply.map(5);
            reply.simple("attributes");
            reply.array(0);
            reply.simple("format");
            reply.simple("STRING");
            reply.simple("results");
            reply.array(rows.size());
        } else {
            reply.array(1 + rows.size() * (1 + values_per_row()));
            reply.integer(static_cast<int64_t>(total));
        }
        for (const Row& row : rows) {
            if (!write_row(row, reply)) return malformed_part_error();
            if (!budget.spend(16 + row.content.size() / 16)) return budget.status();
        }
        if (reply.resp3()) {
            reply.simple("total_results");
            reply.integer(static_cast<int64_t>(total));
            reply.simple("warning");
            reply.array(0);
        }
        return {};
    }

    const std::shared_ptr<const IndexDefinition> definition_;  // the request points into it
    const SearchRequest request_;
};

}  // namespace search_query_cc
}  // namespace

Result<std::unique_ptr<IndexQuery>> parse_search_query(std::shared_ptr<const IndexDefinition> definition,
                                                       std::span<const std::string_view> words) {
    Result<SearchRequest> request = parse_search_request(*definition, words);
    if (!request) return fail(request.error());
    return std::make_unique<search_query_cc::SearchQuery>(std::move(definition), std::move(*request));
}

}  // namespace torc
