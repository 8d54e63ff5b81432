// FT.AGGREGATE.
#include <utility>

#include "search/aggregate/cursor_table.h"
#include "search/aggregate/page_plan.h"
#include "search/aggregate/pipeline.h"
#include "search/replies/index_query.h"

namespace torc {
namespace {

class AggregateQuery final : public IndexQuery {
  public:
    AggregateQuery(std::shared_ptr<const IndexDefinition> definition, const aggregate::Request& request,
                   aggregate::Plan plan)
        : definition_(std::move(definition)),
          plan_(std::move(plan)),
          timeout_ms_(request.options.timeout_ms),
          cursor_(request.cursor) {}

    std::optional<int64_t> timeout_ms() const override { return timeout_ms_; }

    Result<std::string> make_part(const SearchIndex& index, const PartScope& scope) const override {
        return aggregate::run_first_segment(plan_, index, scope);
    }

    Result<void> merge(std::span<const std::string_view> parts, const MergeScope& scope,
                       ReplyWriter& reply) const override {
        aggregate::Budget budget(scope.watch, scope.max_bytes);
        auto rows = aggregate::run_other_segments(plan_, parts, budget);
        if (!rows) return fail(rows.error());
        if (cursor_)
            return scope.cursors.open(definition_->name, std::move(*rows), *cursor_, scope.now_ms, reply);
        rows->write(reply, 0, rows->size());
        return {};
    }

  private:
    std::shared_ptr<const IndexDefinition> definition_;
    aggregate::Plan plan_;
    std::optional<int64_t> timeout_ms_;
    std::optional<CursorTable::Options> cursor_;
};

}  // namespace

Result<std::unique_ptr<IndexQuery>> parse_aggregate_query(std::shared_ptr<const IndexDefinition> definition,
                                                          std::span<const std::string_view> words) {
    const auto request = aggregate::parse_request(words);
    if (!request) return fail(request.error());
    auto plan = aggregate::make_plan_of_round(*definition, *request);
    if (!plan) return fail(plan.error());
    return std::make_unique<AggregateQuery>(std::move(definition), *request, std::move(*plan));
}

}  // namespace torc
