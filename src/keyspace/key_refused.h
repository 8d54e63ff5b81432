// The error of a command that meets a key which it doesn't name and can't use.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace torc {

inline constexpr std::string_view kNotInACluster = "CLUSTERDOWN This node has not joined a cluster yet";
inline constexpr std::string_view kKeyOfOtherLevel =
    "ERR A script or transaction can't use both linearizable and leaderless keys";
inline constexpr std::string_view kMixedLevels =
    "ERR Keys in request are of different levels: some are linearizable, and some are not";
inline constexpr std::string_view kKeyIsSwitching =
    "TRYAGAIN The key is being switched to another consistency level";
inline constexpr std::string_view kKeyOfOtherGroup =
    "CROSSSLOT With a consensus group per shard, a command can't use linearizable keys of other slots";
inline constexpr std::string_view kPatternOfOtherSlot =
    "CROSSSLOT A BY or GET pattern of SORT names a key of another slot. Give the keys a common {tag}";
inline constexpr std::string_view kKeyIsCatchingUp =
    "TRYAGAIN This node's copy of a key that a pattern of SORT names is still catching up";
inline constexpr std::string_view kUndeclaredKeyIsCatchingUp =
    "TRYAGAIN The command may use keys that it doesn't declare, and this node is still catching up";
inline constexpr std::string_view kKeyWithoutCopy =
    "ERR The command uses a key that it doesn't declare, and this node keeps no copy of that key";
inline constexpr std::string_view kWalkReadFailed = "ERR reading keys from disk failed: ";
inline constexpr std::string_view kWalkMetDamage =
    "CORRUPT this node's copy of some keys is damaged, and is being fetched from the other replicas";
inline constexpr std::string_view kFlushMetLostKeys =
    "CORRUPT the keys of a missing or damaged table can't be deleted; see `torc check --repair`";
inline constexpr std::string_view kDamagedLinearizableKey =
    "CORRUPT this node's copy of the key is damaged, and is being replaced";
inline constexpr std::string_view kUnreadableKey =
    "CORRUPT this server's copy of the key can't be read from disk";

/// Thrown by a keyspace, and caught by the dispatcher. The command's earlier changes stay.
struct KeyRefused {
    std::string_view error;                             // must outlive the command
    std::optional<std::string> damaged = std::nullopt;  // the name of a cell that needs repair
};

}  // namespace torc
