// Keeps a handoff from dropping the copies that a waiting command has fetched from other nodes' shards. The
// command would take those keys for absent.
//
// Keys are told apart by a short hash, so a pin may keep some other keys too. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/hashing/hash.h"

namespace torc {

class PinnedCopies {
  public:
    bool is_pinned(std::string_view name) const { return counts_[place_of(name)].load() != 0; }

  private:
    friend class CopyPins;
    static constexpr size_t kPlaces = 4096;
    static size_t place_of(std::string_view name) { return hash64(name, 0) % kPlaces; }

    std::array<std::atomic<uint32_t>, kPlaces> counts_{};
};

/// The pins of one command, which last as long as this object. `copies` must outlive it.
class CopyPins {
  public:
    explicit CopyPins(PinnedCopies& copies) : copies_(copies) {}
    ~CopyPins() {
        for (const size_t place : places_) --copies_.counts_[place];
    }
    CopyPins(const CopyPins&) = delete;
    CopyPins& operator=(const CopyPins&) = delete;

    /// Call it before the cell is fetched.
    void add(std::string_view name) { ++copies_.counts_[places_.emplace_back(PinnedCopies::place_of(name))]; }

  private:
    PinnedCopies& copies_;
    std::vector<size_t> places_;
};

}  // namespace torc
