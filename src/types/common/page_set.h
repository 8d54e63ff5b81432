// The pages of one collection, as containers see them: numbered runs of bytes that may grow, shrink, come and
// go. Implemented by keyspace/page_overlay.h over the engine; tests use a map.
//
// Changes stay private until the command ends. Any call may throw because a page is only on disk. The
// dispatcher catches that, drops the changes, fetches the page and runs the command again. So containers need
// no error handling, but must keep no state beyond the command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace torc {

using PageNumber = uint32_t;

class ElementJournal;

/// `added` bytes take the place of `removed` ones at `offset`.
struct PageEdit {
    uint32_t offset = 0, removed = 0, added = 0;
};

class PageSet {
  public:
    virtual ~PageSet() = default;

    /// Names these pages in the record of their key, where the engine finds it
    /// (docs/internals/value-formats.md, Pages).
    virtual uint64_t collection() const = 0;
    /// Valid until this page changes.
    virtual std::string_view read(PageNumber page) = 0;
    /// The bytes of an existing page, to be changed. Valid until the page is made or edited again.
    virtual std::string& edit(PageNumber page) = 0;
    /// As edit(), but the page starts empty. It needn't exist.
    virtual std::string& make(PageNumber page) = 0;
    virtual void write(PageNumber page, std::string_view bytes) { make(page) = bytes; }
    /// Replaces `removed` bytes at `offset` of an existing page with `added` bytes, which the caller fills.
    /// If the counts are equal, the old bytes remain. It is cheaper than edit() for small changes.
    virtual char* splice(PageNumber page, size_t offset, size_t removed, size_t added) {
        std::string& bytes = edit(page);
        if (added != removed) bytes.replace(offset, removed, added, '\0');
        return bytes.data() + offset;
    }
    /// Several splices at once. Their offsets are those of the page as it is, ascend and don't overlap.
    /// Returns the page's first byte.
    virtual char* splice_all(PageNumber page, std::span<const PageEdit> edits) {
        for (size_t i = edits.size(); i-- != 0;)
            splice(page, edits[i].offset, edits[i].removed, edits[i].added);
        return splice(page, 0, 0, 0);
    }
    virtual void erase(PageNumber page) = 0;
    /// For a container whose pages contradict its record. Throws what read() throws for a damaged page.
    virtual void throw_damaged() = 0;

    /// Returns a random seed that stays the same when the command runs again, so that it needs the same
    /// pages.
    virtual uint64_t random_seed() = 0;
    /// True if read() needn't fetch the page.
    virtual bool is_at_hand(PageNumber page) = 0;
    /// Adds a page to the fetch of one that was missed.
    virtual void fetch_too(PageNumber page) = 0;
    /// A hint that the page will be read soon. It never throws or reads from disk, and the page needn't
    /// exist.
    virtual void prefetch(PageNumber /*page*/) {}
    /// Brings the pages that prefetch() has named into the processor's cache, all at the same time.
    virtual void load_prefetched() {}

    // ---- for page_stream.h, which explains them
    virtual bool begin_stream(std::string_view /*changed_key*/) { return false; }
    virtual bool begin_growth(std::string_view /*key*/, PageNumber /*bound*/, PageNumber /*new_bound*/) {
        return false;
    }
    virtual void end_stream() {}
    virtual void hold(size_t /*bytes*/) {}
    /// A walk or a removal calls this between two pages, when it holds no view of any. Within a PageStream,
    /// all views of pages end here.
    virtual void pass() {}

    /// Receives the collection's changes. May be null.
    ElementJournal* journal = nullptr;
};

/// Whether a record of a collection says that its elements are in pages (bit 0 of its first byte).
inline bool names_pages(std::string_view record) {
    return !record.empty() && (static_cast<unsigned char>(record[0]) & 1) != 0;
}

}  // namespace torc
