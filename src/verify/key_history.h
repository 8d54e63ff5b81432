// The record of everything that clients asked of one set of keys, and of the replies. Linearizability is a
// local property (Herlihy and Wing 1990), so each set of keys is checked on its own.
//
// Thread rule: none of its own; the caller serializes all calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "verify/model.h"

namespace torc::verify {

enum class Effect : uint8_t {
    applied,      // once, between the request and its reply
    not_applied,  // never
    unknown,      // never, or once at any time after the request
};

/// The outcome of a request, as far as its client knows.
struct RequestResult {
    Effect effect = Effect::unknown;
    Numbers reply = {};  // if it was applied
    /// The error reply, or the reason why there was no reply. Also the text of a reply that is no number.
    std::string error = {};
};

/// The sender of a request. Requests with the same `client` and `batch` were pipelined.
struct RequestSource {
    unsigned client = 0, node = 0;
    uint64_t batch = 0;
};

struct RecordedOperation {
    ClientRequest request;
    RequestSource source;
    RequestResult result;
    /// The order of all invocations and completions in this history. The checker uses no clock.
    uint32_t invoked = 0, completed = std::numeric_limits<uint32_t>::max();
    int64_t invoked_us = 0, completed_us = 0;  // only for messages
};

class KeyHistory {
  public:
    /// `name` is the key. If the model has several keys, it is their common prefix.
    KeyHistory(const DataModel& model, std::string name) : model_(&model), name_(std::move(name)) {}

    /// Call this before the request is sent. Returns the operation's index. Its effect is unknown so far.
    size_t invoke(const ClientRequest& request, const RequestSource& source, int64_t now_us) {
        RecordedOperation& operation = operations_.emplace_back();
        operation.request = request;
        operation.source = source;
        operation.invoked = ++events_;
        operation.invoked_us = now_us;
        return operations_.size() - 1;
    }

    /// Call this after the reply has arrived.
    void complete(size_t index, RequestResult result, int64_t now_us) {
        RecordedOperation& operation = operations_[index];
        operation.result = std::move(result);
        operation.completed = ++events_;
        operation.completed_us = now_us;
    }

    /// Forgets the last operation. It must be one that says nothing about the keys, such as a failed read.
    void drop_last() { operations_.pop_back(); }

    const DataModel& model() const { return *model_; }
    const std::string& name() const { return name_; }
    /// In the order of their invocations.
    const std::vector<RecordedOperation>& operations() const { return operations_; }

  private:
    const DataModel* model_;
    std::string name_;
    std::vector<RecordedOperation> operations_;
    uint32_t events_ = 0;
};

}  // namespace torc::verify
