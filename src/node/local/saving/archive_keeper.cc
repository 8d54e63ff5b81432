#include "node/local/saving/archive_keeper.h"

#include <algorithm>

#include "base/hashing/hash.h"
#include "base/io/log.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/core/node_core.h"

namespace torc {
namespace {

constexpr int64_t kRetentionEveryNs = 250'000'000;

}  // namespace

uint64_t archive_owner(const NodeCore& node) {
    return node.cluster != nullptr ? node.cluster->self : node.store->segments().directory_id();
}

int64_t log_clock_ms(const NodeCore& node) {
    const int64_t max_ms = node.environment.clock.max_log_ms();
    return std::min(node.environment.clock.wall_ms(), max_ms);
}

ArchiveKeeper::Parts::Parts(NodeCore& node, NodeHistory identity)
    : archive(node.store->segments(), node.store->log(), std::move(identity)),
      retention(archive, node.environment.clock) {}

void ArchiveKeeper::start(bool has_gaps, std::string functions) {
    NodeHistory identity;
    identity.node = archive_owner(node_);
    identity.run_id =
        hash64(std::to_string(node_.environment.clock.wall_us()), node_.environment.random_seed);
    if (node_.cluster != nullptr)
        for (const auto& [prefix, factor] : node_.cluster->placement.factors())
            identity.prefix_factors.push_back(static_cast<uint8_t>(factor));
    RetentionTerms terms = configured_terms();
    if (!node_.wants_log() && terms.window_ms != 0)
        log_warning("log-retention has no effect while the log is off (appendonly no and save \"\")");
    const std::lock_guard guard(mutex_);
    parts_ = std::make_unique<Parts>(node_, std::move(identity));
    parts_->archive.open(has_gaps);
    if (!node_.store->log_enabled()) parts_->archive.end_chain("the log is off");
    parts_->archive.note_functions({log_clock_ms(node_), std::move(functions)});
    // The first base must come before the first command, or that command could not be undone.
    terms.may_begin = node_.store->log_enabled();
    if (terms.window_ms == 0 || parts_->archive.live_chain() != nullptr) return;
    note_ring();
    publish(parts_->retention.step(log_clock_ms(node_), terms));
}

RetentionTerms ArchiveKeeper::configured_terms() const {
    RetentionTerms terms;
    terms.window_ms = std::stoll(node_.config.text("log-retention")) * 1000;
    terms.max_bytes = std::stoull(node_.config.text("log-retention-size"));
    if (terms.max_bytes == 0 && terms.window_ms != 0) {
        const auto free = node_.environment.disk.free_bytes(node_.store->segments().directory());
        terms.max_bytes = free.value_or(UINT64_MAX) / 2 + own_bytes() / 2;
    }
    return terms;
}

bool ArchiveKeeper::step(std::optional<Lsn> pinned_from, bool is_disk_short) {
    {
        const std::lock_guard guard(mutex_);
        parts_->archive.collect();
        continue_copying();
        note_ring();
    }
    const int64_t now_ns = node_.environment.clock.monotonic_ns();
    const bool is_urgent = is_disk_short && has_chains();
    if (!is_urgent && looked_at_ns_ != 0 && now_ns - looked_at_ns_ < kRetentionEveryNs) return false;
    looked_at_ns_ = now_ns;
    // CONFIG SET takes our mutex while it holds the configuration's, so these come first.
    RetentionTerms terms = configured_terms();
    const bool wants_log = node_.wants_log();

    const std::lock_guard guard(mutex_);
    if (has_borrowed_log() && (wants_log || !pinned_from)) return_log(wants_log);
    if (has_borrowed_log()) terms.window_ms = 0;
    terms.pinned_from = pinned_from;
    terms.may_begin = node_.store->log_enabled() && !is_disk_short;
    const bool makes_room = is_disk_short && !parts_->archive.history().chains.empty() &&
                            (parts_->archive.has_copies() || parts_->archive.own_bytes() != 0);
    if (makes_room) {
        log_warning("The disk is nearly full: the retained log of {} MB is removed{}",
                    parts_->archive.own_bytes() >> 20, pinned_from ? ", and running backups fail" : "");
        parts_->archive.drop_all();
        if (parts_->archive.has_copies()) parts_->retention.postpone_base();
    }
    publish(parts_->retention.step(log_clock_ms(node_), terms));
    return makes_room;
}

void ArchiveKeeper::continue_copying() {
    if (const auto copied = parts_->archive.copy_step(); !copied) {
        log_warning("The retained log can't take a base: {}", copied.error().message);
        parts_->retention.postpone_base();
    }
    if (parts_->archive.is_copying() && node_.maintenance_wanted) node_.maintenance_wanted();
}

Result<std::shared_ptr<File>> ArchiveKeeper::open_file(const std::string& path) {
    auto file = node_.environment.disk.open(path, false);
    if (file || file.error().kind != ErrorKind::not_found) return file;
    const std::lock_guard guard(mutex_);  // not earlier, since a seal holds it for long
    return parts_->archive.open_file(path);
}

void ArchiveKeeper::publish(uint64_t own_bytes) {
    const std::vector<Chain>& chains = parts_->archive.history().chains;
    const auto oldest = std::ranges::find_if(chains, [](const Chain& chain) { return !chain.bases.empty(); });
    oldest_ms_ = oldest == chains.end() ? 0 : oldest->bases.front().time_ms;
    own_bytes_ = own_bytes;
}

/// `ring` is null on a single server.
void ArchiveKeeper::note_misdated_times(const RingState* ring) {
    const Chain* const chain = parts_->archive.live_chain();
    if (chain == nullptr) return;
    const int64_t history_ms = std::max(chain->until_ms, ms_of_lsn(node_.store->log().last_lsn()));
    const int64_t now_ms = node_.environment.clock.wall_ms();
    const auto times = parts_->misdating.look(now_ms, history_ms);
    if (!times) return;
    log_warning("The clock was set back: `torc restore --at` may miss the changes of the next {} s",
                (history_ms - now_ms) / 1000);
    parts_->archive.note_ring(times->note());
    // The last note before a moment must be its ring.
    if (ring != nullptr) parts_->archive.note_ring({times->from_ms, encode_ring(*ring)});
}

void ArchiveKeeper::note_ring() {
    if (node_.cluster == nullptr) return note_misdated_times(nullptr);
    const auto topology = node_.cluster->topology();
    const auto note = [this](int64_t at_ms, const RingState& ring) {
        if (ring.cluster_id == 0 ||
            (noted_ring_.first == ring.cluster_id && noted_ring_.second >= ring.epoch))
            return;
        noted_ring_ = {ring.cluster_id, ring.epoch};
        parts_->archive.note_ring({at_ms, encode_ring(ring)});
    };
    // A swap decides which database a restored key is in, so it needs its exact time.
    for (const auto& [at_ms, ring] : node_.cluster->swaps.take_adopted())
        note(std::min(at_ms, log_clock_ms(node_)), ring);
    note(log_clock_ms(node_), topology->ring->state());
    if (topology->ring->state().cluster_id != 0) note_misdated_times(&topology->ring->state());
}

Result<void> ArchiveKeeper::seal(bool with_base) {
    const std::lock_guard guard(mutex_);
    if (!node_.store->log_enabled()) {
        log_notice("The log is switched on for as long as a backup runs");
        is_log_borrowed_ = true;
        if (auto switched = node_.store->set_log_enabled(true); !switched) {
            is_log_borrowed_ = false;
            return switched;
        }
    }
    note_ring();
    auto sealed = parts_->archive.seal(log_clock_ms(node_), with_base, false);
    publish(own_bytes());
    return sealed;
}

void ArchiveKeeper::return_log(bool is_wanted) {
    if (!is_wanted) {
        parts_->archive.drop_all();
        (void)node_.store->set_log_enabled(false);
        log_notice("No backup runs any more, so the log is off again");
    }
    is_log_borrowed_ = false;
}

void ArchiveKeeper::note_functions(ChainNote note) {
    const std::lock_guard guard(mutex_);
    parts_->archive.note_functions(std::move(note));
}

std::string ArchiveKeeper::encoded_history() {
    const std::lock_guard guard(mutex_);
    return encode_node_history(parts_->archive.history());
}

bool ArchiveKeeper::has_chains() {
    const std::lock_guard guard(mutex_);
    return !parts_->archive.history().chains.empty();
}

Result<void> ArchiveKeeper::switch_log(bool on) {
    const std::lock_guard guard(mutex_);
    if (has_borrowed_log()) {
        is_log_borrowed_ = !on;
        return {};
    }
    if (!on) parts_->archive.end_chain("the log is switched off");
    return node_.store->set_log_enabled(on);
}

}  // namespace torc
