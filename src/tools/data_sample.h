// Some keys that stand for all: as many of each type and order of size as tell what the others take.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random/rng.h"
#include "base/result.h"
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
    /// Each key that there is, or keys drawn evenly.
    void offer(SampleKey key);
    double keys() const { return keys_; }
    /// Those that were offered were drawn from so many.
    void stands_for(double keys) { all_keys_ = keys; }

    /// Adds what a copy of all takes.
    Result<void> measure(TrialServer& server, bool cluster, DataSize& size) const;

  private:
    struct Group {
        double keys = 0, payload_bytes = 0;
        std::vector<SampleKey> kept;
    };
    std::map<std::pair<uint8_t, int>, Group> groups_;  // by type and by the payload's size, a power of two
    double keys_ = 0, all_keys_ = 0;
    Rng random_{1};
};

/// Of a file all keys are looked at.
Result<DataSample> sample_file(const std::string& path);
/// Of a running server some, drawn with RANDOMKEY; one sample for each database.
Result<std::vector<DataSample>> sample_server(CommandPipe& pipe);

}  // namespace torc
