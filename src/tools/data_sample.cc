#include "tools/data_sample.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <unordered_set>

#include <cstdint>
#include <vector>
#include "base/hashing/hash.h"
#include "cluster/wire/slots.h"
#include "engine/index/hash_index.h"
#include "engine/index/reclaimer.h"
#include "engine/table/table_format.h"
#include "engine/table/table_frame.h"
#include "import/whole_source.h"
#include "rdb/compressed_rdb.h"
#include "rdb/payload_codec.h"
#include "rdb/rdb_reader.h"
#include "tools/progress_bar.h"

namespace torc {
namespace {

constexpr size_t kBytesOfGroup = 4 << 20, kMaxOfGroup = 1000, kMinOfGroup = 4;
/// Where one key in a thousand is large, a few thousand draws are off by a tenth now and then.
constexpr size_t kMaxDrawn = 100'000, kMinDrawn = 3000, kEnoughDrawnBytes = 256 << 20;
/// The batch is small, since the server buffers all its values at once.
constexpr size_t kDrawnAtOnce = 20;
/// A single server stores larger collections in pages of about this size.
constexpr double kPagedFrom = 4096, kBytesOfPage = 1300;
/// jemalloc gives larger blocks a page more than they take, so that they don't all begin on the same cache
/// lines.
constexpr double kLargeBlock = 14336, kPage = 4096;
/// An entry of a table has 3 or 4 bytes where a record of the log has its header and padding.
constexpr double kSavedByEntry = 36;
constexpr double kFilterBytes = 1.25, kFenceBytes = 8, kFilledBlockBytes = 3900;
constexpr std::string_view kFarAhead =
    "4102444800000";  // 2100: no key of a sample expires while it's measured

size_t room_of_group(int width) {
    return std::clamp(kBytesOfGroup >> std::min(width, 22), kMinOfGroup, kMaxOfGroup);
}

/// Draws random keys, and returns those that are new.
Result<std::vector<SampleKey>> draw_keys(CommandPipe& pipe, std::unordered_set<std::string>& seen) {
    const std::vector<std::string_view> draw{"RANDOMKEY"};
    const auto names = pipe.ask_all(std::vector(kDrawnAtOnce, draw));
    if (!names) return fail(names.error());
    std::vector<std::vector<std::string_view>> questions;
    for (const std::string& reply : *names) {
        const ReplyTree name = reply_tree(reply);
        if (name.kind == '-') return fail(ErrorKind::refused, name.text);
        const auto [kept, is_new] = seen.insert(name.text);
        if (!is_new) continue;
        questions.push_back({"DUMP", *kept});
        questions.push_back({"PTTL", *kept});
    }
    const auto replies = pipe.ask_all(questions);
    if (!replies) return fail(replies.error());
    std::vector<SampleKey> keys;
    for (size_t i = 0; i < questions.size(); i += 2) {
        ReplyTree payload = reply_tree((*replies)[i]);
        if (payload.kind == '-') return fail(ErrorKind::refused, payload.text);
        if (payload.text.empty()) continue;  // gone meanwhile
        const bool expires = !(*replies)[i + 1].starts_with(":-");
        keys.push_back({std::string(questions[i][1]), expires, std::move(payload.text)});
    }
    return keys;
}

/// Under `cluster-keyspace-scope node`, a Torc node counts and draws only the keys of its own slots.
Result<void> check_lists_all_keys(CommandPipe& pipe) {
    const auto scope = pipe.call({"CONFIG", "GET", "cluster-keyspace-scope"});
    if (!scope || (*scope)["cluster-keyspace-scope"].text != "node") return {};
    const auto id = pipe.call({"CLUSTER", "MYID"}), ranges = pipe.call({"CLUSTER", "SLOTS"});
    const auto is_of_another = [&id](const ReplyTree& range) {
        return range.items.size() > 2 && range.items[2].items.size() > 2 &&
               range.items[2].items[2].text != id->text;
    };
    if (!id || !ranges || std::ranges::none_of(ranges->items, is_of_another)) return {};
    return fail(
        ErrorKind::refused,
        "the source has `cluster-keyspace-scope node`, and so shows only a part of its cluster's keys: "
        "measure a file from `torc export` instead");
}

Result<DataSample> sample_database(CommandPipe& pipe) {
    const auto size = pipe.call({"DBSIZE"});
    if (!size) return fail(size.error());
    const auto keys = static_cast<size_t>(size->number());
    DataSample sample;
    ProgressBar bar("sample");
    std::unordered_set<std::string> seen;
    size_t bytes = 0;
    for (size_t count = 0; count < kMaxDrawn && seen.size() < keys; count += kDrawnAtOnce) {
        if (count >= kMinDrawn && bytes >= kEnoughDrawnBytes) break;
        bar.show(static_cast<double>(count) / kMaxDrawn);
        auto drawn = draw_keys(pipe, seen);
        if (!drawn) return fail(drawn.error());
        for (SampleKey& key : *drawn) {
            bytes += key.payload.size();
            sample.offer(std::move(key));
        }
    }
    sample.stands_for(static_cast<double>(keys));
    return sample;
}

/// Builds the index of a few slots to measure it, since its tables grow in steps.
double index_bytes(double records) {
    constexpr unsigned kTried = 32;
    // Fuller tables take as much per record.
    constexpr double kFullest = 4096;
    const double in_slot = std::min(records / kSlots, kFullest);
    if (in_slot <= 0) return 0;
    Reclaimer reclaimer;
    HashIndex::Context context{reclaimer, 0};
    std::vector<HashIndex> tables(kTried);
    std::vector<Record*> made;
    const auto count = static_cast<uint64_t>(in_slot * kTried);
    for (uint64_t i = 0; i < count; ++i) {
        char name[sizeof i];
        store_le(name, i);
        const std::string_view key(name, sizeof name);
        const uint64_t hash = hash64(key, 0);
        made.push_back(Record::create(key, ValueType::string, "", kNoExpiry));
        tables[hash >> 59].insert(hash, IndexEntry::resident(made.back()), context);
    }
    const auto bytes = static_cast<double>(context.bytes_delta);
    for (HashIndex& table : tables) table.clear(context);
    for (Record* record : made) Record::destroy(record);
    return count == 0 ? 0 : bytes / static_cast<double>(count) * records;
}

std::string plain_value_of(std::string_view payload) {
    constexpr size_t kTrailerBytes = 10;  // version and checksum
    if (payload.size() <= kTrailerBytes) return {};
    const std::string_view value = payload.substr(1, payload.size() - 1 - kTrailerBytes);
    PayloadReader from(value);
    const auto whole = from.string();  // a string, or a collection in one listpack
    return whole && from.at_end() ? *whole : std::string(value);
}

/// Returns the compressed size divided by the plain size, or 1 without keys. The payloads stand in for Torc's
/// own encodings. Parts of a collection that DUMP has compressed make the result too high.
double table_compression_of(std::span<const SampleKey> keys) {
    TableCompressor compressor;
    std::string block, frames;
    size_t plain_bytes = 0;
    const auto end_block = [&] {
        compressor.append_frame(frames, block, 0, 0);
        plain_bytes += block.size();
        block.clear();
    };
    for (const SampleKey& key : keys) {
        const std::string value = plain_value_of(key.payload);
        // A large collection is stored in pages, which are compressed one by one.
        const size_t piece = key.payload.starts_with('\0') ? value.size() + 1 : kTableBlockBytes;
        for (size_t at = 0; at == 0 || at < value.size(); at += piece) {
            const TableEntry entry{.key = {key.name}, .value = std::string_view(value).substr(at, piece)};
            if (!block.empty() && block.size() + table_entry_size(entry) > kTableBlockBytes) end_block();
            append_table_entry(block, entry);
        }
    }
    if (!block.empty()) end_block();
    return plain_bytes == 0 ? 1 : static_cast<double>(frames.size()) / static_cast<double>(plain_bytes);
}

}  // namespace

void DataSample::offer(SampleKey key) {
    const int width = std::bit_width(key.payload.size());
    Group& group = groups_[{key.payload.empty() ? uint8_t{0} : static_cast<uint8_t>(key.payload[0]), width}];
    ++keys_, ++all_keys_;
    ++group.keys;
    const auto bytes = static_cast<double>(key.payload.size());
    group.payload_bytes += bytes;
    SlotSample& slot = slots_[key_slot(key.name)];
    ++slot.keys;
    slot.payload_bytes += bytes;
    slot.largest_bytes = std::max(slot.largest_bytes, bytes);
    if (group.kept.size() < room_of_group(width)) {
        group.kept.push_back(std::move(key));
    } else if (const uint64_t place = random_.below(static_cast<uint64_t>(group.keys));
               place < group.kept.size()) {
        group.kept[place] = std::move(key);
    }
}

void DataSample::add_slot_bytes(std::vector<double>& bytes_by_slot) const {
    // Neither a few keys nor one large key say anything about the slot's other keys.
    constexpr double kMinKeysToExtrapolate = 10;
    for (size_t number = 0; number < slots_.size(); ++number) {
        const SlotSample& slot = slots_[number];
        const double scale = slot.keys < kMinKeysToExtrapolate ? 1 : all_keys_ / keys_;
        bytes_by_slot[number] += slot.largest_bytes + (slot.payload_bytes - slot.largest_bytes) * scale;
    }
}

Result<void> DataSample::measure(TrialServer& server, bool cluster, DataSize& size) const {
    const double all = keys_ == 0 ? 0 : all_keys_ / keys_;
    double pages = 0;
    for (const auto& [kind, group] : groups_) {
        const auto before = server.use();
        if (!before) return fail(before.error());
        double payload = 0, expiring = 0;
        for (const SampleKey& key : group.kept) {
            payload += static_cast<double>(key.payload.size());
            expiring += key.expires ? 1 : 0;
            const std::string_view at = key.expires ? kFarAhead : "0";
            if (auto sent = server.pipe().send({"RESTORE", key.name, at, key.payload, "REPLACE", "ABSTTL"});
                !sent)
                return sent;
        }
        const auto after = server.use();
        if (!after) return fail(after.error());
        if (server.pipe().refused() != 0)
            return fail(ErrorKind::refused,
                        fmt::format("Torc would refuse such values: {}", server.pipe().first_refusal()));
        const double of_sample = group.payload_bytes / payload * all;
        const double records = static_cast<double>(after->record_bytes - before->record_bytes) * of_sample;
        size.record_bytes += records;
        const double logged = static_cast<double>(after->log_bytes - before->log_bytes) * of_sample;
        size.log_bytes += logged;
        size.value_bytes += group.payload_bytes * all;
        const double keys = group.keys * all;
        if (kind.first != 0) size.unwritten_bytes += std::max(logged - keys * kPagedFrom, 0.0);
        size.expiring_keys += keys * expiring / static_cast<double>(group.kept.size());
        const bool paged = !cluster && kind.first != 0 && records / keys > kPagedFrom;
        if (paged) pages += records / kBytesOfPage;
        const double entries = keys + (paged ? records / kBytesOfPage : 0);
        const double plain = std::max(logged - entries * kSavedByEntry, entries);
        size.table_bytes += plain * table_compression_of(group.kept);
        size.table_index_bytes +=
            entries * kFilterBytes + std::min(entries, plain / kFilledBlockBytes) * kFenceBytes;
        if (!paged && records / keys > kLargeBlock) size.record_bytes += keys * kPage;
    }
    size.keys += all_keys_;
    size.records += all_keys_ + pages;
    size.index_bytes += index_bytes(all_keys_) + index_bytes(pages);
    return {};
}

Result<DataSample> sample_file(const std::string& path, bool& has_indexes) {
    const auto file = map_decompressed(path);
    if (!file) return fail(file.error());
    auto reader = RdbReader::open(file->bytes());
    if (!reader) return fail(reader.error().kind, fmt::format("{}: {}", path, reader.error().message));
    ProgressBar bar("read");
    DataSample sample;
    while (true) {
        auto entry = reader->next();
        if (!entry) return fail(entry.error().kind, fmt::format("{}: {}", path, entry.error().message));
        if (entry->kind == RdbReader::Entry::Kind::end) return sample;
        if (entry->kind == RdbReader::Entry::Kind::index) has_indexes = true;
        if (entry->kind != RdbReader::Entry::Kind::key) continue;
        bar.show(static_cast<double>(reader->position()) / static_cast<double>(file->bytes().size()));
        sample.offer({entry->key, entry->expire_at_ms != kNoExpiry, payload_of(*entry)});
    }
}

Result<std::vector<DataSample>> sample_server(CommandPipe& pipe) {
    if (const auto checked = check_whole_source(pipe); !checked) return fail(checked.error());
    if (const auto checked = check_lists_all_keys(pipe); !checked) return fail(checked.error());
    const auto keyspace = pipe.call({"INFO", "keyspace"});
    if (!keyspace) return fail(keyspace.error());
    std::vector<DataSample> samples;
    for (size_t at = 0; (at = keyspace->text.find("\ndb", at)) != std::string::npos; ++at) {
        if (auto selected = pipe.select(std::atoll(keyspace->text.c_str() + at + 3)); !selected)
            return fail(selected.error());
        auto sample = sample_database(pipe);
        if (!sample) return fail(sample.error());
        samples.push_back(std::move(*sample));
    }
    return samples;
}

}  // namespace torc
