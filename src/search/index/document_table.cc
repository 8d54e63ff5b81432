#include "search/index/document_table.h"

#include <algorithm>
#include <new>

#include "base/memory/allocation.h"
#include "search/index/order_prefix.h"

namespace torc {
namespace {
namespace document_table_cc {

constexpr double kFixedPointOne = 256;

uint64_t fixed_point(WordCounts words) {
    return static_cast<uint64_t>(words.all * kFixedPointOne);
}

size_t size_of(const DocumentRecord& record) {
    return sizeof(record) + record.name_size + record.sort_texts_size + record.forward_list_size;
}

}  // namespace document_table_cc
}  // namespace

DocumentTable::DocumentTable(std::string common_prefix)
    : common_prefix_(std::move(common_prefix)), by_key_(KeyOrder{this}) {}

DocumentTable::~DocumentTable() {
    for (DocumentRecord* record : records_) ::operator delete(record);
}

uint64_t DocumentTable::key_prefix(std::string_view key) const {
    if (!key.starts_with(common_prefix_)) return key < common_prefix_ ? 0 : UINT64_MAX;
    return order_prefix(key.substr(common_prefix_.size()));
}

void DocumentTable::resize_columns() {
    resize_column(records_, end());
    resize_column(key_prefixes_, end());
    resize_column(shards_, end());
    resize_column(words_, end());
    resize_column(scores_, end());
}

void DocumentTable::count(const DocumentRecord& record, int step) {
    auto& counts = shard_counts_[record.shard];
    counts[record.is_malformed ? 1 : 0] += static_cast<uint32_t>(step);
    occupied_[record.shard] = counts[0] != 0;
}

void DocumentTable::free_record(DocumentNumber number) {
    if (records_[number] == nullptr) return;
    record_bytes_ -= allocation_size(document_table_cc::size_of(*records_[number]));
    word_count_sum_ -= document_table_cc::fixed_point(words_[number]);
    ::operator delete(std::exchange(records_[number], nullptr));
}

void DocumentTable::replace_record(DocumentNumber number, DocumentRecord head, std::string_view name,
                                   const Texts& texts) {
    head.texts_hash = texts.hash;
    head.name_size = static_cast<uint32_t>(name.size());
    head.sort_texts_size = static_cast<uint32_t>(texts.sort_texts.size());
    head.forward_list_size = static_cast<uint32_t>(texts.forward_list.size());
    const size_t size = document_table_cc::size_of(head);
    void* const memory = ::operator new(size);
    char* tail = static_cast<char*>(memory) + sizeof(head);
    for (const std::string_view piece : {name, texts.sort_texts, texts.forward_list})
        tail = std::ranges::copy(piece, tail).out;
    free_record(number);
    records_[number] = new (memory) DocumentRecord(head);
    record_bytes_ += allocation_size(size);
    words_[number] = texts.words;
    word_count_sum_ += document_table_cc::fixed_point(texts.words);
}

DocumentNumber DocumentTable::add(const DocumentName& name, const Texts& texts) {
    const DocumentNumber number = numbers_.take();
    resize_columns();
    const DocumentRecord head{.added_in = ++version_, .shard = name.shard, .header_bytes = name.header_bytes};
    replace_record(number, head, name.stored, texts);
    key_prefixes_[number] = key_prefix(name.key());
    shards_[number] = name.shard;
    by_key_.insert(number);
    count(head, +1);
    return number;
}

void DocumentTable::set_texts(DocumentNumber number, const Texts& texts) {
    replace_record(number, *records_[number], records_[number]->name().stored, texts);
}

void DocumentTable::update(DocumentNumber number, uint64_t fingerprint, double score, bool is_malformed) {
    DocumentRecord& record = *records_[number];
    count(record, -1);
    record.is_malformed = is_malformed;
    count(record, +1);
    record.fingerprint = fingerprint;
    record.changed_in = ++version_;
    scores_[number] = static_cast<float>(score);
    all_.assign(number, !is_malformed);
}

void DocumentTable::set_stale_at(DocumentNumber number, int64_t time_ms) {
    const int64_t old_ms = std::exchange(records_[number]->stale_at_ms, time_ms);
    if (old_ms == time_ms) return;
    if (old_ms != kNoExpiry) by_stale_time_.erase({old_ms, number});
    if (time_ms != kNoExpiry) by_stale_time_.emplace(time_ms, number);
}

void DocumentTable::remove(DocumentNumber number) {
    set_stale_at(number, kNoExpiry);
    by_key_.erase(number);
    all_.remove(number);
    count(*records_[number], -1);
    free_record(number);
    numbers_.release(number);
    resize_columns();
    ++version_;
}

std::optional<DocumentNumber> DocumentTable::find(const DocumentName& name) const {
    const auto place = by_key_.find(Probe{key_prefix(name.key()), name.key(), name.stored});
    if (place == by_key_.end()) return std::nullopt;
    return *place;
}

void DocumentTable::find_key(std::string_view key, std::vector<DocumentNumber>& found) const {
    for (auto at = by_key_.lower_bound(Probe{key_prefix(key), key, {}});
         at != by_key_.end() && records_[*at]->name().key() == key; ++at)
        if (!records_[*at]->is_malformed) found.push_back(*at);
}

const DocumentRecord* DocumentTable::survivor(DocumentNumber number, uint64_t version) const {
    const DocumentRecord* const record = number < end() ? records_[number] : nullptr;
    return record != nullptr && record->added_in <= version && !record->is_malformed ? record : nullptr;
}

std::optional<std::pair<int64_t, DocumentNumber>> DocumentTable::first_stale() const {
    if (by_stale_time_.empty()) return std::nullopt;
    return *by_stale_time_.begin();
}

uint64_t DocumentTable::count_in(const ShardSet& shards, bool are_malformed) const {
    uint64_t sum = 0;
    for_each_shard(shards, [&](ShardId shard) { sum += shard_counts_[shard][are_malformed ? 1 : 0]; });
    return sum;
}

double DocumentTable::mean_word_count() const {
    if (all_.empty()) return 0;
    return static_cast<double>(word_count_sum_) / document_table_cc::kFixedPointOne / all_.size();
}

uint64_t DocumentTable::bytes() const {
    return record_bytes_ + numbers_.bytes() + bytes_of_column(records_) + bytes_of_column(key_prefixes_) +
           bytes_of_column(shards_) + bytes_of_column(words_) + bytes_of_column(scores_) +
           bytes_of_tree(by_key_) + bytes_of_tree(by_stale_time_) + all_.bytes();
}

}  // namespace torc
