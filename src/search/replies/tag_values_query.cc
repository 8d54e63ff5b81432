// FT.TAGVALS. A node's part is its tags, each behind its length.
#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/wire/wire.h"
#include "search/index/index_facts.h"
#include "search/index/query_budget.h"
#include "search/replies/index_query.h"
#include "search/replies/malformed_part.h"

namespace torc {
namespace {

class TagValuesQuery final : public IndexQuery {
  public:
    explicit TagValuesQuery(FieldNumber field) : field_(field) {}

    Result<std::string> make_part(const SearchIndex& index, const PartScope& scope) const override {
        const Result<std::vector<std::string>> tags = indexed_tags(index, field_, scope);
        if (!tags) return fail(tags.error());
        WireWriter out;
        for (const std::string& tag : *tags) out.string(tag);
        return out.take();
    }

    Result<void> merge(std::span<const std::string_view> parts, const MergeScope& scope,
                       ReplyWriter& reply) const override {
        QueryBudget budget(scope.watch, scope.max_bytes);
        std::vector<std::string_view> tags;
        for (const std::string_view part : parts) {
            const auto known = std::ssize(tags);
            for (WireReader in(part); in.left() > 0;) {
                tags.push_back(in.string(part.size()));
                if (!in.ok()) return malformed_part_error();
                if (!budget.hold(sizeof(std::string_view)) || !budget.spend(4)) return budget.status();
            }
            if (!std::is_sorted(tags.begin() + known, tags.end())) return malformed_part_error();
            std::inplace_merge(tags.begin(), tags.begin() + known, tags.end());
            tags.erase(std::ranges::unique(tags).begin(), tags.end());
        }
        reply.set(tags.size());
        for (const std::string_view tag : tags) reply.bulk(tag);
        return {};
    }

  private:
    FieldNumber field_;
};

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): all parsers have this type.
Result<std::unique_ptr<IndexQuery>> parse_tag_values_query(std::shared_ptr<const IndexDefinition> definition,
                                                           std::span<const std::string_view> words) {
    if (words.size() != 1)
        return fail(ErrorKind::invalid, "ERR wrong number of arguments for 'ft.tagvals' command");
    const FieldSpec* const field = definition->field(words[0]);
    if (field == nullptr) return fail(ErrorKind::invalid, "No such field");
    if (field->type != FieldType::tag) return fail(ErrorKind::invalid, "Not a tag field");
    return std::make_unique<TagValuesQuery>(definition->number_of(*field));
}

}  // namespace torc
