// Finds the members of a large object by the hashes of their names. It's a hash trie, because that grows
// without ever rewriting more than one bucket, where a hash table would at times log the whole object.
//
//   branch   [child 4] x 16, [0]        by the next four bits of the hash, the highest first; 0 is no child
//   bucket   ([hash 4][member 4])...
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "types/json/json_heap.h"

namespace torc {

class JsonNameIndex {
  public:
    struct Entry {
        uint32_t hash;
        JsonAddress member;
    };

    /// An empty index has the root 0.
    JsonNameIndex(JsonHeap& heap, JsonAddress root) : heap_(heap), root_(root) {}

    /// It may change with each change of the index.
    JsonAddress root() const { return root_; }
    /// Fills an empty index, and reorders the entries.
    void assign(std::span<Entry> entries) { root_ = store(entries, 0, 0); }
    /// The members whose names have this hash.
    std::vector<JsonAddress> find(uint32_t hash);
    /// Puts `member` in the place of `old`. One of them may be 0, to add or to remove an entry.
    void replace(uint32_t hash, JsonAddress old, JsonAddress member) {
        root_ = replace_below(root_, 0, {hash, old}, member);
    }
    /// Frees the root. Its children become the heap's garbage.
    void free();

    /// In the garbage, a reference of this kind stands for a part of an index.
    static constexpr JsonKind kGarbageKind = JsonKind::null;

  private:
    bool is_branch(JsonAddress node, unsigned level);
    std::vector<Entry> read_bucket(JsonAddress bucket);
    JsonAddress store(std::span<Entry> entries, unsigned level, JsonAddress old);
    JsonAddress replace_below(JsonAddress node, unsigned level, Entry old, JsonAddress member);

    JsonHeap& heap_;
    JsonAddress root_;
};

}  // namespace torc
