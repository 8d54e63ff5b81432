// Finds the heaviest keys of a stream in bounded memory, with the weighted Misra-Gries algorithm. When the
// table is full, every key pays the median credit, and those that have none left are dropped. So an addition
// costs amortized constant time.
//
// A key's total is exact from the time when it last entered the table. It is therefore never too high, and
// too low by at most 2 / kCapacity of the weight of all keys.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "commands/usage_view.h"

namespace torc {

class FrequentKeys {
  public:
    static constexpr size_t kCapacity = 2048;
    /// Longer keys are counted and shown by their beginning.
    static constexpr size_t kMaxKeyBytes = 1024;

    void add(std::string_view key, uint64_t weight);
    /// Appends all keys that it has, in no order.
    void append_to(std::vector<HotKey>& keys) const;

  private:
    struct Counter {
        uint64_t credit = 0, total = 0;
    };
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };
    void drop_lighter_half();

    std::unordered_map<std::string, Counter, Hash, std::equal_to<>> counters_;
};

/// Adds up the weights of equal names, and returns the `count` heaviest. Equal weights are ordered by name.
std::vector<HotKey> heaviest_keys(std::span<const HotKey> keys, size_t count);

}  // namespace torc
