// One index, as one node has it. It is derived from that node's copy of the documents, and is never sent.
//
// Thread rule: any thread. No method waits for anything but the index's own locks.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>

#include "base/result.h"
#include "search/schema/definition.h"
#include "search/schema/document.h"

namespace torc {

class IndexContents;

class SearchIndex {
  public:
    explicit SearchIndex(std::shared_ptr<const IndexDefinition> definition);
    ~SearchIndex();

    const std::shared_ptr<const IndexDefinition>& definition() const { return definition_; }

    struct Change {
        DocumentName name;
        /// Null: the key is gone. One of the other type, or with a malformed field, leaves the index too.
        const Document* document = nullptr;
    };
    /// Calls for the same name must not overlap. Of several changes of one name, the last counts. Returns
    /// false if the new terms of one document would take more than `max_document_bytes`. Changes are missing
    /// then.
    bool apply(std::span<const Change> changes, uint64_t max_document_bytes = UINT64_MAX);
    /// Visits the documents whose Document::stale_at_ms has come, once for each time that they were applied.
    /// The caller must read and apply them again. `visit` runs without the index's lock.
    void take_stale(int64_t now_ms, const std::function<void(const DocumentName&)>& visit);
    /// The earliest such time, or kNoExpiry. It takes no lock.
    int64_t next_stale_ms() const { return next_stale_ms_.load(); }

    // ---- the graphs of vector fields
    /// Links new vectors for about a millisecond. Returns false if none is left for this thread.
    bool link_vectors();
    /// Passes on the bytes of all graphs, in pieces. Changes and queries go on between the pieces.
    Result<void> save_graphs(const std::function<Result<void>(std::string_view)>& write) const;
    /// Before the first apply(). `read` fills its span, and returns false if the file ends before. Returns
    /// false, with empty graphs, if the bytes are damaged or of another definition, or if the graphs would
    /// take more than `max_bytes`.
    bool load_graphs(const std::function<bool(std::span<char>)>& read, uint64_t max_bytes = UINT64_MAX);
    /// After all documents were applied: removes the loaded vectors that no document has any more.
    void end_loading();

    /// These take no lock.
    struct Figures {
        uint64_t documents = 0;
        uint64_t bytes = 0;  // of memory
        uint64_t unlinked_vectors = 0;
        uint64_t graph_changes = 0;  // since the start; loaded vectors don't count
        uint64_t spare_bytes = 0;    // of `bytes`: left by erased vectors, and used for the next ones

        uint64_t used_bytes() const { return bytes - std::min(bytes, spare_bytes); }
    };
    Figures figures() const;

    /// For the queries of this folder.
    const IndexContents& contents() const { return *contents_; }

  private:
    bool apply_batch(std::span<const Change> changes, uint64_t max_document_bytes);
    /// Needs the lock for writing.
    void publish_figures();

    const std::shared_ptr<const IndexDefinition> definition_;
    const std::unique_ptr<IndexContents> contents_;
    std::atomic<uint64_t> documents_ = 0, bytes_ = 0;
    std::atomic<int64_t> next_stale_ms_ = kNoExpiry;
};

}  // namespace torc
