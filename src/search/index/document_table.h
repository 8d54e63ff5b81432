// An index's documents by number, by name and by the time at which they go stale.
//
// What a query needs of every match lies in columns. The rest is one allocation for each document.
//
// Thread rule: a value.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/wire/shard_set.h"
#include "search/index/btree.h"
#include "search/index/dense_numbers.h"
#include "search/index/document_set.h"
#include "search/index/term_index.h"
#include "search/schema/document.h"

namespace torc {

/// The name, the sort texts and the forward list follow it in memory.
struct DocumentRecord {
    uint64_t fingerprint = 0;  // of all that is indexed
    uint64_t texts_hash = 0;   // of what the sort texts and the forward list were made from
    // Versions of the table. They tell a query what became of a number while it didn't hold the lock.
    uint64_t added_in = 0, changed_in = 0;
    int64_t stale_at_ms = kNoExpiry;
    uint32_t name_size = 0, sort_texts_size = 0, forward_list_size = 0;
    ShardId shard = 0;
    uint8_t header_bytes = 0;
    /// No query finds a malformed document. It is kept to be counted, and since its bad field may expire.
    bool is_malformed = false;

    DocumentName name() const { return {{tail(), name_size}, header_bytes, shard}; }
    std::string_view sort_texts() const { return {tail() + name_size, sort_texts_size}; }
    std::string_view forward_list() const {
        return {tail() + name_size + sort_texts_size, forward_list_size};
    }
    const char* tail() const { return reinterpret_cast<const char*>(this + 1); }
};

class DocumentTable {
  public:
    /// Most keys should begin with `common_prefix`.
    explicit DocumentTable(std::string common_prefix);
    DocumentTable(const DocumentTable&) = delete;
    DocumentTable& operator=(const DocumentTable&) = delete;
    ~DocumentTable();

    // ---- changes
    /// The number that the next add() will give.
    DocumentNumber next_number() const { return numbers_.next(); }
    struct Texts {
        uint64_t hash = 0;
        std::string_view sort_texts, forward_list;
        WordCounts words;
    };
    /// The name must be new. update() must follow.
    DocumentNumber add(const DocumentName& name, const Texts& texts);
    void set_texts(DocumentNumber number, const Texts& texts);
    void update(DocumentNumber number, uint64_t fingerprint, double score, bool is_malformed);
    void set_stale_at(DocumentNumber number, int64_t time_ms);
    void remove(DocumentNumber number);

    // ---- single documents
    std::optional<DocumentNumber> find(const DocumentName& name) const;
    /// Appends the documents that clients know by `key`.
    void find_key(std::string_view key, std::vector<DocumentNumber>& found) const;
    const DocumentRecord& operator[](DocumentNumber number) const { return *records_[number]; }
    /// Returns null unless the number still belongs to a well-formed document that had it in that version.
    const DocumentRecord* survivor(DocumentNumber number, uint64_t version) const;
    /// For a loop over the records of `numbers` that is at `place`.
    [[gnu::always_inline]] void prefetch(std::span<const DocumentNumber> numbers, size_t place) const {
        constexpr size_t kAhead = 6, kLine = 64;
        if (place + 2 * kAhead >= numbers.size()) return;
        __builtin_prefetch(static_cast<const void*>(&records_[numbers[place + 2 * kAhead]]));
        const auto* const record = reinterpret_cast<const char*>(records_[numbers[place + kAhead]]);
        for (size_t line = 0; line < 3; ++line) __builtin_prefetch(record + line * kLine);
    }
    /// Fetches the record and the start of its name into the cache. The number may be out of use.
    void prefetch(DocumentNumber number) const {
        if (number >= end() || records_[number] == nullptr) return;
        __builtin_prefetch(records_[number]);
        __builtin_prefetch(records_[number]->tail());
    }
    ShardId shard_of(DocumentNumber number) const { return shards_[number]; }
    WordCounts words_of(DocumentNumber number) const { return words_[number]; }
    /// The value of SCORE_FIELD, or else the index's SCORE.
    float score_of(DocumentNumber number) const { return scores_[number]; }
    bool is_key_before(DocumentNumber a, DocumentNumber b) const { return KeyOrder{this}(a, b); }

    // ---- all documents
    /// The well-formed ones.
    const DocumentSet& all() const { return all_; }
    /// All numbers are lower.
    DocumentNumber end() const { return numbers_.end(); }
    uint64_t version() const { return version_; }
    /// Visits in the order of the keys, also the malformed ones, until `visit` returns false.
    void visit_by_key(auto&& visit) const {
        for (const DocumentNumber number : by_key_)
            if (!visit(number)) return;
    }
    /// The earliest stale time with its document.
    std::optional<std::pair<int64_t, DocumentNumber>> first_stale() const;
    bool are_all_in(const ShardSet& shards) const { return (occupied_ & ~shards).none(); }
    uint64_t count_in(const ShardSet& shards, bool are_malformed = false) const;
    double mean_word_count() const;
    uint64_t bytes() const;

  private:
    struct Probe {
        uint64_t prefix;
        std::string_view key, stored;
    };
    struct KeyOrder {
        using is_transparent = void;
        const DocumentTable* table;

        uint64_t prefix_of(DocumentNumber number) const { return table->key_prefixes_[number]; }
        static uint64_t prefix_of(const Probe& probe) { return probe.prefix; }
        std::pair<std::string_view, std::string_view> names_of(DocumentNumber number) const {
            const DocumentName name = (*table)[number].name();
            return {name.key(), name.stored};
        }
        static std::pair<std::string_view, std::string_view> names_of(const Probe& probe) {
            return {probe.key, probe.stored};
        }
        bool operator()(const auto& a, const auto& b) const {
            return prefix_of(a) != prefix_of(b) ? prefix_of(a) < prefix_of(b) : names_of(a) < names_of(b);
        }
    };

    uint64_t key_prefix(std::string_view key) const;
    void replace_record(DocumentNumber number, DocumentRecord head, std::string_view name,
                        const Texts& texts);
    void free_record(DocumentNumber number);
    void count(const DocumentRecord& record, int step);
    void resize_columns();

    const std::string common_prefix_;
    DenseNumbers numbers_;
    std::vector<DocumentRecord*> records_;  // owned
    std::vector<uint64_t> key_prefixes_;    // order_prefix() of what follows the common prefix
    std::vector<ShardId> shards_;
    std::vector<WordCounts> words_;
    std::vector<float> scores_;
    absl::btree_set<DocumentNumber, KeyOrder> by_key_;
    absl::btree_set<std::pair<int64_t, DocumentNumber>> by_stale_time_;
    DocumentSet all_;
    std::array<std::array<uint32_t, 2>, kShards> shard_counts_ = {};  // well-formed, malformed
    ShardSet occupied_;                                               // by well-formed documents
    uint64_t word_count_sum_ = 0;  // in fixed point, so that it doesn't depend on the order of changes
    uint64_t version_ = 0, record_bytes_ = 0;
};

}  // namespace torc
