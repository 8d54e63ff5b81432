// Remembers in which records pages were found, so that a page is looked up in the index once and not at each
// access. The cache is direct-mapped: a page that takes another one's entry only costs that one a look-up.
//
// Entries belong to an epoch. The owner of a collection's entries drops them all by taking a new epoch, and
// must do so whenever records may have moved without its knowledge.
//
// Thread rule: one thread.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "engine/format/pages.h"

namespace torc {

class Record;

/// The running command's changes to one page.
struct PageChange {
    static constexpr uint32_t kNoSplice = UINT32_MAX;

    PageNumber number = 0;
    uint32_t last_splice = kNoSplice;  // in PageOverlay::splices_
    uint64_t hash = 0;                 // of the page's name
    Record* record = nullptr;
    bool erased = false;
    bool copied = false;  // `bytes` count, else the record's value does
    std::string bytes;
    // The page's state before this step of an EXEC.
    unsigned step = 0;
    uint32_t splice_before = kNoSplice;
    bool was_there = false, was_erased = false, was_copied = false;
    std::string before;
};

class PageCache {
  public:
    using Epoch = uint32_t;

    struct Entry {
        uint64_t name = 0;  // epoch and page number; 0: none
        Record* record = nullptr;
        PageChange* change = nullptr;  // null unless the running command has spliced the record
        uint64_t hash = 0;             // of the page's name in the index
    };

    Epoch new_epoch() {
        if (++epoch_ != 0) return epoch_;
        entries_ = {};
        return epoch_ = 1;
    }

    /// Null if the page isn't cached.
    Entry* find(Epoch epoch, PageNumber page) {
        Entry& entry = place(epoch, page);
        return entry.name == name(epoch, page) ? &entry : nullptr;
    }
    Entry& put(Epoch epoch, PageNumber page, Record* record, uint64_t hash, PageChange* change = nullptr) {
        return place(epoch, page) = {name(epoch, page), record, change, hash};
    }
    void erase(Epoch epoch, PageNumber page) {
        if (Entry* const entry = find(epoch, page)) entry->name = 0;
    }

  private:
    static constexpr unsigned kBits = 9;

    static uint64_t name(Epoch epoch, PageNumber page) { return uint64_t{epoch} << 32 | page; }
    /// Fibonacci hashing, because a PageShare has only every second or fourth number.
    Entry& place(Epoch epoch, PageNumber page) {
        return entries_[(page + epoch) * 0x9e3779b1U >> (32 - kBits)];
    }

    std::array<Entry, size_t{1} << kBits> entries_{};
    Epoch epoch_ = 0;
};

}  // namespace torc
