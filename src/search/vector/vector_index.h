// The vectors of one field, by the caller's document numbers, which must be below 2^31 - 1, should be dense,
// and may be reused. A document may have several vectors, and its nearest one counts.
//
// Thread rule: any thread. It has its own lock, which the caller may take while holding one of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "search/vector/vector_query.h"
#include "search/vector/vector_spec.h"

namespace torc {

struct PreparedVector {
    uint64_t hash = 0;  // of the code
    std::string code;
};

class VectorIndex {
  public:
    explicit VectorIndex(const VectorSpec& spec);
    ~VectorIndex();

    /// Encodes a blob of blob_bytes(spec), whatever numbers it holds. It takes no lock.
    PreparedVector prepare(std::string_view blob) const;
    /// Replaces the document's vectors. Those that it had before keep their place in the graph.
    void set(uint32_t document, std::span<const PreparedVector> vectors);
    void erase(uint32_t document) { set(document, {}); }

    Result<VectorCandidates> search(const VectorQuery& query) const;

    /// Works on the graph for about a millisecond: links new vectors, which queries scan until then, and
    /// unlinks erased ones. Returns false if nothing is left for this thread. The caller should hold no lock.
    bool link_step();

    // ---- The graph's file, which is only a cache. Without a graph these write and read nothing.
    /// `write` runs without the lock, so changes go on meanwhile.
    Result<void> save(const std::function<Result<void>(std::string_view)>& write) const;
    /// Before the first set(). It reads exactly what save() wrote, so several graphs can share a file.
    /// Returns false, and stays empty, if the bytes are damaged or of other settings, or if the graph would
    /// take more than `max_bytes`.
    bool load(const std::function<bool(std::span<char>)>& read, uint64_t max_bytes = UINT64_MAX);
    /// Drops the loaded nodes that no set() has claimed. Between a load() that succeeded and this call,
    /// queries scan and link_step() does nothing.
    void end_loading();

    /// These take no lock.
    struct Figures {
        uint64_t vectors = 0;
        uint64_t bytes = 0;          // of memory
        uint64_t spare_bytes = 0;    // about so many of those are left from erased vectors, for new ones
        uint64_t unlinked = 0;       // what link_step() has left to do; 0 while loading
        uint64_t graph_changes = 0;  // nodes linked or unlinked since the start
    };
    Figures figures() const;

  private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace torc
