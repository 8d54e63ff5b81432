#include "node/local/search/index_catalog.h"

#include <utility>
#include <vector>

#include "base/io/log.h"

namespace torc {
namespace {
namespace index_catalog_cc {

constexpr char kIndex = kIndexEntryMark, kAlias = kAliasEntryMark;

Result<IndexDefinition> decode_definition(std::string_view text) {
    const std::vector<std::string_view> words = decode_index_entry(text);
    if (words.empty()) return fail(ErrorKind::corrupt, "its bytes are malformed");
    return parse_definition(words);
}

}  // namespace index_catalog_cc
}  // namespace

std::shared_ptr<const IndexDefinitions> IndexCatalog::definitions() const {
    const std::lock_guard guard(published_mutex_);
    return published_;
}

Result<void> IndexCatalog::change(const SearchAccess::Edit& edit) {
    {
        const std::lock_guard guard(mutex_);
        IndexDefinitions next = latest_;
        if (auto edited = edit(next); !edited) return edited;
        if (next.indexes == latest_.indexes && next.aliases == latest_.aliases) return {};
        note_differences(next);
        latest_ = std::move(next);
        publish();
    }
    return commit();
}

void IndexCatalog::note_differences(const IndexDefinitions& next) {
    using namespace index_catalog_cc;
    for (const auto& [name, index] : latest_.indexes)
        if (!next.indexes.contains(name)) note(kIndex + name, std::nullopt);
    for (const auto& [alias, name] : latest_.aliases)
        if (!next.aliases.contains(alias)) note(kAlias + alias, std::nullopt);
    for (const auto& [name, index] : next.indexes)
        if (latest_.find(name) != index) note(kIndex + name, encode_index_entry(index->words));
    for (const auto& [alias, name] : next.aliases) note(kAlias + alias, name);
}

Result<std::string> IndexCatalog::merge_and_store(std::string_view updates) {
    std::string answer = merge(updates);
    if (const Result<void> stored = write_changes(); !stored)
        return fail(stored.error().kind, "ERR The search indexes can't be stored: " + stored.error().message);
    return answer;
}

/// A definition that this release can't parse stays in the map, for the nodes that can.
void IndexCatalog::adopt(const std::string& name, const Entry& entry) {
    using namespace index_catalog_cc;
    is_published_ = false;
    if (name.starts_with(kAlias)) {
        latest_.aliases.erase(name.substr(1));
        if (entry.text) latest_.aliases.emplace(name.substr(1), *entry.text);
    } else if (name.starts_with(kIndex)) {
        const auto old = latest_.indexes.extract(name.substr(1));
        if (!entry.text) return;
        if (auto index = decode_definition(*entry.text); !index)
            log_warning("The definition of a search index is left out: {}", index.error().message);
        else if (old && old.mapped()->words == index->words)
            latest_.indexes.emplace(old.key(), old.mapped());
        else
            latest_.indexes.emplace(name.substr(1),
                                    std::make_shared<const IndexDefinition>(std::move(*index)));
    }
}

void IndexCatalog::merged() {
    if (!is_published_) publish();
}

/// The listener comes first, so that each definition that a command finds has its index.
void IndexCatalog::publish() {
    is_published_ = true;
    has_entries_.store(true, std::memory_order_relaxed);
    listener_(latest_);
    auto copy = std::make_shared<const IndexDefinitions>(latest_);
    const std::lock_guard guard(published_mutex_);
    published_ = std::move(copy);
}

}  // namespace torc
