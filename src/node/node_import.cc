// The part of Node that marks its data as incomplete while an import or a full synchronization fills them.
#include "base/io/log.h"
#include "node/local/saving/redis_files.h"
#include "node/node.h"
#include "node/node_parts.h"

namespace torc {

std::string Node::redis_data() const {
    return parts_->redis_data;
}

Result<void> Node::mark_half_done(std::string_view name) {
    Disk& disk = core_->environment.disk;
    const std::string mark = core_->config.text("dir") + "/" + std::string(name);
    if (disk.exists(mark)) return {};
    if (auto made = disk.create(mark); !made) return fail(made.error());
    return disk.sync_directory(core_->config.text("dir"));
}

Result<void> Node::mark_done(std::string_view name) {
    const std::string directory = core_->config.text("dir");
    if (core_->store->log_enabled())
        if (auto synced = core_->store->log().sync(); !synced) return synced;
    if (auto removed = core_->environment.disk.remove(directory + "/" + std::string(name)); !removed)
        return removed;
    core_->importing = false;
    return core_->environment.disk.sync_directory(directory);
}

Result<void> Node::begin_import(bool has_commands) {
    core_->replays_commands = has_commands;
    return mark_half_done(kImportMarkName);
}

Result<void> Node::end_import() {
    core_->replays_commands = false;
    // The next start won't import again, so a node without a log writes the data once, as for a backup.
    if (Store& store = *core_->store; !store.log_enabled()) {
        if (const auto logged = store.set_log_enabled(true); !logged)
            log_warning("The imported data won't survive a restart: {}", logged.error().message);
        (void)store.set_log_enabled(core_->wants_log());
    }
    return mark_done(kImportMarkName);
}

FollowBoard& Node::following() {
    return core_->follow;
}

Result<void> Node::begin_replacing() {
    core_->importing = true;
    // They keep their data until this node's are complete again.
    core_->followers.break_off();
    return mark_half_done(kReplacementMarkName);
}

Result<void> Node::end_replacing() {
    return mark_done(kReplacementMarkName);
}

bool Node::is_half_replaced() const {
    return core_->environment.disk.exists(core_->config.text("dir") + "/" +
                                          std::string(kReplacementMarkName));
}

}  // namespace torc
