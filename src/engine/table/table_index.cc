#include "engine/table/table_index.h"

#include <bit>
#include <cstring>

#include "base/bytes/coding.h"
#include "base/memory/allocation.h"

namespace torc {
namespace {

constexpr size_t kFilterBitsPerEntry = 10;
constexpr unsigned kFilterProbes = 6;
constexpr size_t kFilterLineBits = 512;
constexpr size_t kFilterLineWords = kFilterLineBits / 64;

/// Calls visit(word, mask) for each of the key's bits while it returns true.
template <class Visit>
bool for_filter_bits(uint64_t key, size_t filter_words, Visit visit) {
    const size_t line = ((key >> 32) * (filter_words / kFilterLineWords)) >> 32;
    uint64_t bits = key * 0x9e3779b97f4a7c15;
    for (unsigned i = 0; i < kFilterProbes; ++i, bits <<= 9) {
        const uint64_t bit = bits >> 55;
        if (!visit(line * kFilterLineWords + bit / 64, uint64_t{1} << (bit % 64))) return false;
    }
    return true;
}

std::vector<uint64_t> index_words_of(std::string_view bytes) {
    std::vector<uint64_t> words(bytes.size() / 8);
    if (!words.empty()) std::memcpy(words.data(), bytes.data(), bytes.size());
    return words;
}

}  // namespace

uint64_t TableIndex::filter_key(SpaceId space, uint64_t hash) {
    const uint64_t key = (hash + space) * 0xd6e8feb86659fd93;
    return key ^ (key >> 32);
}

std::string TableIndex::encode(std::span<const uint64_t> fences, std::span<const uint64_t> filter_keys) {
    const size_t lines = (filter_keys.size() * kFilterBitsPerEntry + kFilterLineBits - 1) / kFilterLineBits;
    std::vector<uint64_t> words(lines * kFilterLineWords);
    for (const uint64_t key : filter_keys) {
        for_filter_bits(key, words.size(), [&](size_t word, uint64_t mask) {
            words[word] |= mask;
            return true;
        });
    }
    words.insert(words.end(), fences.begin(), fences.end());
    return {reinterpret_cast<const char*>(words.data()), words.size() * 8};
}

std::unique_ptr<TableIndex> TableIndex::decode(std::string_view bytes, const TablePart& part) {
    const size_t fence_bytes = size_t{part.blocks} * 8;
    if (bytes.empty() || bytes.size() < fence_bytes ||
        (bytes.size() - fence_bytes) % (kFilterLineBits / 8) != 0)
        return nullptr;
    auto index = std::make_unique<TableIndex>();
    index->filter_words_ = (bytes.size() - fence_bytes) / 8;
    const size_t class_step = std::max<size_t>(std::bit_floor(bytes.size()) / 4, 8);
    const size_t head_bytes = bytes.size() / class_step * class_step;
    index->head_ = index_words_of(bytes.substr(0, head_bytes));
    index->tail_ = index_words_of(bytes.substr(head_bytes));
    uint64_t last = part.offset;
    for (size_t block = 0; block < part.blocks; ++block) {
        if (index->offset(block) < last) return nullptr;
        last = index->offset(block);
    }
    if (last > part.index_offset || index->prefix(0) != part.first.position) return nullptr;
    return index;
}

bool TableIndex::may_contain(uint64_t filter_key) const {
    return filter_words_ == 0 || for_filter_bits(filter_key, filter_words_, [this](size_t i, uint64_t mask) {
               return (word(i) & mask) != 0;
           });
}

std::string TableIndex::filter_bits() const {
    std::string bits;
    for (size_t i = 0; i < filter_words_; ++i) append_le(bits, word(i));
    return bits;
}

bool TableIndex::passes(std::string_view filter_bits, uint64_t filter_key) {
    const size_t words = filter_bits.size() / 8;
    return words < kFilterLineWords ||
           for_filter_bits(
               filter_key, words,
               [&](size_t i, uint64_t mask) {
                   return (load_le<uint64_t>(filter_bits.data() + 8 * i) & mask) != 0;
               });
}

int64_t TableIndex::memory_bytes() const {
    return static_cast<int64_t>(allocation_size(sizeof(TableIndex)) + allocation_size(head_.size() * 8) +
                                allocation_size(tail_.size() * 8));
}

}  // namespace torc
