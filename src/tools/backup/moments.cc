#include "tools/backup/moments.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <map>
#include <set>
#include <utility>

#include "engine/archive/misdated_times.h"

namespace torc {
namespace {

using ChainsByNode = std::map<uint64_t, const CatalogChain*>;

/// A node's chains overlap where a new base begins. The later one has less log to replay.
ChainsByNode chains_covering(const Catalog& catalog, int64_t time_ms) {
    ChainsByNode covering;
    for (const CatalogChain& entry : catalog.chains)
        if (entry.chain.covers(time_ms)) covering[entry.node] = &entry;
    return covering;
}

/// A node that joined later may have known no ring at that time, or that of another cluster.
std::optional<RingState> newest_ring(const ChainsByNode& chains, uint64_t cluster_id, int64_t time_ms) {
    std::optional<RingState> newest;
    for (const auto& [node, entry] : chains) {
        const std::vector<ChainNote>& notes = entry->chain.rings;
        if (notes.empty() || notes.front().time_ms > time_ms) continue;
        auto ring = decode_ring(note_at(notes, time_ms));
        if (ring && ring->cluster_id == cluster_id && (!newest || ring->epoch > newest->epoch))
            newest = std::move(*ring);
    }
    return newest;
}

/// The number of shards for which the chains may lack a write that a majority has acknowledged. During a
/// move, the present owners have all such writes.
unsigned count_short_shards(const RingTable& ring, const ChainsByNode& chains) {
    std::set<Copies> factors = {kAllOwners};
    for (const auto& [node, entry] : chains)
        factors.insert(entry->prefix_factors.begin(), entry->prefix_factors.end());
    unsigned short_shards = 0;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        const auto owners = ring.owners(static_cast<ShardId>(shard));
        const auto is_short = [&](Copies factor) {
            unsigned replicas = 0, present = 0;
            for (const NodeId owner : owners) {
                if (factor != kAllOwners && ring.rank(owners, owner) >= factor) continue;
                ++replicas;
                present += chains.contains(owner) ? 1 : 0;
            }
            return present < (replicas + 1) / 2;
        };
        short_shards += owners.empty() || std::ranges::any_of(factors, is_short) ? 1 : 0;
    }
    return short_shards;
}

Result<MomentFile> verified_file(Disk& disk, const std::string& directory, const CatalogChain& chain,
                                 const ChainFile& file, CheckDepth depth) {
    const auto checksum = chain.checksums.find(file.name);
    if (checksum == chain.checksums.end())
        return fail(ErrorKind::corrupt, fmt::format("{} of {} was not copied", file.name, chain.address));
    MomentFile found{file.name, stored_path(directory, chain, file.name), checksum->second.has_damage,
                     file.bytes};
    if (depth == CheckDepth::sizes) found.unverified_checksum = checksum->second.value;
    const auto intact = depth == CheckDepth::sizes
                            ? check_file_size(disk, found.path, file.bytes)
                            : verify_file(disk, found.path, file.bytes, checksum->second.value);
    if (!intact) return fail(intact.error());
    return found;
}

Result<std::vector<MomentSegment>> verified_log(Disk& disk, const std::string& directory,
                                                const CatalogChain& chain, std::span<const ChainSegment> log,
                                                const TimeWindow& window, CheckDepth depth) {
    std::vector<MomentSegment> segments;
    for (const ChainSegment& segment : log) {
        if (ms_of_lsn(segment.lowest_lsn) > window.until_ms) break;
        if (ms_of_lsn(segment.highest_lsn) < window.from_ms) continue;
        auto file = verified_file(disk, directory, chain, file_of(segment), depth);
        if (!file) return fail(file.error());
        segments.push_back({std::move(*file), segment});
    }
    return segments;
}

}  // namespace

std::string iso_time(int64_t time_ms) {
    return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(static_cast<std::time_t>(time_ms / 1000)),
                       time_ms % 1000);
}

Result<Moment> moment_at(const Catalog& catalog, int64_t time_ms) {
    ChainsByNode chains = chains_covering(catalog, time_ms);
    Moment moment;
    if (catalog.is_cluster) moment.ring = newest_ring(chains, catalog.source_id, time_ms);
    if (chains.empty() || (catalog.is_cluster && !moment.ring))
        return fail(ErrorKind::not_found, "no log covers that time");
    if (moment.ring) {
        const RingTable ring(*moment.ring);
        std::erase_if(chains, [&ring](const auto& chain) { return !ring.is_member(chain.first); });
        std::vector<std::string> names;
        for (const RingMember& member : ring.state().members) {
            if (chains.contains(member.id)) continue;
            moment.missing.push_back(member.id);
            names.push_back(node_name(member.id));
        }
        if (const unsigned short_shards = count_short_shards(ring, chains); short_shards != 0)
            return fail(
                ErrorKind::not_found,
                fmt::format("{} of {} shards have too few replicas at that time, without the log of {}",
                            short_shards, kShards, fmt::join(names, " and ")));
    }
    moment.chains.reserve(chains.size());
    for (const auto& [node, entry] : chains) moment.chains.push_back(entry);
    return moment;
}

std::optional<int64_t> misdated_since(const Catalog& catalog, int64_t time_ms) {
    std::optional<int64_t> since_ms;
    std::set<uint64_t> misdated;
    for (const CatalogChain& entry : catalog.chains) {
        for (const ChainNote& note : entry.chain.rings) {
            const MisdatedTimes times = MisdatedTimes::of(note);
            if (!times.contains(time_ms)) continue;
            since_ms = std::min(since_ms.value_or(times.from_ms), times.from_ms);
            misdated.insert(entry.node);
        }
    }
    if (!since_ms) return std::nullopt;
    Catalog others = catalog;
    std::erase_if(others.chains, [&](const CatalogChain& entry) { return misdated.contains(entry.node); });
    return moment_at(others, time_ms) ? std::nullopt : since_ms;
}

std::vector<TimeWindow> restorable_windows(const Catalog& catalog) {
    std::set<int64_t> changes;  // moment_at() has one outcome from each of these times until the next
    for (const CatalogChain& entry : catalog.chains) {
        for (const ChainBase& base : entry.chain.bases) changes.insert(base.time_ms);
        for (const ChainNote& ring : entry.chain.rings) changes.insert(ring.time_ms);
        changes.insert(entry.chain.until_ms + 1);
    }
    std::vector<TimeWindow> windows;
    bool is_open = false;
    for (const int64_t time_ms : changes) {
        if (is_open) windows.back().until_ms = time_ms - 1;
        const bool is_restorable = moment_at(catalog, time_ms).has_value();
        if (is_restorable && !is_open) windows.push_back({time_ms, time_ms});
        is_open = is_restorable;
    }
    return windows;
}

Result<MomentFiles> files_at(Disk& disk, const std::string& directory, const CatalogChain& chain,
                             int64_t time_ms, CheckDepth depth) {
    if (!chain.chain.covers(time_ms))
        return fail(ErrorKind::not_found,
                    fmt::format("the log of {} doesn't cover that time", chain.address));
    MomentFiles files;
    files.base = *chain.chain.base_at(time_ms);
    files.functions = note_at(chain.chain.functions, time_ms);
    for (const ChainFile& file : files_of(files.base)) {
        auto found = verified_file(disk, directory, chain, file, depth);
        if (!found) return fail(found.error());
        files.base_files.push_back(std::move(*found));
    }
    auto log =
        verified_log(disk, directory, chain, chain.chain.log_after(files.base.lsn()), {0, time_ms}, depth);
    if (!log) return fail(log.error());
    files.log = std::move(*log);
    return files;
}

Result<std::vector<MomentSegment>> log_within(Disk& disk, const std::string& directory,
                                              const CatalogChain& chain, const TimeWindow& window) {
    return verified_log(disk, directory, chain, chain.chain.log, window, CheckDepth::contents);
}

}  // namespace torc
