#include "types/json/json_name_index.h"

#include <algorithm>
#include <string>

#include "base/bytes/coding.h"

namespace torc {
namespace {

constexpr size_t kTrieWays = 16, kTrieBranchBytes = kTrieWays * 4 + 1;
constexpr size_t kTrieEntryBytes = 8, kMaxInTrieBucket = 63;
constexpr unsigned kTrieLevels = 8;

size_t trie_way(uint32_t hash, unsigned level) {
    return (hash >> (4 * (kTrieLevels - 1 - level))) % kTrieWays;
}

}  // namespace

bool JsonNameIndex::is_branch(JsonAddress node, unsigned level) {
    return node != 0 && level < kTrieLevels && heap_.length(node) == kTrieBranchBytes;
}

std::vector<JsonNameIndex::Entry> JsonNameIndex::read_bucket(JsonAddress bucket) {
    std::vector<Entry> entries;
    if (bucket == 0) return entries;
    const JsonBytes::Views views(&heap_.bytes());
    const std::string_view bytes = heap_.get(bucket);
    entries.reserve(bytes.size() / kTrieEntryBytes + 1);
    for (size_t at = 0; at + kTrieEntryBytes <= bytes.size(); at += kTrieEntryBytes)
        entries.push_back({load_le<uint32_t>(&bytes[at]), load_le<JsonAddress>(&bytes[at + 4])});
    return entries;
}

std::vector<JsonAddress> JsonNameIndex::find(uint32_t hash) {
    JsonAddress node = root_;
    for (unsigned level = 0; is_branch(node, level); ++level) node = heap_.field(node, trie_way(hash, level));
    std::vector<JsonAddress> members;
    for (const Entry& entry : read_bucket(node))
        if (entry.hash == hash) members.push_back(entry.member);
    return members;
}

JsonAddress JsonNameIndex::store(std::span<Entry> entries, unsigned level, JsonAddress old) {
    if (entries.empty()) {
        heap_.free(old);
        return 0;
    }
    std::string bytes;
    if (entries.size() <= kMaxInTrieBucket || level == kTrieLevels) {
        for (const Entry& entry : entries) append_le(bytes, uint64_t{entry.member} << 32 | entry.hash);
        return heap_.replace(old, bytes);
    }
    if (!std::ranges::is_sorted(entries, {}, &Entry::hash)) std::ranges::sort(entries, {}, &Entry::hash);
    for (size_t way = 0; way < kTrieWays; ++way) {
        size_t count = 0;
        while (count < entries.size() && trie_way(entries[count].hash, level) == way) ++count;
        append_le(bytes, store(entries.first(count), level + 1, 0));
        entries = entries.subspan(count);
    }
    bytes += '\0';
    return heap_.replace(old, bytes);
}

JsonAddress JsonNameIndex::replace_below(JsonAddress node, unsigned level, Entry old, JsonAddress member) {
    if (is_branch(node, level)) {
        const size_t way = trie_way(old.hash, level);
        heap_.set_field(node, way, replace_below(heap_.field(node, way), level + 1, old, member));
        return node;
    }
    std::vector<Entry> entries = read_bucket(node);
    if (old.member == 0) entries.push_back(old);
    const auto found = std::ranges::find(entries, old.member, &Entry::member);
    if (found == entries.end()) throw_json_damaged();
    found->member = member;
    if (member == 0) {
        *found = entries.back();
        entries.pop_back();
    }
    return store(entries, level, node);
}

void JsonNameIndex::free() {
    if (is_branch(root_, 0))
        for (size_t way = 0; way < kTrieWays; ++way)
            heap_.discard(json_reference(kGarbageKind, heap_.field(root_, way)));
    heap_.free(root_);
}

}  // namespace torc
