#include "search/index/index_facts.h"

#include "search/index/index_contents.h"
#include "search/index/query_budget.h"

namespace torc {

IndexFacts index_facts(const SearchIndex& index, const ShardSet& shards) {
    const IndexContents& contents = index.contents();
    const auto lock = contents.read_lock();
    IndexFacts facts;
    facts.documents = contents.documents().count_in(shards);
    facts.malformed_documents = contents.documents().count_in(shards, true);
    facts.words = contents.terms().word_count();
    facts.postings = contents.terms().posting_count();
    facts.term_bytes = contents.terms().bytes();
    facts.table_bytes = contents.documents().bytes();
    for (const auto& field : contents.vectors())
        if (field) facts.vector_bytes += field->figures().bytes;
    facts.all_bytes = contents.bytes() + facts.vector_bytes;
    if (facts.malformed_documents > 0) {
        facts.last_fault_key = contents.last_fault().key;
        facts.last_fault = contents.last_fault().reason;
    }
    return facts;
}

Result<std::vector<std::string>> indexed_tags(const SearchIndex& index, FieldNumber field,
                                              const PartScope& scope) {
    const IndexContents& contents = index.contents();
    const DocumentTable& table = contents.documents();
    QueryBudget budget(scope.watch, scope.max_bytes);
    std::vector<std::string> tags;
    const auto lock = contents.read_lock();
    const bool has_all_shards = table.are_all_in(scope.shards);
    contents.terms().visit_with_prefix(field, {}, [&](const IndexTerm& term) {
        bool is_in_scope = has_all_shards;
        if (!is_in_scope) {
            term.postings.documents.visit_while([&](DocumentNumber number) {
                is_in_scope = scope.shards[table.shard_of(number)];
                return !is_in_scope && budget.spend(1);
            });
        }
        if (is_in_scope && budget.hold(sizeof(std::string) + term.text_size)) tags.emplace_back(term.text());
        return budget.spend(8);
    });
    if (Result<void> status = budget.status(); !status) return fail(status.error());
    return tags;
}

}  // namespace torc
