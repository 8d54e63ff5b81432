// The definition of a search index as it travels in RDB files, backups and replication streams: the arguments
// of the commands that create it.
//
// An RDB file of Torc has an auxiliary field for each index, which Redis and earlier releases ignore.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct ReplyTree;

inline constexpr std::string_view kSavedIndexField = "torc-search-index";

struct SavedIndex {
    std::vector<std::string> words;  // of FT.CREATE, from the index's name on
    std::vector<std::string> aliases = {};

    const std::string& name() const { return words.front(); }
    /// Returns `command` and `words`, which it points into.
    std::vector<std::string_view> creation(std::string_view command = "FT._CREATEIFNX") const;

    auto operator<=>(const SavedIndex&) const = default;
};

/// Returns the auxiliary fields, each with its opcode.
std::string encode_saved_indexes(std::span<const SavedIndex> indexes);
/// Reads the value of one field. Returns nothing if it is malformed.
std::optional<SavedIndex> decode_saved_index(std::string_view value);
/// Reads such fields at the start of `bytes`, and removes them. It stops at a malformed one.
std::vector<SavedIndex> take_saved_indexes(std::string_view& bytes);

/// Reads the reply to FT._DEFINITIONS.
std::vector<SavedIndex> saved_indexes_in(const ReplyTree& reply);

/// Returns commands that turn one set of indexes into the other. Their words point into both.
std::vector<std::vector<std::string_view>> commands_between(std::span<const SavedIndex> from,
                                                            std::span<const SavedIndex> to);

}  // namespace torc
