// A random change of a stream's consumer groups, of the kinds that commands make.
#pragma once

#include <string>

#include "base/random/rng.h"
#include "types/stream/stream_groups.h"

namespace torc {

class RandomGroupEdit {
  public:
    explicit RandomGroupEdit(Rng& rng)
        : dice_(rng.below(100)),
          first_(1 + rng.below(150)),
          count_(1 + rng.below(12)),
          time_ms_(static_cast<int64_t>(rng.below(1000))),
          group_("group" + std::to_string(rng.below(3))),
          consumer_("consumer" + std::to_string(rng.below(15))) {}

    void operator()(StreamGroups& groups) const {
        if (dice_ == 0) return (void)groups.erase(group_);
        auto group = groups.find(group_);
        if (group)
            change(*group);
        else
            group.emplace(group_);
        groups.put(*group);
    }

  private:
    void change(StreamGroup& group) const {
        if (dice_ < 8) return (void)group.remove_consumer(consumer_);
        if (dice_ < 10) return group.index_by_time();
        if (dice_ < 16) return group.add_late({first_, 1});
        if (dice_ < 45) {
            for (uint64_t i = 0; i < count_; ++i) group.acknowledge({first_ + i, 0});
            return;
        }
        group.take_late(count_);  // frees a number that the next line may take
        StreamConsumer consumer = group.consumer(consumer_).consumer;
        consumer.seen_ms = time_ms_;
        group.set_times(consumer);
        for (uint64_t i = 0; i < count_; ++i) group.give({{first_ + i, 0}, time_ms_, dice_, consumer.number});
        group.last_id = {first_, count_};
        group.entries_read = time_ms_;
    }

    uint64_t dice_, first_, count_;
    int64_t time_ms_;
    std::string group_, consumer_;
};

}  // namespace torc
