#include "search/index/document_analyzer.h"

#include <algorithm>

#include "base/bytes/varint.h"
#include "base/hashing/hash.h"
#include "search/text/letter_case.h"
#include "types/zset/geohash.h"

namespace torc {
namespace {
namespace document_analyzer_cc {

/// A point on the map's eastern or northern edge would lie in a cell beyond the grid.
double geohash_of(GeoValue point) {
    constexpr double kMargin = 1e-9;
    return geo::score_of({std::clamp(point.longitude, -geo::kMaxLongitude, geo::kMaxLongitude - kMargin),
                          std::clamp(point.latitude, -geo::kMaxLatitude, geo::kMaxLatitude - kMargin)});
}

}  // namespace document_analyzer_cc
}  // namespace

std::optional<std::string> sort_text_of(const FieldSpec& spec, const FieldValues& values) {
    if (!values.is_present) return std::nullopt;
    if (spec.is_unnormalized || spec.is_case_sensitive || spec.type == FieldType::geo)
        return std::string(values.first_text);
    return folded_text(values.first_text);
}

std::optional<std::string_view> find_sort_text(std::string_view sort_texts, FieldNumber field) {
    for (const char* at = sort_texts.data(); at != sort_texts.data() + sort_texts.size();) {
        const bool is_wanted = read_varint(at) == field;
        const size_t size = read_varint(at);
        if (is_wanted) return std::string_view(at, size);
        at += size;
    }
    return std::nullopt;
}

uint64_t DocumentAnalyzer::hash_of_texts() const {
    uint64_t hash = 0;
    for (const FieldSpec& spec : definition_.fields) {
        const FieldValues& values = values_[definition_.number_of(spec)];
        hash = hash64(has_sort_text(spec) ? values.first_text : "", hash + (values.is_present ? 1 : 0));
        for (const std::string_view text : values.strings) hash = hash64(text, hash + 2);
    }
    return hash;
}

void DocumentAnalyzer::add_values(FieldNumber field, AnalyzedDocument& into) const {
    const FieldValues& values = values_[field];
    into.numbers.insert(into.numbers.end(), values.numbers.begin(), values.numbers.end());
    for (const GeoValue point : values.points)
        into.numbers.push_back(document_analyzer_cc::geohash_of(point));
    size_t count = values.numbers.size() + values.points.size();
    if (!vectors_.empty() && vectors_[field]) {
        for (const std::string_view blob : values.vectors)
            into.vectors.push_back(vectors_[field]->prepare(blob));
        count = values.vectors.size();
    }
    into.fields[field] = {values.is_present, static_cast<uint32_t>(count)};
}

void DocumentAnalyzer::add_texts(FieldNumber field, AnalyzedDocument& into) {
    const FieldSpec& spec = definition_.fields[field];
    const FieldValues& values = values_[field];
    if (const auto text = has_sort_text(spec) ? sort_text_of(spec, values) : std::nullopt) {
        append_varint(into.sort_texts, field);
        append_text(into.sort_texts, *text);
    }
    if (!spec.is_indexed || values.strings.empty()) return;

    DocumentTerms& terms = into.terms;
    const size_t first = terms.sizes.size();
    const auto add = [&](std::string_view term) {
        terms.sizes.push_back(static_cast<uint32_t>(term.size()));
        terms.text += term;
    };
    for (const std::string_view text : values.strings) {
        if (spec.type == FieldType::tag || text.empty()) add(text);
        if (spec.type == FieldType::tag) continue;
        for (tokenizer_.reset(text); tokenizer_.next();)
            if (!definition_.is_stop_word(tokenizer_.word())) add(tokenizer_.word());
        terms.sizes.push_back(DocumentTerms::kEndOfValue);
    }
    terms.sections.push_back({field, static_cast<uint32_t>(terms.sizes.size() - first)});
}

AnalyzedDocument DocumentAnalyzer::analyze(const Document& document,
                                           std::optional<uint64_t> known_texts_hash) {
    constexpr size_t kUsualTerms = 64, kUsualTermBytes = 512;
    AnalyzedDocument analyzed;
    analyzed.fields.resize(definition_.fields.size());
    if (Result<void> extracted = values_.extract(definition_, document); !extracted) {
        analyzed.fault = std::move(extracted.error().message);
        return analyzed;
    }
    analyzed.score = values_.score();
    analyzed.texts_hash = hash_of_texts();
    const bool has_new_texts = analyzed.texts_hash != known_texts_hash;
    if (has_new_texts) {
        analyzed.terms.sizes.reserve(kUsualTerms);
        analyzed.terms.text.reserve(kUsualTermBytes);
    }
    for (const FieldSpec& spec : definition_.fields) {
        add_values(definition_.number_of(spec), analyzed);
        if (has_new_texts) add_texts(definition_.number_of(spec), analyzed);
    }
    return analyzed;
}

}  // namespace torc
