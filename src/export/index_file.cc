#include "export/index_file.h"

#include <fmt/format.h>

#include <map>

#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"

namespace torc {

std::string encode_index_entry(std::span<const std::string> words) {
    WireWriter out;
    for (const std::string& word : words) out.string(word);
    return out.take();
}

std::vector<std::string_view> decode_index_entry(std::string_view text) {
    WireReader in(text);
    std::vector<std::string_view> words;
    while (in.ok() && in.left() != 0) words.push_back(in.string(text.size()));
    if (!in.ok()) words.clear();
    return words;
}

Result<std::vector<SavedIndex>> load_index_file(Disk& disk, const std::string& directory) {
    const std::string path = fmt::format("{}/{}", directory, kIndexCatalogFileName);
    if (!disk.exists(path)) return {};
    const auto bytes = load_cluster_file(disk, directory, kIndexCatalogFileName);
    if (!bytes && bytes.error().kind == ErrorKind::corrupt)
        return fail(ErrorKind::corrupt, path + ": damaged. Move it away to go on without the search indexes");
    if (!bytes) return fail(bytes.error());
    std::vector<SavedIndex> indexes;
    std::map<std::string_view, std::vector<std::string>> aliases;  // by index
    WireReader in(*bytes);
    in.u64();  // the digest
    while (in.ok() && in.left() != 0) {
        const std::string_view name = in.string(bytes->size());
        in.u64();                    // the stamp
        if (in.u8() == 0) continue;  // a removal
        const std::string_view text = in.string(bytes->size());
        if (name.starts_with(kAliasEntryMark))
            aliases[text].emplace_back(name.substr(1));
        else if (const auto words = decode_index_entry(text);
                 name.starts_with(kIndexEntryMark) && !words.empty())
            indexes.push_back({std::vector<std::string>(words.begin(), words.end())});
    }
    for (SavedIndex& index : indexes) index.aliases = std::move(aliases[index.name()]);
    return indexes;
}

}  // namespace torc
