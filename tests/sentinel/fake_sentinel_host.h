// A cluster of three for the Sentinel's tests, seen from the node on port 7002.
#pragma once

#include <string>

#include "sentinel/sentinel_view.h"

namespace torc {

inline SentinelView three_sentinel_nodes() {
    const auto node = [](int number) {
        return SentinelNode{.id = "id" + std::to_string(number),
                            .host = "10.0.0." + std::to_string(number),
                            .port = static_cast<uint16_t>(7000 + number),
                            .sentinel_port = 26379,
                            .is_self = number == 2};
    };
    return {.master_name = "jobs",
            .own_id = "id2",
            .epoch = 5,
            .knows_primary = true,
            .names_primary = true,
            .primary = node(1),
            .replicas = {node(2), node(3)},
            .other_sentinels = {node(1), node(3)}};
}

/// The view of the same node after it has lost the others.
inline SentinelView cut_off_sentinel_node() {
    SentinelView view = three_sentinel_nodes();
    view.knows_primary = false;
    view.primary.is_down = true;
    for (SentinelNode& replica : view.replicas) replica.is_down = true;
    return view;
}

class FakeSentinelHost final : public SentinelHost {
  public:
    SentinelView view() const override { return shown; }
    std::string password() const override { return sentinel_password; }
    bool data_needs_password() const override { return has_data_password; }
    Result<void> fail_over() override {
        ++failovers;
        return {};
    }

    SentinelView shown = three_sentinel_nodes();
    std::string sentinel_password;
    bool has_data_password = false;
    int failovers = 0;
};

}  // namespace torc
