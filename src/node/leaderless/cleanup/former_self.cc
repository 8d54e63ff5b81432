#include "node/leaderless/cleanup/former_self.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/paxos/node_identity.h"
#include "engine/format/loss_mark.h"
#include "engine/format/manifest.h"
#include "engine/format/own_files.h"
#include "engine/format/segment_file.h"
#include "node/leaderless/cleanup/round_file.h"

namespace torc {
namespace {

constexpr std::string_view kFormerSelfPrefix = "replaced-";

/// Users, functions, the members' addresses and the operator's own files stay.
bool goes_with_identity(std::string_view name) {
    return is_log_or_table_file(name) || name == kManifestName || name == kLossMarkName ||
           name == kRingFileName || name == kRoundFileName || name == "cluster-promises" ||
           name == kOwnKeysMarkName || is_redo_file(name);
}

bool have_same_bytes(Disk& disk, const std::string& one, const std::string& other) {
    const auto first = read_file(disk, one), second = read_file(disk, other);
    return first && second && *first == *second;
}

/// After a loss of power a file may have both names.
Result<void> move_durably(Disk& disk, const std::string& from, const std::string& to,
                          const std::vector<std::string>& names) {
    for (const std::string& name : names)
        if (disk.exists(path_in(to, name)) && !have_same_bytes(disk, path_in(from, name), path_in(to, name)))
            return fail(ErrorKind::exists, to + " holds another copy of this node: move it away first");
    for (const std::string& name : names) {
        const std::string source = path_in(from, name), target = path_in(to, name);
        if (auto moved = disk.exists(target) ? disk.remove(source) : disk.rename(source, target); !moved)
            return moved;
    }
    if (auto synced = disk.sync_directory(to); !synced) return synced;
    return disk.sync_directory(from);
}

Result<void> move_node(Disk& disk, const std::string& directory, const std::string& aside) {
    const auto lock = disk.lock_directory(directory);
    if (!lock) return fail(lock.error());
    auto names = disk.list(directory);
    if (!names) return fail(names.error());
    std::erase_if(*names, [](const std::string& name) { return !goes_with_identity(name); });
    if (auto made = disk.make_directory(aside); !made) return made;
    if (auto marked = replace_file(disk, path_in(aside, kReplacedMarkName), ""); !marked) return marked;
    if (auto moved = move_durably(disk, directory, aside, *names); !moved) return moved;
    // The identity moves last, because data without it would be taken for a new node's.
    return move_durably(disk, directory, aside, {std::string(kNodeFileName)});
}

}  // namespace

std::string former_self_path(const std::string& directory, NodeId id) {
    return path_in(directory, std::string(kFormerSelfPrefix) + node_name(id));
}

std::string outdated_mark_path(const std::string& directory, NodeId id) {
    return path_in(directory, "OUTDATED-" + node_name(id));
}

bool has_former_self(Disk& disk, const std::string& directory) {
    return std::ranges::any_of(disk.list(directory).value_or(std::vector<std::string>()),
                               [](const std::string& name) {
                                   return name.starts_with(kFormerSelfPrefix) &&
                                          parse_node_name(name.substr(kFormerSelfPrefix.size()));
                               });
}

Result<void> set_former_self_aside(Disk& disk, const std::string& directory, NodeId replaces) {
    if (!disk.exists(path_in(directory, kNodeFileName))) return {};
    const auto self = peek_node_id(disk, directory);
    if (!self) return fail(self.error());
    const std::string aside = former_self_path(directory, *self);
    const std::string mark = outdated_mark_path(directory, *self);
    const bool is_marked = disk.exists(mark);
    if (is_marked) replaces = *self;
    const bool has_begun = is_marked || disk.exists(aside);
    if (has_begun && replaces != *self)
        return fail(ErrorKind::refused,
                    fmt::format("This node's data is being moved to {}: start it with --cluster-replace {}",
                                aside, node_name(*self)));
    if (replaces != *self || (!has_begun && !disk.exists(path_in(directory, kRoundFileName)))) return {};
    if (auto moved = move_node(disk, directory, aside); !moved) return moved;
    if (is_marked) (void)disk.remove(mark);  // it names the old id, so it does no harm if it stays
    log_warning("This node starts empty and under a new id. Its old data is kept in {}", aside);
    return {};
}

}  // namespace torc
