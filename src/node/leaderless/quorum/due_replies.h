// Replies that one answer of a replica makes due, for the groups of reads and writes: completed, and counted,
// a run of one connection at a time.
#pragma once

#include "node/local/clients/reply_queue.h"
#include "stats/request_times.h"

namespace torc {

class DueReplies {
  public:
    /// `ns`: what all of them took.
    DueReplies(RequestTimes& times, bool write, Consistency level, int64_t ns)
        : times_(times), write_(write), level_(level), ns_(ns) {}

    void add(ReplyQueue& client, uint64_t reply) {
        if (count_ != 0 && (client_ != &client || first_ + count_ != reply)) complete();
        if (count_ == 0) {
            client_ = &client;
            first_ = reply;
        }
        ++count_;
    }
    /// Those that are left.
    void complete() {
        if (count_ == 0) return;
        times_.count(write_, level_, ns_, count_);
        client_->complete(first_, count_);
        count_ = 0;
    }

  private:
    RequestTimes& times_;
    const bool write_;
    const Consistency level_;
    const int64_t ns_;
    ReplyQueue* client_ = nullptr;
    uint64_t first_ = 0;
    uint32_t count_ = 0;
};

}  // namespace torc
