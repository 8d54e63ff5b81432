#include "search/index/index_contents.h"

#include <algorithm>

#include "base/hashing/hash.h"

namespace torc {
namespace {
namespace index_contents_cc {

/// Of the key and the reason of the last fault.
constexpr size_t kMaxFaultBytes = 1024;

std::string common_prefix_of(const std::vector<std::string>& prefixes) {
    std::string common = prefixes.front();
    for (const std::string& prefix : prefixes)
        common.erase(std::ranges::mismatch(common, prefix).in1, common.end());
    return common;
}

}  // namespace index_contents_cc
}  // namespace

IndexContents::IndexContents(const IndexDefinition& definition, bool has_vectors)
    : definition_(definition),
      hash_fields_(definition.hash_fields.begin(), definition.hash_fields.end()),
      documents_(index_contents_cc::common_prefix_of(definition.prefixes)),
      terms_(definition),
      fields_(definition.fields.size()),
      vectors_(definition.fields.size()) {
    std::ranges::sort(hash_fields_);
    for (const FieldSpec& spec : definition.fields) {
        const FieldNumber field = definition.number_of(spec);
        if (spec.type == FieldType::numeric || spec.type == FieldType::geo)
            fields_[field].numbers.emplace(spec.is_indexed);
        if (spec.type == FieldType::vector && has_vectors)
            vectors_[field] = std::make_unique<VectorIndex>(spec.vector);
    }
}

uint64_t IndexContents::fingerprint_of(const Document& document) const {
    // Hashing all of a JSON text is cheaper than finding the indexed values in it.
    if (document.is_json()) return hash64(document.json, UINT64_MAX);
    uint64_t sum = 0;  // so that the order of the fields doesn't count
    for (const Document::Field& field : document.fields) {
        const auto place = std::ranges::lower_bound(hash_fields_, std::string_view(field.name));
        if (place != hash_fields_.end() && *place == field.name)
            sum += hash64(field.value, hash64(field.name, 0));
    }
    return sum;
}

void IndexContents::set_values(DocumentNumber number, const AnalyzedDocument* analyzed) {
    std::span<const double> numbers;
    std::span<const PreparedVector> vectors;
    if (analyzed != nullptr) {
        numbers = analyzed->numbers;
        vectors = analyzed->vectors;
    }
    for (size_t i = 0; i < fields_.size(); ++i) {
        Field& field = fields_[i];
        const size_t count = analyzed != nullptr ? analyzed->fields[i].count : 0;
        if (definition_.fields[i].indexes_missing)
            field.missing.assign(number, analyzed != nullptr && !analyzed->fields[i].is_present);
        if (field.numbers) {
            field.numbers->set(number, numbers.first(count));
            field.numbers->trim(documents_.end());
            numbers = numbers.subspan(count);
        } else if (vectors_[i] && (count > 0 || field.with_vector.contains(number))) {
            vectors_[i]->set(number, vectors.first(count));
            field.with_vector.assign(number, count > 0);
            vectors = vectors.subspan(count);
        }
    }
}

DocumentNumber IndexContents::put(const DocumentName& name, std::optional<DocumentNumber> known,
                                  uint64_t fingerprint, const AnalyzedDocument& analyzed) {
    using index_contents_cc::kMaxFaultBytes;
    const DocumentNumber number = known.value_or(documents_.next_number());
    if (!known || documents_[number].texts_hash != analyzed.texts_hash) {
        if (known) terms_.remove(number, documents_[number].forward_list());
        std::string list;
        list.reserve(3 * (analyzed.terms.sizes.size() + analyzed.terms.sections.size()));
        const WordCounts words = terms_.add(number, analyzed.terms, list);
        const DocumentTable::Texts texts{analyzed.texts_hash, analyzed.sort_texts, list, words};
        if (known)
            documents_.set_texts(number, texts);
        else
            documents_.add(name, texts);
    }
    documents_.update(number, fingerprint, analyzed.score, analyzed.fault.has_value());
    set_values(number, analyzed.fault ? nullptr : &analyzed);
    if (analyzed.fault)
        last_fault_ = {std::string(name.key().substr(0, kMaxFaultBytes)),
                       analyzed.fault->substr(0, kMaxFaultBytes)};
    return number;
}

void IndexContents::remove(DocumentNumber number) {
    terms_.remove(number, documents_[number].forward_list());
    documents_.remove(number);
    set_values(number, nullptr);
}

uint64_t IndexContents::bytes() const {
    uint64_t sum = sizeof(*this) + documents_.bytes() + terms_.bytes() + bytes_of_column(fields_);
    for (const Field& field : fields_)
        sum +=
            (field.numbers ? field.numbers->bytes() : 0) + field.missing.bytes() + field.with_vector.bytes();
    return sum;
}

}  // namespace torc
