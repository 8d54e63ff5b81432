// A sample of keys, stratified by type and size, from which the size of all keys is estimated.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random/rng.h"
#include "base/result.h"
#include "base/types.h"
#include "client/command_pipe.h"
#include "tools/scaling/cluster_size.h"
#include "tools/trial_server.h"

namespace torc {

struct SampleKey {
    std::string name;
    bool expires = false;
    std::string payload;  // as DUMP gives it
};

class DataSample {
  public:
    /// Call this for every key, or for keys that were drawn uniformly.
    void offer(SampleKey key);
    /// Sets the number of keys from which the offered ones were drawn.
    void stands_for(double keys) { all_keys_ = keys; }

    /// Adds the size of one copy of all keys.
    Result<void> measure(TrialServer& server, bool cluster, DataSize& size) const;
    /// Adds an estimate of each slot's payload bytes to its element. It is too low for small slots.
    void add_slot_bytes(std::vector<double>& bytes_by_slot) const;

  private:
    struct Group {
        double keys = 0, payload_bytes = 0;
        std::vector<SampleKey> kept;
    };
    struct SlotSample {
        double keys = 0, payload_bytes = 0, largest_bytes = 0;
    };
    std::vector<SlotSample> slots_ = std::vector<SlotSample>(kSlots);
    std::map<std::pair<uint8_t, int>, Group> groups_;  // by type and by the payload's size, a power of two
    double keys_ = 0, all_keys_ = 0;
    Rng random_{1};
};

/// Reads all keys of an RDB file, and sets `has_indexes` if it defines search indexes.
Result<DataSample> sample_file(const std::string& path, bool& has_indexes);
/// Draws keys with RANDOMKEY, and returns one sample for each database.
Result<std::vector<DataSample>> sample_server(CommandPipe& pipe);

}  // namespace torc
