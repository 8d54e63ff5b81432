#include "search/index/term_index.h"

#include <algorithm>
#include <bit>
#include <boost/unordered/unordered_flat_set.hpp>
#include <new>
#include <utility>

#include "base/memory/allocation.h"
#include "search/index/order_prefix.h"
#include "search/text/stemmer.h"

namespace torc {
namespace {
namespace term_index_cc {

/// Keeps sums of word counts finite, whatever the weights are.
constexpr double kMaxWordCount = 1e9;
/// The buffers for counting are freed after a document with more terms.
constexpr size_t kMaxKeptTerms = 4096;

uint64_t own_bytes(const IndexTerm& term) {
    return allocation_size(sizeof(IndexTerm) + term.text_size + term.stem_size);
}

uint64_t repeats_bytes(const Postings& postings) {
    if (!postings.repeats) return 0;
    return allocation_size(3 * sizeof(void*)) + bytes_of_column(*postings.repeats);
}

void append_section(std::string& list, FieldNumber field, std::span<const uint32_t> entries) {
    uint32_t all_bits = 1;
    for (const uint32_t entry : entries) all_bits |= entry;
    const auto width = static_cast<unsigned>(std::bit_width(all_bits) + 7) / 8;
    append_varint(list, field);
    append_varint(list, entries.size());
    append_varint(list, width);
    for (const uint32_t entry : entries)
        for (unsigned byte = 0; byte < width; ++byte) list.push_back(static_cast<char>(entry >> (8 * byte)));
}

void destroy(IndexTerm* term) {
    term->~IndexTerm();
    ::operator delete(term);
}

}  // namespace term_index_cc
}  // namespace

TermIndex::TermIndex(const IndexDefinition& definition) : definition_(definition) {
    uint16_t tag_fields = 0;
    for (const FieldSpec& field : definition.fields) {
        dictionary_of_.push_back(field.type == FieldType::tag ? ++tag_fields : 0);
        has_stems_ |= field.type == FieldType::text && field.is_stemmed;
    }
    dictionaries_.resize(size_t{tag_fields} + 1);
}

TermIndex::~TermIndex() {
    for (IndexTerm* term : terms_)
        if (term != nullptr) term_index_cc::destroy(term);
}

uint64_t TermIndex::bytes() const {
    uint64_t sum = term_bytes_ + bytes_of_tree(stems_) + numbers_.bytes() + bytes_of_column(terms_);
    for (const Dictionary& dictionary : dictionaries_) sum += bytes_of_tree(dictionary);
    return sum;
}

IndexTerm& TermIndex::find_or_make(FieldNumber field, std::string_view text) {
    Dictionary& dictionary = dictionaries_[dictionary_of_[field]];
    const uint64_t prefix = order_prefix(text);
    const auto place = dictionary.lower_bound(Probe{prefix, text});
    if (place != dictionary.end() && place->prefix == prefix && place->term->text() == text)
        return *place->term;

    // Only a new word is stemmed, which is far less work than to stem all before taking the lock.
    std::string_view stem;
    if (has_stems_ && dictionary_of_[field] == 0 && text.size() >= kMinStemmedBytes)
        stem = stem_of(text, definition_.language);
    if (stem == text) stem = {};
    void* const memory = ::operator new(sizeof(IndexTerm) + text.size() + stem.size());
    auto* const term = new (memory) IndexTerm{.postings = {},
                                              .number = numbers_.take(),
                                              .text_size = static_cast<uint32_t>(text.size()),
                                              .stem_size = static_cast<uint32_t>(stem.size())};
    std::ranges::copy(stem, std::ranges::copy(text, static_cast<char*>(memory) + sizeof(IndexTerm)).out);
    resize_column(terms_, numbers_.end());
    terms_[term->number] = term;
    dictionary.insert(place, {prefix, term});
    if (!stem.empty()) stems_.insert({order_prefix(stem), term});
    term_bytes_ += term_index_cc::own_bytes(*term);
    return *term;
}

void TermIndex::forget(FieldNumber field, IndexTerm& term) {
    dictionaries_[dictionary_of_[field]].erase(Entry{order_prefix(term.text()), &term});
    if (term.stem_size != 0) stems_.erase(Entry{order_prefix(term.stem()), &term});
    terms_[term.number] = nullptr;
    numbers_.release(term.number);
    term_bytes_ -= term_index_cc::own_bytes(term);
    term_index_cc::destroy(&term);
}

void TermIndex::assign(DocumentSet& set, DocumentNumber document, bool is_member) {
    term_bytes_ -= set.bytes();
    set.assign(document, is_member);
    term_bytes_ += set.bytes();
}

void TermIndex::post(IndexTerm& term, FieldNumber field, DocumentNumber document, uint32_t occurrences) {
    Postings* postings = &term.postings;
    while (postings != nullptr && postings->field != field) postings = postings->next.get();
    if (postings == nullptr) {
        postings = &term.postings;
        if (!postings->documents.empty()) {
            postings->next = std::make_unique<Postings>(DocumentSet(), nullptr, std::move(postings->next));
            postings = postings->next.get();
            term_bytes_ += allocation_size(sizeof(Postings));
        }
        postings->field = field;
    }
    assign(postings->documents, document, true);
    ++posting_count_;
    if (occurrences == 1) return;

    const auto bits = static_cast<size_t>(std::bit_width(occurrences - 1));
    term_bytes_ -= term_index_cc::repeats_bytes(*postings);
    if (!postings->repeats) postings->repeats = std::make_unique<std::vector<DocumentSet>>();
    if (postings->repeats->size() < bits) postings->repeats->resize(bits);
    term_bytes_ += term_index_cc::repeats_bytes(*postings);
    for (size_t bit = 0; bit < bits; ++bit)
        if (((occurrences - 1) >> bit & 1) != 0) assign((*postings->repeats)[bit], document, true);
}

void TermIndex::unpost(IndexTerm& term, FieldNumber field, DocumentNumber document) {
    Postings *before = nullptr, *postings = &term.postings;
    while (postings != nullptr && postings->field != field)
        before = std::exchange(postings, postings->next.get());
    if (postings == nullptr) return;
    const uint32_t size = postings->documents.size();
    assign(postings->documents, document, false);
    if (postings->documents.size() == size) return;
    --posting_count_;
    if (postings->repeats) {
        for (DocumentSet& set : *postings->repeats) assign(set, document, false);
        if (std::ranges::all_of(*postings->repeats, &DocumentSet::empty)) {
            term_bytes_ -= term_index_cc::repeats_bytes(*postings);
            postings->repeats.reset();
        }
    }
    if (postings->documents.empty() && before != nullptr) {
        before->next = std::move(postings->next);
        term_bytes_ -= allocation_size(sizeof(Postings));
    }
    if (term.postings.documents.empty() && !term.postings.next) forget(field, term);
}

TermIndex::Tally& TermIndex::tally_of(IndexTerm& term) {
    if (term.place >= tallies_.size() || tallies_[term.place].term != &term) {
        term.place = static_cast<uint32_t>(tallies_.size());
        tallies_.push_back({&term, 0, 0});
    }
    return tallies_[term.place];
}

/// A new word takes over ten times its length, so one large document can exhaust memory.
bool TermIndex::fits(const DocumentTerms& terms, uint64_t max_bytes) const {
    constexpr uint64_t kBytesPerTerm = sizeof(IndexTerm) + sizeof(Tally) + 4 * sizeof(Entry);
    if (terms.sizes.size() * kBytesPerTerm + terms.text.size() <= max_bytes) return true;
    boost::unordered_flat_set<std::pair<uint16_t, std::string_view>> new_terms;
    const uint32_t* size = terms.sizes.data();
    const char* text = terms.text.data();
    uint64_t bytes = 0;
    for (const auto [field, count] : terms.sections) {
        for (const uint32_t* const end = size + count; size != end; ++size) {
            if (*size == DocumentTerms::kEndOfValue) continue;
            const std::string_view term(std::exchange(text, text + *size), *size);
            if (find(field, term) == nullptr && new_terms.emplace(dictionary_of_[field], term).second)
                bytes += kBytesPerTerm + term.size();
            if (bytes > max_bytes) return false;
        }
    }
    return true;
}

WordCounts TermIndex::add(DocumentNumber document, const DocumentTerms& terms, std::string& list) {
    using namespace term_index_cc;
    const uint32_t* size = terms.sizes.data();
    const char* text = terms.text.data();
    double all = 0, most_frequent = 0;
    for (const auto [field, count] : terms.sections) {
        for (const uint32_t* const end = size + count; size != end; ++size) {
            if (*size == DocumentTerms::kEndOfValue) {
                field_entries_.push_back(0);
                continue;
            }
            IndexTerm& term = find_or_make(field, {std::exchange(text, text + *size), *size});
            field_entries_.push_back(term.number + 1);
            if (tally_of(term).in_field++ == 0) field_terms_.push_back(&term);
        }
        append_section(list, field, field_entries_);
        field_entries_.clear();
        const FieldSpec& spec = definition_.fields[field];
        for (IndexTerm* term : field_terms_) {
            Tally& tally = tallies_[term->place];
            const uint32_t occurrences = std::exchange(tally.in_field, 0);
            post(*term, field, document, spec.type == FieldType::text ? occurrences : 1);
            if (spec.type != FieldType::text || term->text_size == 0) continue;
            tally.weighted += spec.weight * occurrences;
            all += spec.weight * occurrences;
            most_frequent = std::max(most_frequent, tally.weighted);
        }
        field_terms_.clear();
    }
    tallies_.clear();
    if (terms.sizes.size() > kMaxKeptTerms) {
        field_entries_.shrink_to_fit();
        tallies_.shrink_to_fit();
        field_terms_.shrink_to_fit();
    }
    return {static_cast<float>(std::clamp(all, 0.0, kMaxWordCount)),
            static_cast<float>(std::min(most_frequent, kMaxWordCount))};
}

void TermIndex::remove(DocumentNumber document, std::string_view list) {
    // At a repeated word the document has left the postings already, and the term may be gone.
    for_each_in_forward_list(list, [&](FieldNumber field, TermNumber number, uint64_t) {
        if (terms_[number] != nullptr) unpost(*terms_[number], field, document);
    });
    resize_column(terms_, numbers_.end());
}

const IndexTerm* TermIndex::find(FieldNumber field, std::string_view text) const {
    const Dictionary& dictionary = dictionaries_[dictionary_of_[field]];
    const auto place = dictionary.find(Probe{order_prefix(text), text});
    return place == dictionary.end() ? nullptr : place->term;
}

void TermIndex::visit_with_prefix(FieldNumber field, std::string_view prefix, const Visitor& visit) const {
    const Dictionary& dictionary = dictionaries_[dictionary_of_[field]];
    for (auto at = dictionary.lower_bound(Probe{order_prefix(prefix), prefix}); at != dictionary.end(); ++at)
        if (!at->term->text().starts_with(prefix) || !visit(*at->term)) return;
}

void TermIndex::visit_with_stem(std::string_view stem, const Visitor& visit) const {
    for (auto at = stems_.lower_bound(Probe{order_prefix(stem), stem}); at != stems_.end(); ++at)
        if (at->term->stem() != stem || !visit(*at->term)) return;
}

}  // namespace torc
