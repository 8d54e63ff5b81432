#include "consensus/state/backlog.h"

#include <algorithm>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "base/check.h"

namespace torc::consensus {
namespace {

constexpr size_t kSmallestChunk = 256;
constexpr size_t kLargestChunk = size_t{64} * 1024;

}  // namespace

size_t Backlog::Chunk::begin_of(uint64_t number) const {
    return number > last() ? used : load_le<uint32_t>(slot(number - first));
}

Backlog::Chunk& Backlog::chunk_with_room(const Term& term, size_t size) {
    if (!chunks_.empty()) {
        Chunk& chunk = chunks_.back();
        const size_t needed = chunk.used + size + (chunk.count + size_t{1}) * sizeof(uint32_t);
        if (needed <= chunk.capacity && chunk.term == term) return chunk;
    }
    const size_t usual = std::clamp(bytes(), kSmallestChunk, kLargestChunk);
    Chunk& chunk = chunks_.emplace_back();
    chunk.term = term;
    chunk.first = last_.number + 1;
    chunk.offset = end_offset_;
    // A large entry gets a chunk of its own size, so that little of any chunk stays unused.
    chunk.capacity = size > usual / 4 ? size + sizeof(uint32_t) : usual;
    chunk.data = std::make_unique_for_overwrite<char[]>(chunk.capacity);
    return chunk;
}

void Backlog::append(const Term& term, std::initializer_list<std::string_view> parts) {
    size_t length = 0;
    for (const std::string_view part : parts) length += part.size();
    const size_t size = varint_size(length) + length;
    Chunk& chunk = chunk_with_room(term, size);
    store_le(chunk.slot(chunk.count++), static_cast<uint32_t>(chunk.used));
    char* at = write_varint(chunk.data.get() + chunk.used, length);
    for (const std::string_view part : parts) at = std::ranges::copy(part, at).out;
    chunk.used += size;
    chunk.is_dated = false;
    end_offset_ += size;
    last_ = {term, last_.number + 1};
}

void Backlog::reset(const Position& start) {
    start_ = last_ = start;
    chunks_ = std::vector<Chunk>();
}

const Backlog::Chunk& Backlog::chunk_of(uint64_t number) const {
    TORC_CHECK(number > start_.number && number <= last_.number);
    if (number >= chunks_.back().first) return chunks_.back();
    return *(std::ranges::upper_bound(chunks_, number, {}, &Chunk::first) - 1);
}

bool Backlog::continues(const Position& position) const {
    return position.number != 0 && position.number >= start_.number && position.number <= last_.number &&
           position_at(position.number) == position;
}

Position Backlog::position_at(uint64_t number) const {
    return number == start_.number ? start_ : Position{chunk_of(number).term, number};
}

uint64_t Backlog::offset_after(uint64_t number) const {
    if (number >= last_.number) return end_offset_;
    if (number <= start_.number) return end_offset_ - bytes();
    const Chunk& chunk = chunk_of(number);
    return chunk.offset + chunk.begin_of(number + 1);
}

Backlog::Run Backlog::run_from(uint64_t number) const {
    const Chunk& chunk = chunk_of(number);
    const size_t begin = chunk.begin_of(number);
    return {chunk.term, chunk.last() - number + 1, {chunk.data.get() + begin, chunk.used - begin}};
}

void Backlog::trim(const Limits& limits, int64_t now_ms) {
    for (auto chunk = chunks_.rbegin(); chunk != chunks_.rend() && !chunk->is_dated; ++chunk) {
        chunk->is_dated = true;
        chunk->appended_ms = now_ms;
    }
    auto kept = chunks_.begin();
    for (; kept != chunks_.end() && kept->last() <= limits.committed; ++kept) {
        const bool is_surplus = end_offset_ - (kept->offset + kept->used) >= limits.bytes;
        const bool is_old = kept->last() <= limits.unneeded && now_ms - kept->appended_ms >= limits.age_ms;
        if (!is_surplus && !is_old) break;
        start_ = {kept->term, kept->last()};
    }
    chunks_.erase(chunks_.begin(), kept);
    if (chunks_.empty()) chunks_ = std::vector<Chunk>();
}

}  // namespace torc::consensus
