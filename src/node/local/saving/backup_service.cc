#include "node/local/saving/backup_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "commands/functions.h"
#include "commands/node_view.h"
#include "engine/archive/file_checksum.h"
#include "engine/format/segment_file.h"
#include "engine/table/table_format.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "rdb/function_payload.h"

namespace torc {
namespace {

constexpr int64_t kKeepEarlyBaseNs = 5'000'000'000;

Result<std::string> read_archived_range(ArchiveKeeper& keeper, const std::string& directory,
                                        const BackupAccess::RangeRequest& range) {
    const auto file = keeper.open_file(path_in(archive_folder(directory, range.chain), range.name));
    if (!file) return fail(file.error().kind, "ERR " + file.error().message);
    std::string bytes(range.bytes, '\0');
    const auto read = (*file)->read_at(range.offset, bytes);
    if (!read) return fail(read.error().kind, "ERR " + read.error().message);
    bytes.resize(*read);
    if (range.wants_hash) return fmt::format("{:016x}", hash_of_block(bytes));
    return bytes;
}

}  // namespace

BackupService::BackupService(NodeCore& node)
    : node_(node),
      last_backup_(node.environment.disk, node.environment.clock),
      leases_(node.environment.clock,
              node.environment.random_seed + static_cast<uint64_t>(node.environment.clock.wall_us())) {}

void BackupService::start(bool has_gaps) {
    note_setup();
    std::string definitions;
    {
        const std::lock_guard guard(mutex_);
        definition_notes_.clear();  // those of the start lack what was read after them
        definitions = dumped_definitions();
    }
    keeper_.start(has_gaps, std::move(definitions));
    last_backup_.open(node_.store->segments().directory());
}

// ---- the maintenance thread

bool BackupService::step(bool is_disk_short) {
    restored_setup_.step();
    archive_definitions();
    serve_seals();
    std::optional<Lsn> pinned_from;
    {
        const std::lock_guard guard(mutex_);
        if (leases_.expire() != 0)
            log_notice("A backup has stopped without closing its lease, which ends now");
        pinned_from = leases_.pinned_from();
        std::erase_if(awaited_, [this](const auto& awaited) {
            return awaited.second.answer && !node_.clients.visit(awaited.first, [](ClientCore&) {});
        });
    }
    if (serve_early_base()) pinned_from = 0;
    if (keeper_.step(pinned_from, is_disk_short)) {
        const std::lock_guard guard(mutex_);
        leases_.revoke_all();
    }
    return !is_disk_short && keeper_.has_chains();
}

/// Users and settings change in many places, also by other nodes' messages, so they are compared here.
void BackupService::note_setup() {
    NodeSetup::Texts settings = settings_of_setup(node_.config);
    const uint64_t generation = node_.users.generation();
    if (std::exchange(users_generation_, generation) == generation && settings == setup_.settings) return;
    setup_ = {users_of_setup(node_.users), std::move(settings),
              outdated_users_of_setup(node_.users, node_.config)};
    const std::lock_guard guard(mutex_);
    encoded_setup_ = encode_setup_note(setup_);
    note_definitions();
}

void BackupService::archive_definitions() {
    note_setup();
    std::vector<ChainNote> notes;
    {
        const std::lock_guard guard(mutex_);
        notes.swap(definition_notes_);
    }
    for (ChainNote& note : notes) keeper_.note_functions(std::move(note));
}

void BackupService::serve_seals() {
    std::vector<WantedSeal> wanted;
    {
        const std::lock_guard guard(mutex_);
        wanted.swap(wanted_seals_);
    }
    if (wanted.empty()) return;
    archive_definitions();  // a change before the request must be dated before the seal
    const auto sealed = keeper_.seal(std::ranges::any_of(wanted, &WantedSeal::with_base));
    archive_definitions();
    Result<std::string> answer = keeper_.encoded_history();
    if (!sealed) answer = fail(sealed.error().kind, "ERR " + sealed.error().message);
    for (const WantedSeal& seal : wanted) {
        const auto renewed =
            renew_lease(seal.lease);  // writing all data may have taken longer than the lease
        deliver(seal.ticket, renewed ? answer : fail(renewed.error()));
    }
}

/// Returns true while the base of prepare_retention() must be kept.
bool BackupService::serve_early_base() {
    std::unique_lock lock(mutex_);
    const bool is_wanted = node_.environment.clock.monotonic_ns() < early_base_until_ns_;
    if (is_wanted && !has_tried_early_base_) {
        lock.unlock();
        if (const auto sealed = keeper_.seal(true); !sealed)
            log_warning("log-retention can't take a base: {}", sealed.error().message);
        lock.lock();
    }
    has_tried_early_base_ = is_wanted;
    return is_wanted;
}

// ---- any thread

void BackupService::add_facts(PersistenceFacts& facts) const {
    const int64_t done_ms = last_backup_.times().done_ms;
    facts.copied_at_s = done_ms / 1000;
    if (done_ms != 0)
        facts.copy_age_s = std::max<int64_t>(node_.environment.clock.wall_ms() - done_ms, 0) / 1000;
    facts.retained_since_s = (keeper_.oldest_ms() + 999) / 1000;
    facts.retained_bytes = keeper_.own_bytes();
    const std::lock_guard guard(mutex_);
    facts.backup_leases = leases_.size();
}

BackupAccess::Terms BackupService::terms() const {
    return {archive_owner(node_), node_.wants_log(), std::stoll(node_.config.text("log-retention"))};
}

BackupAccess::Shortfalls BackupService::shortfalls() const {
    const LastBackup::Times times = last_backup_.times();
    const int64_t gap_age_ms = std::max<int64_t>(node_.environment.clock.wall_ms() - times.gap_found_ms, 0);
    return {times.gap, times.gap_found_ms == 0 ? -1 : gap_age_ms / 1000, restored_setup_.waiting_prefixes()};
}

bool BackupService::prepare_retention() {
    const std::lock_guard guard(mutex_);
    early_base_until_ns_ = node_.environment.clock.monotonic_ns() + kKeepEarlyBaseNs;
    return has_tried_early_base_;
}

Result<int64_t> BackupService::open_lease(int64_t seconds) {
    const std::lock_guard guard(mutex_);
    return leases_.open(seconds);
}

Result<void> BackupService::renew_lease(int64_t lease) {
    const std::lock_guard guard(mutex_);
    return leases_.renew(lease);
}

Result<void> BackupService::close_lease(int64_t lease) {
    const std::lock_guard guard(mutex_);
    return leases_.close(lease);
}

std::string BackupService::dumped_definitions() const {
    const Functions::Libraries libraries = node_.view->functions().libraries();
    std::vector<std::string_view> sources;
    sources.reserve(libraries.size());
    for (const auto& library : libraries) sources.emplace_back(library->code);
    return encoded_setup_ + encoded_indexes_ + dump_functions(sources, true);
}

void BackupService::note_functions() {
    const std::lock_guard guard(mutex_);
    note_definitions();
}

void BackupService::note_indexes(std::string encoded) {
    const std::lock_guard guard(mutex_);
    encoded_indexes_ = std::move(encoded);
    note_definitions();
}

void BackupService::note_definitions() {
    ChainNote note{log_clock_ms(node_), dumped_definitions()};
    // A moment is a millisecond, so only the last version of each can be restored.
    if (!definition_notes_.empty() && definition_notes_.back().time_ms == note.time_ms)
        definition_notes_.pop_back();
    definition_notes_.push_back(std::move(note));
}

// ---- requests

Result<BackupService::Ticket> BackupService::expect_answer(const ClientState& client, int64_t lease,
                                                           Lsn copied) {
    const std::lock_guard guard(mutex_);
    if (auto renewed = leases_.renew(lease, copied); !renewed) return fail(renewed.error());
    awaited_[client.id] = {++tickets_, std::nullopt};
    return Ticket{client.id, tickets_};
}

// All requests begin in a later turn of the client's thread, when the client is blocked already.

Result<void> BackupService::begin_seal(ClientState& client, int64_t lease, const SealRequest& request) {
    const auto ticket = expect_answer(client, lease, request.copied);
    if (!ticket) return fail(ticket.error());
    node_.clients.core_of(client).worker.host.post(
        [this, wanted = WantedSeal{*ticket, lease, request.with_base}] {
            {
                const std::lock_guard guard(mutex_);
                wanted_seals_.push_back(wanted);
            }
            if (node_.maintenance_wanted) node_.maintenance_wanted();
        });
    return {};
}

Result<void> BackupService::begin_read(ClientState& client, int64_t lease, RangeRequest request) {
    if (!segment_id_of(request.name) && !table_id_of(request.name))
        return fail(ErrorKind::invalid, "ERR that is not the name of a segment or table");
    return answer_from_disk_pool(client, lease, [this, request = std::move(request)] {
        return read_archived_range(keeper_, node_.store->segments().directory(), request);
    });
}

Result<void> BackupService::begin_done(ClientState& client, int64_t lease, std::optional<Gap> gap) {
    return answer_from_disk_pool(client, lease, [this, gap] {
        last_backup_.note(gap);
        return std::string();
    });
}

Result<void> BackupService::answer_from_disk_pool(ClientState& client, int64_t lease,
                                                  std::function<Result<std::string>()> work) {
    const auto ticket = expect_answer(client, lease, 0);
    if (!ticket) return fail(ticket.error());
    WorkerHost& host = node_.clients.core_of(client).worker.host;
    host.post([this, &host, ticket = *ticket, work = std::move(work)] {
        host.run_blocking([this, ticket, work] { deliver(ticket, work()); });
    });
    return {};
}

Result<void> BackupService::begin_cluster_rdb(ClientState& client) {
    if (!rdb_sender_) return fail(ErrorKind::refused, "ERR this node can't make an RDB file of its cluster");
    return rdb_sender_(client);
}

void BackupService::deliver(const Ticket& ticket, Result<std::string> answer) {
    const std::lock_guard guard(mutex_);
    const auto awaited = awaited_.find(ticket.client);
    if (awaited == awaited_.end() || awaited->second.number != ticket.number) return;
    awaited->second.answer = std::move(answer);
    if (!node_.clients.unblock(ticket.client)) awaited_.erase(awaited);
}

Result<std::string> BackupService::take_answer(ClientState& client) {
    const std::lock_guard guard(mutex_);
    auto awaited = awaited_.extract(client.id);
    std::optional<Result<std::string>> answer;
    if (awaited) answer = std::move(awaited.mapped().answer);
    if (!answer) return fail(ErrorKind::refused, "UNBLOCKED the request was ended by CLIENT UNBLOCK");
    return std::move(*answer);
}

}  // namespace torc
