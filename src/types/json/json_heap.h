// A large document is a heap of blocks inside one run of bytes, so that a change moves nothing but its block.
//
//   header   [layout 1][0][the root's reference 5][free bytes 4][first free block of each size class, 4 each]
//            [block of garbage 4]
//   block    [length 4][bytes][padding up to its size class]
//   free     [next free block of the class 4]...
//
// A block's address is its offset, and 0 means none. There are four size classes for each power of two. Free
// blocks are used again but never joined: JsonDocument rebuilds a heap of which half is free.
//
// *Garbage* is a stack of references to removed values whose blocks are not free yet. Freeing a block changes
// its page, so a command that removes more than fits into memory leaves the rest to later commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "types/json/json_budget.h"
#include "types/json/json_bytes.h"
#include "types/json/json_text.h"

namespace torc {

using JsonAddress = uint32_t;

std::string json_reference(JsonKind kind, JsonAddress address);
JsonAddress json_address(JsonItem reference);

class JsonHeap {
  public:
    /// Opens a stored heap, or makes a new one if the record is empty. It refuses to grow beyond
    /// `max_bytes`.
    JsonHeap(std::string_view record, PageSet* pages, uint64_t max_bytes, JsonBudget& budget);
    /// True if a record that names no pages holds a heap and not text.
    static bool is_heap(std::string_view record) { return record.size() > 1 && record[1] == 0; }

    JsonBytes& bytes() { return bytes_; }
    JsonItem root();
    void set_root(JsonItem reference);
    uint64_t free_bytes() { return load(kFreeBytesAt); }
    /// True if the blocks in the free lists add up to free_bytes(). It reads all of them.
    bool has_consistent_free_lists();

    JsonAddress add(std::string_view contents);
    /// The view lasts as JsonBytes::read() says.
    std::string_view get(JsonAddress block);
    size_t length(JsonAddress block) { return load(block); }
    /// These two return the block's address, which changes with its size class. replace() adds a block in the
    /// place of 0.
    [[nodiscard]] JsonAddress replace(JsonAddress block, std::string_view contents);
    [[nodiscard]] JsonAddress append(JsonAddress block, std::string_view more);
    void free(JsonAddress block);

    /// Adds the item to the garbage if it is a reference.
    void discard(JsonItem item);
    /// The garbage of this command, and after load_garbage() that of earlier ones too.
    std::vector<std::string>& garbage() { return garbage_; }
    void load_garbage();
    /// Leaves the garbage to later commands. It follows load_garbage().
    void store_garbage();

    /// The n-th of the 4-byte numbers with which a block begins.
    uint32_t field(JsonAddress block, size_t n) { return load(uint64_t{block} + kNumberBytes * (n + 1)); }
    void set_field(JsonAddress block, size_t n, uint32_t value) {
        store(uint64_t{block} + kNumberBytes * (n + 1), value);
    }

  private:
    static constexpr size_t kNumberBytes = 4, kRootAt = 2, kFreeBytesAt = 7, kFreeListsAt = 11,
                            kGarbageAt = 439;

    uint32_t load(uint64_t at);
    void store(uint64_t at, uint64_t value);

    JsonBytes bytes_;
    uint64_t max_bytes_;
    JsonBudget& budget_;
    std::vector<std::string> garbage_;
};

}  // namespace torc
