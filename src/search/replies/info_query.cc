// FT.INFO. Libraries read its reply by position, so the entries up to `stopwords_list` stand where RediSearch
// 2.4 had them, and those that have no meaning here are 0. Attributes look as in Redis 8.
//
// Documents are summed over the parts' shards. The other figures are those of the node that has most, since
// replicas overlap. The part of a stopped index has one malformed document, with the error and without a key.
#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "cluster/wire/wire.h"
#include "search/aggregate/cursor_table.h"
#include "search/index/index_facts.h"
#include "search/replies/index_query.h"
#include "search/replies/malformed_part.h"
#include "search/schema/option_words.h"

namespace torc {
namespace {
namespace info_query_cc {

constexpr uint64_t IndexFacts::* kSummed[] = {&IndexFacts::documents, &IndexFacts::malformed_documents};
constexpr uint64_t IndexFacts::* kOfOneNode[] = {&IndexFacts::words,       &IndexFacts::postings,
                                                 &IndexFacts::term_bytes,  &IndexFacts::vector_bytes,
                                                 &IndexFacts::table_bytes, &IndexFacts::all_bytes};

/// Writes names and values, and puts their count before them when it ends.
class Entries {
  public:
    explicit Entries(ReplyWriter& reply) : reply_(reply), mark_(reply.begin_deferred()) {}

    /// The caller writes the value.
    ReplyWriter& add(std::string_view name) {
        ++count_;
        reply_.simple(name);
        return reply_;
    }
    void text(std::string_view name, std::string_view value) { add(name).bulk(value); }
    void count(std::string_view name, uint64_t value) { add(name).integer(static_cast<int64_t>(value)); }
    void real(std::string_view name, double value) { add(name).double_(value); }
    void megabytes(std::string_view name, uint64_t bytes) {
        real(name, static_cast<double>(bytes) / (1 << 20));
    }
    void ratio(std::string_view name, uint64_t sum, uint64_t count) {
        real(name, count == 0 ? 0 : static_cast<double>(sum) / static_cast<double>(count));
    }
    void list(std::string_view name, const auto& texts) {
        add(name).array(texts.size());
        for (const auto& text : texts) reply_.bulk(text);
    }
    void end() { reply_.end_deferred_map(mark_, count_); }
    /// In RESP2 the flags follow the pairs as single words.
    void end_with_flags(const std::vector<std::string_view>& flags) {
        if (reply_.resp3()) {
            list("flags", flags);
            return end();
        }
        for (const std::string_view flag : flags) reply_.simple(flag);
        reply_.end_deferred_array(mark_, 2 * count_ + flags.size());
    }

  private:
    ReplyWriter& reply_;
    size_t mark_, count_ = 0;
};

std::vector<std::string_view> flags_of(const FieldSpec& field) {
    const bool keeps_value =
        field.is_unnormalized || field.is_case_sensitive || field.type == FieldType::numeric;
    const std::pair<std::string_view, bool> all[] = {
        {"CASESENSITIVE", field.is_case_sensitive},
        {"SORTABLE", field.is_sortable},
        {"UNF", field.is_sortable && keeps_value},
        {"NOSTEM", field.type == FieldType::text && !field.is_stemmed},
        {"NOINDEX", !field.is_indexed},
        {"WITHSUFFIXTRIE", field.has_suffix_trie},
        {"INDEXEMPTY", field.indexes_empty},
        {"INDEXMISSING", field.indexes_missing}};
    std::vector<std::string_view> flags;
    for (const auto& [name, is_set] : all)
        if (is_set) flags.push_back(name);
    return flags;
}

void describe_vectors(const VectorSpec& spec, Entries& entries) {
    constexpr std::string_view kTypes[] = {"FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16"};
    constexpr std::string_view kMetrics[] = {"L2", "IP", "COSINE"};
    entries.text("algorithm", spec.has_graph ? "HNSW" : "FLAT");
    entries.text("data_type", kTypes[std::to_underlying(spec.type)]);
    entries.count("dim", spec.dimensions);
    entries.text("distance_metric", kMetrics[std::to_underlying(spec.metric)]);
    if (!spec.has_graph) return;
    entries.count("M", spec.links);
    entries.count("ef_construction", spec.ef_construction);
    entries.count("ef_runtime", spec.ef_runtime);
}

void describe_field(const FieldSpec& field, ReplyWriter& reply) {
    constexpr std::string_view kTypes[] = {"TEXT", "TAG", "NUMERIC", "GEO", "VECTOR"};
    Entries entries(reply);
    entries.text("identifier", field.path);
    entries.text("attribute", field.name);
    entries.text("type", kTypes[std::to_underlying(field.type)]);
    if (field.type == FieldType::text) entries.real("WEIGHT", field.weight);
    if (field.type == FieldType::tag)
        entries.text("SEPARATOR", {&field.separator, field.separator == '\0' ? 0U : 1U});
    if (field.type == FieldType::vector) describe_vectors(field.vector, entries);
    entries.end_with_flags(flags_of(field));
}

void describe_definition(const IndexDefinition& definition, Entries& info) {
    info.text("index_name", definition.name);
    info.add("index_options").array(0);
    Entries rule(info.add("index_definition"));
    rule.text("key_type", definition.is_on_json ? "JSON" : "HASH");
    rule.list("prefixes", definition.prefixes);
    if (definition.language != "english") rule.text("default_language", definition.language);
    rule.real("default_score", definition.score);
    if (!definition.score_field.empty()) rule.text("score_field", definition.score_field);
    rule.text("indexes_all", "false");
    rule.end();
    ReplyWriter& reply = info.add("attributes");
    reply.array(definition.fields.size());
    for (const FieldSpec& field : definition.fields) describe_field(field, reply);
}

void describe_sizes(const IndexFacts& facts, Entries& info) {
    info.count("num_docs", facts.documents);
    info.count("max_doc_id", facts.documents);
    info.count("num_terms", facts.words);
    info.count("num_records", facts.postings);
    info.megabytes("inverted_sz_mb", facts.term_bytes);
    info.megabytes("vector_index_sz_mb", facts.vector_bytes);
    info.count("total_inverted_index_blocks", 0);
    info.real("offset_vectors_sz_mb", 0);
    info.megabytes("doc_table_size_mb", facts.table_bytes);
    info.real("sortable_values_size_mb", 0);
    info.real("key_table_size_mb", 0);
    info.ratio("records_per_doc_avg", facts.postings, facts.documents);
    info.ratio("bytes_per_record_avg", facts.term_bytes, facts.postings);
    info.real("offsets_per_term_avg", 0);
    info.real("offset_bits_per_record_avg", 0);
}

void describe_upkeep(const CursorTable& cursors, Entries& info) {
    Entries collector(info.add("gc_stats"));
    collector.real("bytes_collected", 0);
    collector.end();
    Entries open(info.add("cursor_stats"));
    open.count("global_idle", cursors.size());
    open.count("global_total", cursors.size());
    open.count("index_capacity", CursorTable::kMaxCursors);
    open.end();
}

bool is_stopped(const IndexFacts& facts) {
    return facts.last_fault_key.empty() && facts.last_fault.starts_with("OOM ");
}

void describe_faults(const IndexFacts& facts, Entries& info) {
    Entries errors(info.add("Index Errors"));
    const bool has_faults = facts.malformed_documents > 0;
    errors.count("indexing failures", facts.malformed_documents);
    errors.text("last indexing error", has_faults ? facts.last_fault : "N/A");
    errors.text("last indexing error key", has_faults && !is_stopped(facts) ? facts.last_fault_key : "N/A");
    errors.text("background indexing status", is_stopped(facts) ? "OOM failure" : "OK");
    errors.end();
}

class InfoQuery final : public IndexQuery {
  public:
    explicit InfoQuery(std::shared_ptr<const IndexDefinition> definition)
        : definition_(std::move(definition)) {}

    Result<std::string> make_part(const SearchIndex& index, const PartScope& scope) const override {
        IndexFacts facts = index_facts(index, scope.shards);
        if (!scope.stop_error.empty()) {
            facts.malformed_documents = 1;
            facts.last_fault = scope.stop_error;
        }
        WireWriter out;
        for (const auto figure : kSummed) out.varint(facts.*figure);
        for (const auto figure : kOfOneNode) out.varint(facts.*figure);
        out.u64(std::bit_cast<uint64_t>(std::clamp(scope.indexed_share, 0.0, 1.0)));
        out.string(facts.last_fault_key);
        out.string(facts.last_fault);
        return out.take();
    }

    Result<void> merge(std::span<const std::string_view> parts, const MergeScope& scope,
                       ReplyWriter& reply) const override {
        IndexFacts facts;
        double indexed_share = 1;
        for (const std::string_view part : parts) {
            WireReader in(part);
            for (const auto figure : kSummed) facts.*figure += in.varint(UINT32_MAX);
            for (const auto figure : kOfOneNode)
                facts.*figure = std::max(facts.*figure, in.varint(INT64_MAX));
            const auto share = std::bit_cast<double>(in.u64());
            const std::string_view key = in.string(part.size()), fault = in.string(part.size());
            if (!in.finished() || !(share >= 0 && share <= 1)) return malformed_part_error();
            indexed_share = std::min(indexed_share, share);
            if (fault.empty() || is_stopped(facts)) continue;
            facts.last_fault_key = key;
            facts.last_fault = fault;
        }
        Entries info(reply);
        describe_definition(*definition_, info);
        describe_sizes(facts, info);
        info.count("hash_indexing_failures", facts.malformed_documents);
        info.count("indexing", indexed_share < 1 && !is_stopped(facts) ? 1 : 0);
        info.real("percent_indexed", indexed_share);
        describe_upkeep(scope.cursors, info);
        if (definition_->has_own_stop_words) info.list("stopwords_list", definition_->stop_words);
        info.megabytes("total_index_memory_sz_mb", facts.all_bytes);
        describe_faults(facts, info);
        info.end();
        return {};
    }

  private:
    std::shared_ptr<const IndexDefinition> definition_;
};

}  // namespace info_query_cc
}  // namespace

Result<std::unique_ptr<IndexQuery>> parse_info_query(std::shared_ptr<const IndexDefinition> definition,
                                                     std::span<const std::string_view> words) {
    if (!words.empty())
        return fail(ErrorKind::invalid, "ERR Unknown argument `" + word_for_error(words[0]) + "`");
    return std::make_unique<info_query_cc::InfoQuery>(std::move(definition));
}

}  // namespace torc
