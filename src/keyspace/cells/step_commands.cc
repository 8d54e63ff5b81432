#include "keyspace/cells/step_commands.h"

#include <charconv>

#include "commands/call.h"
#include "commands/effects/key_events.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cluster_state/transaction_state.h"

namespace torc {
namespace {
namespace step_commands_cc {

CellStore& cells_of(const Call& call) {
    return static_cast<CellKeyspace&>(call.keys).cell_store();
}

void serve(Call& call) {
    cells_of(call).step_host->serve(call);
}

void ping(Call& call) {
    uint64_t number = 0;
    std::from_chars(call.args[1].begin(), call.args[1].end(), number);
    call.reply.raw(cells_of(call).cluster().transactions->running.ping(number) ? "+1" : "+0");
}

void sync(Call& call) {
    Store& store = cells_of(call).store();
    const Lsn lsn = store.log().last_lsn();
    if (!store.log_enabled() || store.log().synced_lsn() >= lsn) return call.reply.ok();
    Block& block = call.client.block;
    block.kind = Block::Kind::synced;
    block.lsn = call.client.last_write_lsn = lsn;
    block.deadline_ms = call.now_ms + kMaxLogSyncMs;
    block.finish = [](Call& later, bool has_timed_out) {
        has_timed_out ? later.reply.error("ERR the log is not synced yet") : later.reply.ok();
    };
}

/// The executor publishes the events of the transaction's own commands.
void expiry_events(const KeyEvents& events) {
    for (const KeyChange& change : events.changes())
        if (change.what == KeyChange::What::expired || change.what == KeyChange::What::last_field_expired)
            events.emit_common(change);
}

constexpr KeySpec kReads[] = {{.flags = kKeyRO, .begin_index = kStepTableAt, .last_key = -1}};
/// A full disk must not keep keys locked, so these steps count as deletions. A lock reports the lack of room.
constexpr KeySpec kWrites[] = {{.flags = kKeyRW | kKeyDelete, .begin_index = kStepTableAt, .last_key = -1}};
constexpr uint64_t kStep = kInternal | kTransactionStep;

constexpr CommandSpec kRead = {"torc.step.read", -3, kStep | kReadonly, 0, kReads, serve};
constexpr CommandSpec kValidate = {
    "torc.step.validate", -3, kStep | kReadonly | kReadsQuorumFirst, 0, kReads, serve};
constexpr CommandSpec kChange =
    with_events({"torc.step.write", -3, kStep | kWrite, 0, kWrites, serve}, {'g', expiry_events});
constexpr CommandSpec kResolve = with_events(
    {"torc.step.resolve", -3, kStep | kWrite | kReadsQuorumFirst, 0, kWrites, serve}, {'g', expiry_events});

}  // namespace step_commands_cc
}  // namespace

const CommandSpec kPingAttemptCommand = {"torc.step.ping",      2, kInternal | kLoading, 0, {},
                                         step_commands_cc::ping};

const CommandSpec kSyncLogCommand = {"torc.step.sync", 1, kInternal, 0, {}, step_commands_cc::sync};

const CommandSpec& command_of_step(StepKind kind) {
    if (kind == StepKind::read || kind == StepKind::end_wait || kind == StepKind::read_part)
        return step_commands_cc::kRead;
    if (kind == StepKind::validate) return step_commands_cc::kValidate;
    return kind == StepKind::resolve ? step_commands_cc::kResolve : step_commands_cc::kChange;
}

const CommandSpec* find_step_command(std::string_view name) {
    namespace rows = step_commands_cc;
    if (!name.starts_with("torc.step.")) return nullptr;
    for (const CommandSpec* const spec : {&rows::kChange, &rows::kRead, &rows::kValidate, &rows::kResolve,
                                          &kPingAttemptCommand, &kSyncLogCommand})
        if (spec->name == name) return spec;
    return nullptr;
}

}  // namespace torc
