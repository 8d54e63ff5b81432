#include "keyspace/cluster_state/delta_backlog.h"

#include <cstdlib>
#include <mutex>
#include <ranges>

#include "base/prefetch.h"
#include "bus/bus_message.h"
#include "repl/cell/cell_delta.h"

namespace torc {
namespace {

constexpr size_t kBacklogBlockBytes = 24 << 10;
constexpr int64_t kBacklogBlockMs = 1000;

}  // namespace

void DeltaBacklog::Shard::drop_first() {
    bytes -= blocks.front().bytes();
    blocks.erase(blocks.begin());
    if (blocks.empty()) blocks.shrink_to_fit();
}

template <class Visit>
void DeltaBacklog::Shard::walk_back(std::string_view key, int64_t oldest_ms, const Visit& visit) const {
    for (const Block& block : std::views::reverse(blocks)) {
        for (const Entry& entry : std::views::reverse(block.entries)) {
            if (entry.origin.now_ms < oldest_ms) return;
            std::string_view rest = std::string_view(block.changes).substr(entry.offset);
            const Change change = *next_change(rest);
            if (change.key == key && !visit(change.cell, entry.origin)) return;
        }
    }
}

void DeltaBacklog::add(ShardId shard, std::string_view key, std::string_view delta, const Origin& origin) {
    Shard& kept = shards_[shard];
    const std::lock_guard guard(kept.lock);
    if (kept.run.thread != origin.thread) kept.run = origin;
    const bool goes_on = !kept.blocks.empty() && kept.blocks.back().changes.size() < kBacklogBlockBytes &&
                         origin.now_ms - kept.blocks.back().entries.front().origin.now_ms < kBacklogBlockMs;
    const bool follows_full =
        !goes_on && !kept.blocks.empty() && kept.blocks.back().changes.size() >= kBacklogBlockBytes;
    const size_t expected_entries = follows_full ? kept.blocks.back().entries.size() : 0;
    Block& block = goes_on ? kept.blocks.back() : kept.blocks.emplace_back();
    const size_t before = goes_on ? block.bytes() : 0;
    if (follows_full) {
        block.changes.reserve(kBacklogBlockBytes + kBacklogBlockBytes / 8);
        block.entries.reserve(expected_entries + expected_entries / 8);
    }
    block.entries.push_back({block.changes.size(), origin});
    append_change(block.changes, key, delta);
    prefetch_for_append(block.changes.data() + block.changes.size(), key.size() + delta.size());
    if (block.bytes() == before) return;
    kept.bytes += block.bytes() - before;
    while (kept.bytes > max_bytes_) kept.drop_first();
}

void DeltaBacklog::append_under_way(std::string& changes, ShardId shard, std::string_view key,
                                    const Origin& next) const {
    const Shard& kept = shards_[shard];
    const std::lock_guard guard(kept.lock);
    const int64_t oldest_ms = next.now_ms - kUnderWayMs;
    if (kept.run.thread == next.thread && kept.run.now_ms < oldest_ms) return;
    std::vector<std::string_view> deltas;
    kept.walk_back(key, oldest_ms, [&](std::string_view delta, const Origin& origin) {
        if (origin.thread == next.thread || origin.thread == nullptr) return false;
        deltas.push_back(delta);
        return true;
    });
    for (const std::string_view delta : std::views::reverse(deltas)) append_change(changes, key, delta);
}

bool DeltaBacklog::append_since(std::string& changes, ShardId shard, std::string_view key, uint64_t from,
                                uint64_t to) const {
    const Shard& kept = shards_[shard];
    const std::lock_guard guard(kept.lock);
    std::vector<std::string_view> deltas;
    uint64_t reached = 0;
    bool passes_end = false;
    kept.walk_back(key, INT64_MIN, [&](std::string_view bytes, const Origin&) {
        const CellDelta delta = *read_delta(bytes);
        if (!deltas.empty() && delta.digest_after != reached) return false;  // a whole cell came between
        deltas.push_back(bytes);
        passes_end |= delta.digest_after == to;
        reached = delta.digest_before;
        return reached != from;
    });
    if (!passes_end || reached != from) return false;
    for (const std::string_view delta : std::views::reverse(deltas)) append_change(changes, key, delta);
    return true;
}

size_t DeltaBacklog::trim(int64_t now_ms, size_t max_bytes) {
    max_bytes_ = max_bytes;
    for (int64_t kept_ms = kKeptMs;; kept_ms = kept_ms * 2 / 3) {
        size_t bytes = 0;
        for (Shard& kept : shards_) {
            if (kept.bytes.load(std::memory_order_relaxed) == 0) continue;
            const std::lock_guard guard(kept.lock);
            // The clock may have been set back.
            while (!kept.blocks.empty() &&
                   std::abs(now_ms - kept.blocks.front().entries.back().origin.now_ms) >= kept_ms)
                kept.drop_first();
            bytes += kept.bytes;
        }
        if (bytes <= max_bytes || kept_ms == 0) return bytes;
    }
}

}  // namespace torc
