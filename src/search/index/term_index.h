// The inverted index: the words of all TEXT fields, and the tags of each TAG field, with their documents.
//
// A document's *forward list* names its terms by number, so its removal needs no old value. Words stand in
// the order of the text, so the list also gives their positions:
//
//   list      section...
//   section   [field][count][width][entry]...    varints, but each entry has `width` bytes
//   entry     the term's number + 1, or 0 for the end of one of the field's values
//
// Entries of one width take a little more room than varints, but phrases are checked twice as fast.
//
// Thread rule: a value.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "search/index/btree.h"
#include "search/index/dense_numbers.h"
#include "search/index/document_set.h"
#include "search/schema/definition.h"

namespace torc {

using TermNumber = uint32_t;

/// The documents that have a term in one field.
struct Postings {
    DocumentSet documents;
    /// Set i has the documents in which bit i of (occurrences - 1) is set. Most words occur once.
    std::unique_ptr<std::vector<DocumentSet>> repeats;
    std::unique_ptr<Postings> next;  // of another field
    FieldNumber field = 0;
};

/// Its text and then its stem follow it in memory.
struct IndexTerm {
    Postings postings;  // this first one may be empty
    TermNumber number = 0;
    uint32_t place = 0;  // a hint for counting the terms of one document
    uint32_t text_size = 0;
    uint32_t stem_size = 0;  // 0 if the word is its own stem

    std::string_view text() const { return {reinterpret_cast<const char*>(this + 1), text_size}; }
    std::string_view stem() const { return {reinterpret_cast<const char*>(this + 1) + text_size, stem_size}; }
};

/// A document's words and tags before they have numbers.
struct DocumentTerms {
    static constexpr uint32_t kEndOfValue = UINT32_MAX;
    struct Section {
        FieldNumber field = 0;
        uint32_t count = 0;  // of `sizes`
    };

    std::vector<Section> sections;
    std::vector<uint32_t> sizes;  // of each term, or kEndOfValue
    std::string text;             // of all terms
};

/// Occurrences of words, each counted with its field's weight.
struct WordCounts {
    float all = 0, most_frequent = 0;
};

/// Calls visit(field, term number, position) for each entry. A slop must be at least 100 to reach from one
/// value into the next, as in Redis.
void for_each_in_forward_list(std::string_view list, auto&& visit) {
    constexpr uint64_t kValueGap = 100;
    uint64_t position = 0;
    for (const char* at = list.data(); at != list.data() + list.size();) {
        const auto field = static_cast<FieldNumber>(read_varint(at));
        const uint64_t count = read_varint(at), width = read_varint(at);
        const uint64_t unused_bits = 32 - 8 * width;
        for (const char* const end = at + count * width; at != end;) {
            // This loads the four bytes that end with the entry. The section's head has at least three.
            at += width;
            if (const uint32_t entry = load_le<uint32_t>(at - 4) >> unused_bits; entry == 0)
                position += kValueGap;
            else
                visit(field, entry - 1, position++);
        }
    }
}

class TermIndex {
  public:
    explicit TermIndex(const IndexDefinition& definition);
    TermIndex(const TermIndex&) = delete;
    TermIndex& operator=(const TermIndex&) = delete;
    ~TermIndex();

    /// False if those of the terms that are new would take more than `max_bytes`.
    bool fits(const DocumentTerms& terms, uint64_t max_bytes) const;
    /// The document must have no terms yet. Appends its forward list to `list`.
    WordCounts add(DocumentNumber document, const DocumentTerms& terms, std::string& list);
    void remove(DocumentNumber document, std::string_view list);

    /// Any TEXT field stands for all of them here. Returns null if no document has the term.
    const IndexTerm* find(FieldNumber field, std::string_view text) const;
    /// Returns false to end the visits.
    using Visitor = std::function<bool(const IndexTerm&)>;
    /// Visits in the order of the terms' bytes.
    void visit_with_prefix(FieldNumber field, std::string_view prefix, const Visitor& visit) const;
    /// Leaves out the word that is the stem itself.
    void visit_with_stem(std::string_view stem, const Visitor& visit) const;

    uint64_t word_count() const { return dictionaries_[0].size(); }
    /// Pairs of a term and a document, in each field.
    uint64_t posting_count() const { return posting_count_; }
    uint64_t bytes() const;

  private:
    struct Entry {
        uint64_t prefix;  // order_prefix() of the text or of the stem
        IndexTerm* term;
    };
    struct Probe {
        uint64_t prefix;
        std::string_view text;
    };
    struct TextOrder {
        using is_transparent = void;
        static std::string_view text_of(const Entry& entry) { return entry.term->text(); }
        static std::string_view text_of(const Probe& probe) { return probe.text; }
        bool operator()(const auto& a, const auto& b) const {
            return a.prefix != b.prefix ? a.prefix < b.prefix : text_of(a) < text_of(b);
        }
    };
    /// By stem and then by text. A probe comes before all words with its stem.
    struct StemOrder {
        using is_transparent = void;
        using Texts = std::pair<std::string_view, std::string_view>;
        static Texts texts_of(const Entry& entry) { return {entry.term->stem(), entry.term->text()}; }
        static Texts texts_of(const Probe& probe) { return {probe.text, {}}; }
        bool operator()(const auto& a, const auto& b) const {
            return a.prefix != b.prefix ? a.prefix < b.prefix : texts_of(a) < texts_of(b);
        }
    };
    using Dictionary = absl::btree_set<Entry, TextOrder>;

    /// A term of the document at hand.
    struct Tally {
        IndexTerm* term;
        uint32_t in_field;  // occurrences in the field at hand that aren't posted yet
        double weighted;    // in all fields
    };

    IndexTerm& find_or_make(FieldNumber field, std::string_view text);
    void forget(FieldNumber field, IndexTerm& term);
    Tally& tally_of(IndexTerm& term);
    void post(IndexTerm& term, FieldNumber field, DocumentNumber document, uint32_t occurrences);
    void unpost(IndexTerm& term, FieldNumber field, DocumentNumber document);
    void assign(DocumentSet& set, DocumentNumber document, bool is_member);

    const IndexDefinition& definition_;
    bool has_stems_ = false;
    std::vector<uint16_t> dictionary_of_;   // by field
    std::vector<Dictionary> dictionaries_;  // the first has the words
    absl::btree_set<Entry, StemOrder> stems_;
    DenseNumbers numbers_;
    std::vector<IndexTerm*> terms_;  // by number; owned
    uint64_t term_bytes_ = 0, posting_count_ = 0;
    std::vector<Tally> tallies_;
    std::vector<IndexTerm*> field_terms_;
    std::vector<uint32_t> field_entries_;
};

}  // namespace torc
