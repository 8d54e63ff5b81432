#include "rdb/saved_index.h"

#include <algorithm>

#include "rdb/payload_codec.h"
#include "rdb/rdb_mark.h"
#include "resp/reply_tree.h"

namespace torc {
namespace {
namespace saved_index_cc {

void append_list(std::string& out, const std::vector<std::string>& list) {
    append_length(out, list.size());
    for (const std::string& word : list) append_string(out, word, false);
}

std::vector<std::string> read_list(PayloadReader& in) {
    std::vector<std::string> list;
    for (uint64_t left = in.length(); left > 0 && !in.failed(); --left)
        list.push_back(in.string().value_or(""));
    return list;
}

std::vector<std::string> texts_in(const ReplyTree& list) {
    std::vector<std::string> texts;
    texts.reserve(list.items.size());
    for (const ReplyTree& item : list.items) texts.push_back(item.text);
    return texts;
}

const SavedIndex* same_definition(std::span<const SavedIndex> all, const SavedIndex& index) {
    const auto found = std::ranges::find(all, index.words, &SavedIndex::words);
    return found == all.end() ? nullptr : &*found;
}

}  // namespace saved_index_cc
}  // namespace

std::vector<std::string_view> SavedIndex::creation(std::string_view command) const {
    std::vector<std::string_view> all = {command};
    all.insert(all.end(), words.begin(), words.end());
    return all;
}

std::string encode_saved_indexes(std::span<const SavedIndex> indexes) {
    std::string out;
    for (const SavedIndex& index : indexes) {
        std::string value;
        saved_index_cc::append_list(value, index.words);
        saved_index_cc::append_list(value, index.aliases);
        out.push_back(static_cast<char>(rdb_mark::kAuxField));
        append_string(out, kSavedIndexField, false);
        append_string(out, value, false);
    }
    return out;
}

std::optional<SavedIndex> decode_saved_index(std::string_view value) {
    PayloadReader in(value);
    SavedIndex index{saved_index_cc::read_list(in), saved_index_cc::read_list(in)};
    if (in.failed() || !in.at_end() || index.words.empty()) return std::nullopt;
    return index;
}

std::vector<SavedIndex> take_saved_indexes(std::string_view& bytes) {
    std::vector<SavedIndex> indexes;
    for (PayloadReader in(bytes); in.byte() == rdb_mark::kAuxField && in.string() == kSavedIndexField;) {
        auto index = in.string().and_then(decode_saved_index);
        if (!index) break;
        indexes.push_back(std::move(*index));
        bytes.remove_prefix(bytes.size() - in.left());
    }
    return indexes;
}

std::vector<SavedIndex> saved_indexes_in(const ReplyTree& reply) {
    using namespace saved_index_cc;
    std::vector<SavedIndex> indexes;
    for (const ReplyTree& index : reply.items)
        if (!index["arguments"].items.empty())
            indexes.push_back({texts_in(index["arguments"]), texts_in(index["aliases"])});
    return indexes;
}

/// Removals come first, because an index and an alias can't have the same name.
std::vector<std::vector<std::string_view>> commands_between(std::span<const SavedIndex> from,
                                                            std::span<const SavedIndex> to) {
    using namespace saved_index_cc;
    std::vector<std::vector<std::string_view>> commands;
    for (const SavedIndex& old : from) {
        const SavedIndex* const kept = same_definition(to, old);
        if (kept == nullptr) commands.push_back({"FT._DROPINDEXIFX", old.name()});
        for (const std::string& alias : old.aliases)
            if (kept != nullptr && !std::ranges::contains(kept->aliases, alias))
                commands.push_back({"FT._ALIASDELIFX", alias});
    }
    for (const SavedIndex& index : to) {
        const SavedIndex* const old = same_definition(from, index);
        if (old == nullptr) commands.push_back(index.creation());
        for (const std::string& alias : index.aliases)
            if (old == nullptr || !std::ranges::contains(old->aliases, alias))
                commands.push_back({"FT.ALIASUPDATE", alias, index.name()});
    }
    return commands;
}

}  // namespace torc
