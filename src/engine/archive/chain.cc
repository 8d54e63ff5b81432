#include "engine/archive/chain.h"

#include <algorithm>
#include <utility>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "engine/format/segment_file.h"
#include "engine/table/table_format.h"

namespace torc {
namespace {

/// The last millisecond that an LSN can name. Times are bounded so that adding to them can't overflow.
constexpr uint64_t kLastChainTimeMs = (1ULL << 48) - 1;

void drop_notes_before(std::vector<ChainNote>& notes, int64_t time_ms) {
    const auto later = std::ranges::upper_bound(notes, time_ms, {}, &ChainNote::time_ms);
    if (later != notes.begin()) notes.erase(notes.begin(), later - 1);
}

void append_chain_notes(std::string& to, const std::vector<ChainNote>& notes) {
    append_varint(to, notes.size());
    for (const ChainNote& note : notes) {
        append_le(to, note.time_ms);
        append_text(to, note.bytes);
    }
}

int64_t read_chain_time(ByteReader& from) {
    const auto time_ms = from.fixed<uint64_t>();
    if (time_ms > kLastChainTimeMs) from.fail();
    return static_cast<int64_t>(time_ms);
}

std::vector<ChainNote> read_chain_notes(ByteReader& from) {
    std::vector<ChainNote> notes;
    for (uint64_t left = from.varint(); left != 0 && from.ok(); --left) {
        ChainNote& note = notes.emplace_back();
        note.time_ms = read_chain_time(from);
        note.bytes = from.text();
    }
    return notes;
}

bool is_chain_in_order(const Chain& chain) {
    Lsn before = chain.start.lsn;
    for (const ChainSegment& segment : chain.log) {
        if (segment.lowest_lsn <= before || segment.highest_lsn < segment.lowest_lsn) return false;
        before = segment.highest_lsn;
    }
    const auto is_at_position = [&chain](const ChainBase& base) {
        return base.time_ms <= chain.until_ms &&
               (base.lsn() == chain.start.lsn ||
                std::ranges::binary_search(chain.log, base.lsn(), {}, &ChainSegment::highest_lsn));
    };
    return std::ranges::all_of(chain.bases, is_at_position) &&
           std::ranges::is_sorted(chain.bases, {}, &ChainBase::time_ms) &&
           std::ranges::is_sorted(chain.bases, {}, &ChainBase::lsn) &&
           std::ranges::is_sorted(chain.functions, {}, &ChainNote::time_ms) &&
           std::ranges::is_sorted(chain.rings, {}, &ChainNote::time_ms);
}

}  // namespace

ChainPosition Chain::end() const {
    return log.empty() ? start : ChainPosition{log.back().highest_lsn, log.back().link};
}

bool Chain::has_position(const ChainPosition& position) const {
    return position == start || std::ranges::any_of(log, [&position](const ChainSegment& segment) {
               return position == ChainPosition{segment.highest_lsn, segment.link};
           });
}

bool Chain::covers(int64_t time_ms) const {
    return time_ms <= until_ms && base_at(time_ms) != nullptr;
}

const ChainBase* Chain::base_at(int64_t time_ms) const {
    const auto later = std::ranges::upper_bound(bases, time_ms, {}, &ChainBase::time_ms);
    return later == bases.begin() ? nullptr : &*(later - 1);
}

std::span<const ChainSegment> Chain::log_after(Lsn lsn) const {
    return {std::ranges::upper_bound(log, lsn, {}, &ChainSegment::lowest_lsn), log.end()};
}

std::vector<ChainFile> Chain::files() const {
    std::vector<ChainFile> all;
    all.reserve(log.size());
    for (const ChainSegment& segment : log) all.push_back(file_of(segment));
    for (const ChainBase& base : bases) std::ranges::move(files_of(base), std::back_inserter(all));
    std::ranges::sort(all);
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
}

void Chain::drop_before(Lsn lsn) {
    const auto kept = std::ranges::upper_bound(log, lsn, {}, &ChainSegment::highest_lsn);
    if (kept != log.begin()) start = {(kept - 1)->highest_lsn, (kept - 1)->link};
    log.erase(log.begin(), kept);
    std::erase_if(bases, [lsn](const ChainBase& base) { return base.lsn() < lsn; });
    drop_notes_before(functions, ms_of_lsn(start.lsn));
    drop_notes_before(rings, ms_of_lsn(start.lsn));
}

std::vector<ChainFile> files_of(const ChainBase& base) {
    std::vector<ChainFile> all;
    all.reserve(base.manifest.segments.size() + base.manifest.tables.size());
    for (const ManifestSegment& segment : base.manifest.segments)
        all.push_back({segment_file_name(segment.id), segment.bytes});
    for (const ManifestTable& table : base.manifest.tables)
        all.push_back({table_file_name(table.id), table.bytes});
    return all;
}

ChainFile file_of(const ChainSegment& segment) {
    return {segment_file_name(segment.id), segment.bytes};
}

uint64_t bytes_of(std::span<const ChainFile> files) {
    uint64_t bytes = 0;
    for (const ChainFile& file : files) bytes += file.bytes;
    return bytes;
}

uint64_t bytes_of(std::span<const ChainSegment> log) {
    uint64_t bytes = 0;
    for (const ChainSegment& segment : log) bytes += segment.bytes;
    return bytes;
}

std::string_view note_at(std::span<const ChainNote> notes, int64_t time_ms) {
    if (notes.empty()) return {};
    const auto later = std::ranges::upper_bound(notes, time_ms, {}, &ChainNote::time_ms);
    return later == notes.begin() ? later->bytes : (later - 1)->bytes;
}

void append_chain(std::string& to, const Chain& chain) {
    for (const uint64_t word : {chain.id, chain.start.lsn, chain.start.link}) append_le(to, word);
    append_le(to, chain.until_ms);
    append_le(to, static_cast<uint8_t>(chain.is_ended));
    append_varint(to, chain.bases.size());
    for (const ChainBase& base : chain.bases) {
        append_le(to, base.time_ms);
        append_text(to, encode_manifest(base.manifest));
    }
    append_varint(to, chain.log.size());
    for (const ChainSegment& segment : chain.log)
        for (const uint64_t word :
             {segment.id, segment.bytes, segment.lowest_lsn, segment.highest_lsn, segment.link})
            append_le(to, word);
    append_chain_notes(to, chain.functions);
    append_chain_notes(to, chain.rings);
}

std::optional<Chain> read_chain(ByteReader& from) {
    Chain chain;
    for (uint64_t* word : {&chain.id, &chain.start.lsn, &chain.start.link}) *word = from.fixed<uint64_t>();
    chain.until_ms = read_chain_time(from);
    chain.is_ended = from.fixed<uint8_t>() != 0;
    for (uint64_t left = from.varint(); left != 0 && from.ok(); --left) {
        const int64_t time_ms = read_chain_time(from);
        auto manifest = decode_manifest(from.text(), "");
        if (!manifest) return std::nullopt;
        chain.bases.push_back({time_ms, std::move(*manifest)});
    }
    for (uint64_t left = from.varint(); left != 0 && from.ok(); --left) {
        ChainSegment& segment = chain.log.emplace_back();
        for (uint64_t* word :
             {&segment.id, &segment.bytes, &segment.lowest_lsn, &segment.highest_lsn, &segment.link})
            *word = from.fixed<uint64_t>();
    }
    chain.functions = read_chain_notes(from);
    chain.rings = read_chain_notes(from);
    if (!from.ok() || !is_chain_in_order(chain)) return std::nullopt;
    return chain;
}

}  // namespace torc
