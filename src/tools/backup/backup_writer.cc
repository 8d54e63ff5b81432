#include "tools/backup/backup_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "engine/format/segment_file.h"
#include "tools/backup/backup_files.h"
#include "tools/backup/moments.h"

namespace torc {
namespace {

std::vector<CatalogChain*> chains_of_plan(ChainPlan& plan) {
    std::vector<CatalogChain*> chains;
    if (plan.extended) chains.push_back(&*plan.extended);
    if (plan.added) chains.push_back(&*plan.added);
    return chains;
}

std::vector<ChainFile> files_to_copy(const CatalogChain& chain) {
    std::vector<ChainFile> files = chain.chain.files();
    std::erase_if(files, [&chain](const ChainFile& file) { return chain.checksums.contains(file.name); });
    return files;
}

/// 0 if no time can be restored.
int64_t last_restorable_ms(const Catalog& catalog) {
    const std::vector<TimeWindow> windows = restorable_windows(catalog);
    return windows.empty() ? 0 : windows.back().until_ms;
}

std::vector<NodeDescription::Member> members_of_last_backup(const Catalog& catalog) {
    std::vector<NodeDescription::Member> members;
    if (const auto moment = moment_at(catalog, last_restorable_ms(catalog)))
        for (const CatalogChain* chain : moment->chains) members.push_back({chain->node, chain->address});
    return members;
}

}  // namespace

Result<std::unique_ptr<BackupWriter>> BackupWriter::open(const CopyContext& context) {
    const std::string& directory = context.directory;
    if (context.disk.exists(path_in(directory, kManifestName)))
        return fail(ErrorKind::refused,
                    directory + " is a data directory; backups need a directory of their own");
    if (const auto made = context.disk.make_directory(directory); !made) return fail(made.error());
    auto lock = context.disk.lock_directory(directory);
    if (!lock && lock.error().kind == ErrorKind::busy)
        return fail(ErrorKind::busy, directory + " is in use by another torc backup");
    if (!lock) return fail(lock.error());
    auto catalog = load_catalog(context.disk, directory);
    if (!catalog && catalog.error().kind != ErrorKind::not_found) return fail(catalog.error());
    return std::make_unique<BackupWriter>(context, std::move(*lock),
                                          catalog ? std::move(*catalog) : Catalog());
}

BackupWriter::BackupWriter(const CopyContext& context, std::unique_ptr<DirectoryLock> lock, Catalog catalog)
    : context_(context), lock_(std::move(lock)), catalog_(std::move(catalog)), nodes_(context) {}

Result<BackupSummary> BackupWriter::run(std::optional<int64_t> keep_ms) {
    if (const auto connected = connect(); !connected) return fail(connected.error());
    // Only a newer base lets the old one be pruned.
    const int64_t max_age_ms = keep_ms.value_or(INT64_MAX);
    const auto histories = nodes_.seal(
        [&](const NodeHistory& history) { return needs_new_base(catalog_, history, max_age_ms); });
    if (!histories) return fail(histories.error());
    Plans plans = plan(*histories, max_age_ms);
    const auto counts = copy(plans, *histories);
    if (!counts) return fail(counts.error());
    auto summary = commit(std::move(plans));
    if (!summary) return summary;
    has_kept_leases_ = true;
    summary->counts = *counts;
    const auto removed = remove_old(summary->time_ms - keep_ms.value_or(0), keep_ms.has_value());
    if (!removed) return fail(removed.error());
    summary->removed_bytes = *removed;
    return summary;
}

Result<void> BackupWriter::connect() {
    if (auto connected = nodes_.connect(members_of_last_backup(catalog_)); !connected) return connected;
    const Catalog& source = nodes_.identity();
    if (catalog_.chains.empty()) {
        catalog_.is_cluster = source.is_cluster;
        catalog_.source_id = source.source_id;
    } else if (catalog_.source_id != source.source_id) {
        return fail(ErrorKind::exists,
                    fmt::format("{} holds the backups of another {}; use a new directory", context_.directory,
                                catalog_.is_cluster ? "cluster" : "server"));
    }
    if (!std::exchange(is_first_run_, false)) return {};
    end_chains_with_missing_files();
    for (const auto& [node, link] : nodes_.links())
        if (!link->description().has_log)
            context_.on_warning(link->address() +
                                " has its log off: it writes all its data first, and logs while this runs");
    return {};
}

/// More log would be useless after such a gap, so the node gets a new base.
void BackupWriter::end_chains_with_missing_files() {
    for (CatalogChain& entry : catalog_.chains) {
        if (entry.chain.is_ended || last_chain_of(catalog_, entry.node) != &entry) continue;
        for (const ChainFile& file : entry.chain.files()) {
            const auto present =
                check_file_size(context_.disk, stored_path(context_.directory, entry, file.name), file.bytes);
            if (present) continue;
            context_.on_warning(present.error().message + ", so a new base is copied");
            entry.chain.is_ended = true;
            break;
        }
    }
}

BackupWriter::Plans BackupWriter::plan(const NodeGroup::Histories& histories, int64_t max_age_ms) {
    Plans plans;
    for (const auto& [node, history] : histories) {
        const NodeLink& link = *nodes_.links().at(node);
        ChainPlan planned = plan_chains(catalog_, history, link.address(), max_age_ms);
        const CatalogChain* const last =
            planned.extended ? &*planned.extended : last_chain_of(catalog_, node);
        if (planned.added && last != nullptr && link.description().retention_seconds != 0) {
            const int64_t resumes_ms = planned.added->chain.bases.front().time_ms;
            if (resumes_ms > last->chain.until_ms + 1)
                context_.on_warning(fmt::format("{} doesn't have its log from {} to {}", link.address(),
                                                iso_time(last->chain.until_ms), iso_time(resumes_ms)));
        }
        plans[node] = std::move(planned);
    }
    return plans;
}

Result<CopyCounts> BackupWriter::copy(Plans& plans, const NodeGroup::Histories& histories) {
    uint64_t total_bytes = 0;
    for (auto& [node, planned] : plans)
        for (const CatalogChain* chain : chains_of_plan(planned))
            total_bytes += bytes_of(files_to_copy(*chain));
    FileCopier copier(context_, total_bytes, [this] { keep_alive(); });
    for (const auto& [node, history] : histories) {
        ChainPlan& planned = plans.at(node);
        const bool has_plan = planned.extended || planned.added;
        const auto copied =
            has_plan ? copy_node(copier, planned, history) : fail(ErrorKind::refused, "the node has no base");
        if (copied) continue;
        const bool is_local = has_plan && !nodes_.links().at(node)->has_failed();
        if (is_local || context_.is_stopped() || plans.size() == 1) return fail(copied.error());
        nodes_.leave_out(node, copied.error());
        plans.erase(node);
    }
    return copier.counts();
}

Result<void> BackupWriter::copy_node(FileCopier& copier, ChainPlan& plan, const NodeHistory& history) {
    FileCopier::Checksums known;
    for (const CatalogChain& entry : catalog_.chains)
        if (entry.node == history.node && entry.run_id == history.run_id)
            known.insert(entry.checksums.begin(), entry.checksums.end());
    for (CatalogChain* chain : chains_of_plan(plan)) {
        const std::vector<ChainFile> files = files_to_copy(*chain);
        if (auto copied = copier.copy(*nodes_.links().at(history.node), *chain, files, known); !copied)
            return copied;
        for (const ChainFile& file : files) known[file.name] = chain->checksums.at(file.name);
    }
    return {};
}

/// An incomplete backup is stored too, so that the next run needn't copy the same log. No window includes it.
Result<BackupSummary> BackupWriter::commit(Plans plans) {
    BackupSummary summary;
    summary.nodes = plans.size();
    summary.missing_nodes = nodes_.missing().size();
    summary.time_ms = INT64_MAX;
    const int64_t previous_ms = last_restorable_ms(catalog_);
    Catalog next = catalog_;
    for (auto& [node, planned] : plans) {
        apply_plan(next, std::move(planned));
        const CatalogChain& last = *last_chain_of(next, node);
        summary.time_ms = std::min(summary.time_ms, last.chain.until_ms);
        for (const auto& [name, checksum] : last.checksums) summary.has_damage |= checksum.has_damage;
    }
    if (const auto stored = store_catalog(context_.disk, context_.directory, next, true); !stored)
        return fail(stored.error());
    catalog_ = std::move(next);
    const auto moment = moment_at(catalog_, summary.time_ms);
    summary.gap = warn_of_gaps(previous_ms);
    for (const auto& [node, planned] : plans) {
        NodeLink& link = *nodes_.links().at(node);
        link.note_copied(last_chain_of(catalog_, node)->chain.end().lsn);
        if (moment) (void)link.report_done(summary.gap);
    }
    if (!moment) return fail(ErrorKind::refused, "the backup is incomplete: " + moment.error().message);
    return summary;
}

/// Nodes without log-retention keep no log between two runs of the tool, so gaps are normal there.
std::optional<TimeWindow> BackupWriter::warn_of_gaps(int64_t since_ms) const {
    const bool retains = std::ranges::any_of(
        nodes_.links(), [](const auto& link) { return link.second->description().retention_seconds != 0; });
    if (since_ms == 0 || (!retains && !has_kept_leases_)) return std::nullopt;
    std::optional<TimeWindow> all;
    const std::vector<TimeWindow> windows = restorable_windows(catalog_);
    for (const auto& [before, after] : std::views::pairwise(windows)) {
        const TimeWindow gap{before.until_ms + 1, after.from_ms - 1};
        if (gap.from_ms <= since_ms) continue;
        context_.on_warning(fmt::format("the history has a gap from {} to {}, which can't be restored: {}",
                                        iso_time(gap.from_ms), iso_time(gap.until_ms),
                                        moment_at(catalog_, gap.from_ms).error().message));
        all = TimeWindow{all.value_or(gap).from_ms, gap.until_ms};
    }
    return all;
}

Result<uint64_t> BackupWriter::prune(int64_t from_ms) {
    if (catalog_.number == 0) return fail(ErrorKind::not_found, context_.directory + " has no catalog");
    return remove_old(from_ms, true);
}

Result<uint64_t> BackupWriter::remove_old(int64_t from_ms, bool is_pruning) {
    Catalog next = catalog_;
    if (is_pruning && prune_catalog(next, from_ms) != 0) {
        if (const auto stored = store_catalog(context_.disk, context_.directory, next, false); !stored)
            return fail(stored.error());
        catalog_ = std::move(next);
    }
    // The unfinished copy of a node that has failed is kept for the next run.
    std::set<uint64_t> spared = nodes_.missing();
    std::erase_if(spared, [this](uint64_t node) {
        return context_.disk.list(partial_folder(context_.directory, node))
            .value_or(std::vector<std::string>())
            .empty();
    });
    return remove_unused_files(context_.disk, context_.directory, catalog_, spared);
}

}  // namespace torc
