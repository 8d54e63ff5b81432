// Backups and the end of the process. Where there's a log it is the data, so none of this is needed for
// safety: a backup is a directory of links or copies and possibly an RDB file, made in the background; SAVE
// only waits for it.
#include "commands/call.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/node_view.h"
#include "commands/persistence.h"

namespace torc {
namespace {
namespace save_cc {

constexpr std::string_view kAlreadyRunning = "ERR Background save already in progress";

void bgsave(Call& call) {
    const bool schedule = call.args.size() == 2 && word_is(call.args[1], "schedule");
    if (call.args.size() > 1 && !schedule) return call.reply.error(errors::kSyntax);
    const auto started = call.node.persistence().start_backup(schedule);
    if (!started) return call.reply.error(started.error().message);
    if (*started) return call.reply.simple("Background saving started");
    if (schedule) return call.reply.simple("Background saving scheduled");
    call.reply.error(kAlreadyRunning);
}

void saved(Call& call, bool) {
    const Persistence& persistence = call.node.persistence();
    if (!persistence.last_backup_ok()) return call.reply.error("ERR the backup failed; see the server's log");
    if (!persistence.last_backup_lacks_keys()) return call.reply.ok();
    call.reply.error("CORRUPT the backup was written, but lacks keys that the disk has lost; see the server's log");
}

void save(Call& call) {
    Persistence& persistence = call.node.persistence();
    const auto ended_before = static_cast<int64_t>(persistence.backups_ended());
    const auto started = persistence.start_backup(false);
    if (!started) return call.reply.error(started.error().message);
    if (!*started) return call.reply.error(kAlreadyRunning);
    call.client.block = {.kind = Block::Kind::backup, .arguments = {ended_before, 0}, .finish = saved};
}

void lastsave(Call& call) {
    call.reply.integer(call.node.persistence().last_backup_seconds());
}

void shutdown_refused(Call& call, bool) {
    call.reply.error("ERR Errors trying to SHUTDOWN. Check logs.");
}

void shutdown(Call& call) {
    Persistence::ShutdownWish wish;
    bool abort = false;
    for (const std::string_view arg : call.args.subspan(1)) {
        if (word_is(arg, "nosave"))
            wish.nosave = true;
        else if (word_is(arg, "save"))
            wish.save = true;
        else if (word_is(arg, "now"))
            wish.now = true;
        else if (word_is(arg, "force"))
            wish.force = true;
        else if (word_is(arg, "abort"))
            abort = true;
        else
            return call.reply.error(errors::kSyntax);
    }
    if ((abort && call.args.size() > 2) || (wish.save && wish.nosave))
        return call.reply.error(errors::kSyntax);
    if (abort) {
        if (!call.node.persistence().abort_shutdown())
            return call.reply.error("ERR No shutdown in progress.");
        return call.reply.ok();
    }
    const auto ended_before = static_cast<int64_t>(call.node.persistence().backups_ended());
    const auto asked = call.node.persistence().request_shutdown(wish);
    if (!asked) return call.reply.error(asked.error().message);
    // No reply when it succeeds: what the client sees is the connection closing.
    call.client.block = {
        .kind = Block::Kind::backup, .arguments = {ended_before, 0}, .finish = shutdown_refused};
}

/// Compaction goes on by itself wherever it pays (docs/internals/storage.md): who asks for it has it already.
void bgrewriteaof(Call& call) {
    if (const auto retired = call.node.persistence().retire_append_only_files(); !retired)
        return call.reply.error(retired.error().message);
    call.reply.simple("Background append only file rewriting started");
}

constexpr uint64_t kSaving = kAdmin | kNoScript | kNoAsyncLoading;

constexpr CommandSpec kCommands[] = {
    {"bgrewriteaof", 1, kSaving, kAdminSlow, {}, bgrewriteaof},
    {"bgsave", -1, kSaving, kAdminSlow, {}, bgsave},
    {"lastsave", 1, kLoading | kStale | kFast, kCatAdmin | kCatFast | kCatDangerous, {}, lastsave},
    {"save", 1, kSaving | kNoMulti, kAdminSlow, {}, save},
    {"shutdown",
     -1,
     kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy | kShutsDown,
     kAdminSlow,
     {},
     shutdown},
};

}  // namespace save_cc
}  // namespace

std::span<const CommandSpec> save_commands() {
    return save_cc::kCommands;
}

}  // namespace torc
