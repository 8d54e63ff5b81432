#include "tools/backup/retained_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "tools/backup/chain_plan.h"
#include "tools/backup/file_copier.h"
#include "tools/backup/node_group.h"

namespace torc {
namespace {

using FilesOfChain = std::function<std::vector<ChainFile>(const Chain&)>;

/// The whole history of all nodes, without any checksum.
Result<Catalog> list_retained(NodeGroup& nodes) {
    if (const auto connected = nodes.connect(); !connected) return fail(connected.error());
    std::vector<std::pair<uint64_t, Error>> without;
    for (const auto& [node, link] : nodes.links()) {
        const NodeDescription& facts = link->description();
        if (facts.has_log && facts.retention_seconds != 0) continue;
        const char* const why = facts.has_log ? "log-retention is 0" : "its log is off";
        without.emplace_back(node, Error{ErrorKind::refused,
                                         fmt::format("{} retains no log, because {}", link->address(), why)});
    }
    if (without.size() == nodes.links().size()) return fail(without.front().second);
    for (const auto& [node, why] : without) nodes.leave_out(node, why);
    const auto histories =
        nodes.seal([](const NodeHistory& history) { return history.chains.back().bases.empty(); });
    if (!histories) return fail(histories.error());
    Catalog catalog = nodes.identity();
    for (const auto& [node, history] : *histories) {
        for (const Chain& chain : history.chains) {
            if (chain.bases.empty()) continue;
            catalog.chains.push_back(
                {node, nodes.links().at(node)->address(), history.run_id, history.prefix_factors, chain, {}});
        }
    }
    return catalog;
}

/// Removes the chains of nodes that fail.
Result<void> copy_retained(const CopyContext& context, NodeGroup& nodes, Catalog& catalog,
                           const FilesOfChain& files_of_chain) {
    uint64_t total_bytes = 0;
    for (const CatalogChain& entry : catalog.chains) total_bytes += bytes_of(files_of_chain(entry.chain));
    FileCopier copier(context, total_bytes, [&nodes] { nodes.keep_alive(); });
    for (CatalogChain& entry : catalog.chains) {
        if (nodes.missing().contains(entry.node)) continue;
        NodeLink& link = *nodes.links().at(entry.node);
        auto copied = copier.copy(link, entry, files_of_chain(entry.chain), {});
        if (copied) continue;
        if (!link.has_failed() || context.is_stopped() || nodes.links().size() == 1) return copied;
        nodes.leave_out(entry.node, copied.error());
    }
    std::erase_if(catalog.chains,
                  [&nodes](const CatalogChain& entry) { return nodes.missing().contains(entry.node); });
    return {};
}

/// Keeps one base and the log that the time needs.
CatalogChain chain_for_moment(const CatalogChain& whole, int64_t time_ms) {
    const NodeHistory origin{whole.node, whole.run_id, whole.prefix_factors, {}};
    CatalogChain entry = chain_from_base(origin, whole.chain, *whole.chain.base_at(time_ms), whole.address);
    std::erase_if(entry.chain.log,
                  [time_ms](const ChainSegment& segment) { return ms_of_lsn(segment.lowest_lsn) > time_ms; });
    entry.chain.until_ms = time_ms;
    return entry;
}

std::string windows_as_text(const std::vector<TimeWindow>& windows) {
    std::vector<std::string> texts;
    texts.reserve(windows.size());
    for (const TimeWindow& window : windows)
        texts.push_back(fmt::format("{} to {}", iso_time(window.from_ms), iso_time(window.until_ms)));
    return texts.empty() ? "no time" : fmt::format("{}", fmt::join(texts, " and "));
}

}  // namespace

Result<Catalog> fetch_retained_moment(const CopyContext& context, int64_t time_ms) {
    NodeGroup nodes(context);
    const auto whole = list_retained(nodes);
    if (!whole) return fail(whole.error());
    const std::vector<TimeWindow> windows = restorable_windows(*whole);
    if (!windows.empty()) time_ms = std::min(time_ms, windows.back().until_ms);
    const auto moment = moment_at(*whole, time_ms);
    if (!moment)
        return fail(ErrorKind::not_found, fmt::format("{}; the retained log has {}", moment.error().message,
                                                      windows_as_text(windows)));
    Catalog catalog = nodes.identity();
    for (const CatalogChain* chain : moment->chains)
        catalog.chains.push_back(chain_for_moment(*chain, time_ms));
    if (const auto copied = copy_retained(context, nodes, catalog, &Chain::files); !copied)
        return fail(copied.error());
    if (const auto left = moment_at(catalog, time_ms); !left) return fail(left.error());
    return catalog;
}

Result<Catalog> fetch_retained_log(const CopyContext& context, int64_t from_ms) {
    NodeGroup nodes(context);
    auto catalog = list_retained(nodes);
    if (!catalog) return catalog;
    const auto copied = copy_retained(context, nodes, *catalog, [from_ms](const Chain& chain) {
        std::vector<ChainFile> files;
        for (const ChainSegment& segment : chain.log)
            if (ms_of_lsn(segment.highest_lsn) >= from_ms) files.push_back(file_of(segment));
        return files;
    });
    if (!copied) return fail(copied.error());
    return catalog;
}

}  // namespace torc
