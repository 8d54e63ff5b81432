#include "engine/format/hint_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <numeric>
#include <tuple>

#include "base/crash_point.h"
#include "base/hashing/hash.h"
#include "engine/format/key_ttl.h"

namespace torc {
namespace {

using format::HintBlock;
using format::HintEntry;
using format::HintHeader;
using format::kHintEntriesPerBlock;

constexpr size_t kBlocksPerWrite = 64;
constexpr size_t kCheckedBytes = offsetof(HintBlock, checksum);
static_assert(kCheckedBytes == offsetof(HintHeader, checksum));

template <class Block>
uint32_t block_checksum(const Block& block, uint64_t segment_id, uint64_t number) {
    return checksum32({reinterpret_cast<const char*>(&block), kCheckedBytes}, segment_id * 0x10001 + number);
}

template <class Block>
std::string_view bytes_of(const Block* blocks, size_t count) {
    return {reinterpret_cast<const char*>(blocks), count * sizeof(Block)};
}

uint64_t blocks_for(uint64_t entries) {
    return (entries + kHintEntriesPerBlock - 1) / kHintEntriesPerBlock;
}

HintHeader make_header(const HintSummary& summary, uint64_t directory_id) {
    HintHeader header{};
    std::memcpy(header.magic, format::kHintMagic, sizeof header.magic);
    header.version = format::kVersion;
    header.segment_id = summary.segment_id;
    header.directory_id = directory_id;
    header.entries = summary.entries;
    header.lowest_lsn = summary.lowest_lsn;
    header.highest_lsn = summary.highest_lsn;
    header.segment_bytes = summary.segment_bytes;
    header.checksum = block_checksum(header, summary.segment_id, 0);
    return header;
}

}  // namespace

bool has_hint_entry(format::RecordKind kind) {
    return kind != format::RecordKind::batch && kind != format::RecordKind::sync_mark;
}

uint64_t second_hash(std::string_view key, uint64_t hash_seed) {
    return hash64(key, hash_seed ^ format::kSecondHashSeed);
}

HintEntry hint_entry_for(const RecordView& record, uint64_t offset, uint64_t hash_seed) {
    HintEntry entry{};
    entry.lsn = record.lsn;
    entry.expire_at_ms = record.expire_at_ms;
    entry.offset_low = static_cast<uint32_t>(offset / format::kAlignment);
    entry.offset_high = static_cast<uint16_t>(offset / format::kAlignment >> 32);
    entry.size = static_cast<uint32_t>(record.padded_size / format::kAlignment);
    entry.db = static_cast<uint8_t>(record.db);
    entry.kind = static_cast<uint8_t>(record.kind);
    entry.type = static_cast<uint8_t>(record.type);
    entry.flags = record.value_damaged ? format::kHintDamagedValue : 0;
    if (holds_pages(record.db)) entry.flags |= format::kHintPage;
    if (record.type == ValueType::hash && record.expire_at_ms != kNoExpiry) {
        const bool by_fields = expires_by_fields(record.type, record.value, record.expire_at_ms);
        entry.flags |= by_fields ? format::kHintExpiresByFields : format::kHintKeyHasTtl;
    }
    if (record.type == ValueType::hash) {
        const bool has_first = first_field_expiry_ms(record.type, record.value) != kNoExpiry;
        entry.flags |= has_first ? format::kHintSomeFieldExpires : format::kHintNoFieldExpires;
    }
    const bool keyless = record.kind == format::RecordKind::flush || record.kind == format::RecordKind::swap;
    entry.slot = keyless ? kNoSlot : record.slot;
    if (!keyless) {
        entry.hash = hash64(record.key, hash_seed);
        entry.hash2 = second_hash(record.key, hash_seed) ^ (holds_pages(record.db) ? format::kPageHash : 0);
    } else if (record.value.size() == 2) {  // a swap: its two logical databases
        entry.db = static_cast<uint8_t>(record.value[0]);
        entry.type = static_cast<uint8_t>(record.value[1]);
    }
    return entry;
}

bool hint_less(const HintEntry& a, const HintEntry& b) {
    if (a.slot != b.slot) return a.slot < b.slot;
    if (a.hash != b.hash) return a.hash < b.hash;
    return std::tuple(a.hash2, a.db, a.lsn) < std::tuple(b.hash2, b.db, b.lsn);
}

namespace {

// Hints are sorted by digits: two of the slot, and then the first three of the hash.
constexpr unsigned kDigitBits = 7, kSlotDigits = 2, kSortedDigits = 5;
static_assert(kSlots == 1U << (kSlotDigits * kDigitBits));
constexpr size_t kDigitValues = (1U << kDigitBits) + 1;  // the last is for entries without a slot
constexpr size_t kFewEntries = 256;

size_t digit_of(const HintEntry& entry, unsigned digit) {
    constexpr unsigned kSlotBits = kSlotDigits * kDigitBits;
    const uint64_t rank = uint64_t{entry.slot} << (64 - kSlotBits) | entry.hash >> kSlotBits;
    return entry.slot >= kSlots ? kDigitValues - 1 : (rank << (digit * kDigitBits)) >> (64 - kDigitBits);
}

void sort_by_comparing(std::span<HintEntry> entries) {
    // A function's name would be called through a pointer.
    std::sort(entries.begin(), entries.end(), [](const HintEntry& a, const HintEntry& b) { return hint_less(a, b); });
}

/// A counting sort by one digit leaves little to do for an insertion sort, and so few branches to mispredict.
[[gnu::noinline]] void sort_few(std::span<HintEntry> entries, unsigned digit) {
    constexpr size_t kMostPerValue = 16;
    std::array<uint16_t, kDigitValues> next{};
    for (const HintEntry& entry : entries) ++next[digit_of(entry, digit)];
    if (std::ranges::max(next) > kMostPerValue) return sort_by_comparing(entries);
    std::exclusive_scan(next.begin(), next.end(), next.begin(), uint16_t{0});
    std::array<HintEntry, kFewEntries> by_digit;
    for (const HintEntry& entry : entries) by_digit[next[digit_of(entry, digit)]++] = entry;
    for (size_t i = 0; i < entries.size(); ++i) {
        size_t place = i;
        for (; place != 0 && hint_less(by_digit[i], entries[place - 1]); --place) entries[place] = entries[place - 1];
        entries[place] = by_digit[i];
    }
}

/// Sorts entries whose earlier digits agree. It is a radix sort in place (American flag sort): a second array
/// would have to be paged in for each segment.
void sort_from_digit(std::span<HintEntry> entries, unsigned digit) {
    constexpr size_t kNotWorthCounting = 8;
    if (entries.size() <= kNotWorthCounting || digit == kSortedDigits) return sort_by_comparing(entries);
    if (entries.size() <= kFewEntries) return sort_few(entries, digit);
    std::array<size_t, kDigitValues> next{}, ends{};
    for (const HintEntry& entry : entries) ++ends[digit_of(entry, digit)];
    for (size_t value = 1; value < kDigitValues; ++value) {
        next[value] = ends[value - 1];
        ends[value] += next[value];
    }
    for (size_t value = 0, begin = 0; value < kDigitValues; begin = ends[value++]) {
        while (next[value] < ends[value]) {
            HintEntry& entry = entries[next[value]];
            const size_t place = next[digit_of(entry, digit)]++;
            __builtin_prefetch(&entries[std::min(place + 3, entries.size() - 1)]);
            std::swap(entry, entries[place]);
        }
        sort_from_digit(entries.subspan(begin, ends[value] - begin), digit + 1);
    }
}

}  // namespace

void sort_hints(std::vector<HintEntry>& entries) {
    sort_from_digit(entries, 0);
}

namespace {

Result<void> fill_hint_file(File& file, const HintSummary& summary, uint64_t directory_id,
                            std::span<const HintEntry> entries) {
    TORC_CRASH_POINT("hint.before_write");
    HintSummary full = summary;
    full.entries = entries.size();
    const HintHeader header = make_header(full, directory_id);
    const std::string_view header_bytes = bytes_of(&header, 1);
    if (auto written = file.write_at(0, {&header_bytes, 1}); !written) return written;

    std::vector<HintBlock> blocks;
    const uint64_t total = blocks_for(entries.size());
    for (uint64_t first = 0; first < total; first += kBlocksPerWrite) {
        blocks.assign(std::min<uint64_t>(kBlocksPerWrite, total - first), HintBlock{});
        for (size_t i = 0; i < blocks.size(); ++i) {
            const size_t from = (first + i) * kHintEntriesPerBlock;
            const size_t count = std::min<size_t>(kHintEntriesPerBlock, entries.size() - from);
            std::copy_n(entries.begin() + static_cast<ptrdiff_t>(from), count, blocks[i].entries);
            blocks[i].count = static_cast<uint32_t>(count);
            blocks[i].checksum = block_checksum(blocks[i], summary.segment_id, first + i + 1);
        }
        const std::string_view bytes = bytes_of(blocks.data(), blocks.size());
        if (auto written = file.write_at((1 + first) * format::kHintBlock, {&bytes, 1}); !written)
            return written;
    }
    TORC_CRASH_POINT("hint.before_sync");
    auto synced = file.sync();
    TORC_CRASH_POINT("hint.after_sync");
    return synced;
}

}  // namespace

Result<void> write_hint_file(Disk& disk, const std::string& path, const HintSummary& summary,
                             uint64_t directory_id, std::span<const HintEntry> entries) {
    auto file = create_anew(disk, path);
    if (!file) return fail(file.error());
    auto filled = fill_hint_file(**file, summary, directory_id, entries);
    // On a full disk a part of it would take what others need.
    if (!filled) (void)disk.remove(path);
    return filled;
}

Result<std::unique_ptr<HintFile>> HintFile::open(Disk& disk, const std::string& path, uint64_t segment_id,
                                                 uint64_t directory_id) {
    auto file = disk.open(path, false);
    if (!file) return fail(file.error());
    HintHeader header{};
    const auto read = (*file)->read_at(0, {reinterpret_cast<char*>(&header), sizeof header});
    if (!read) return fail(read.error());
    if (*read < sizeof header || std::memcmp(header.magic, format::kHintMagic, sizeof header.magic) != 0 ||
        header.segment_id != segment_id || header.checksum != block_checksum(header, segment_id, 0))
        return fail(ErrorKind::corrupt, fmt::format("{}: the hint file's header is damaged", path));
    if (header.version > format::kVersion)
        return fail(ErrorKind::refused,
                    fmt::format("{}: format version {}, but this program reads up to {}; start the newer "
                                "program that wrote it, or remove the file, which is then rebuilt",
                                path, header.version, format::kVersion));
    if (header.directory_id != directory_id)
        return fail(
            ErrorKind::refused,
            fmt::format("{}: belongs to another data directory; remove the file, which is then rebuilt",
                        path));
    const auto size = (*file)->size();
    if (!size) return fail(size.error());
    if (*size != (1 + blocks_for(header.entries)) * format::kHintBlock)
        return fail(ErrorKind::corrupt,
                    fmt::format("{}: the hint file has {} bytes, not what its header says", path, *size));
    const HintSummary summary{segment_id, header.entries, header.lowest_lsn, header.highest_lsn,
                              header.segment_bytes};
    return std::unique_ptr<HintFile>(new HintFile(std::move(*file), path, summary));
}

uint64_t HintFile::blocks() const {
    return blocks_for(summary_.entries);
}

Result<void> HintFile::read_blocks(uint64_t first, std::span<HintBlock> into) const {
    const uint64_t offset = (1 + first) * format::kHintBlock;
    const auto read = file_->read_at(offset, {reinterpret_cast<char*>(into.data()), into.size_bytes()});
    if (!read) return fail(read.error());
    const size_t whole = *read / format::kHintBlock;
    for (size_t i = 0; i < into.size(); ++i) {
        const uint64_t rest =
            summary_.entries - std::min(summary_.entries, (first + i) * kHintEntriesPerBlock);
        const uint64_t expected = std::min<uint64_t>(rest, kHintEntriesPerBlock);
        if (i >= whole || into[i].checksum != block_checksum(into[i], summary_.segment_id, first + i + 1) ||
            into[i].count != expected)
            return fail(ErrorKind::corrupt, fmt::format("{}: the block at offset {} is damaged", path_,
                                                        offset + i * format::kHintBlock));
    }
    return {};
}

HintReader::HintReader(const HintFile& file, size_t buffer_bytes)
    : file_(file),
      buffer_(
          std::clamp<uint64_t>(buffer_bytes / format::kHintBlock, 1, std::max<uint64_t>(1, file.blocks()))) {}

Result<std::span<const HintEntry>> HintReader::next() {
    if (at_ == loaded_) {
        const uint64_t left = file_.blocks() - next_block_;
        loaded_ = static_cast<size_t>(std::min<uint64_t>(buffer_.size(), left));
        at_ = 0;
        if (loaded_ == 0) return std::span<const HintEntry>{};
        if (auto read = file_.read_blocks(next_block_, {buffer_.data(), loaded_}); !read)
            return fail(read.error());
        next_block_ += loaded_;
    }
    const HintBlock& block = buffer_[at_++];
    return std::span<const HintEntry>(block.entries, block.count);
}

}  // namespace torc
