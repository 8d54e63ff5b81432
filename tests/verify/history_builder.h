// Builds histories by hand. Each call is one event, so the order of the calls is the order in real time.
#pragma once

#include <string_view>
#include <utility>

#include "base/check.h"
#include "verify/linearizability.h"

namespace torc::verify {

class HistoryBuilder {
  public:
    explicit HistoryBuilder(const DataModel& model) : history(model, "key") {}

    /// Sends a request on a new connection. It uses the keys or fields `first` and `second`.
    size_t send(std::string_view kind, int64_t value = 0, std::array<int64_t, 2> expected = {}) {
        ++source_.client;
        return pipeline(kind, value, expected);
    }
    /// Sends a request right behind the previous one.
    size_t pipeline(std::string_view kind, int64_t value = 0, std::array<int64_t, 2> expected = {}) {
        TORC_CHECK(history.model().find(kind) != nullptr);
        return history.invoke({history.model().find(kind), value, first, second, expected}, source_,
                              ++now_ms_ * 1000);
    }
    void reply(size_t operation, Numbers numbers) {
        history.complete(operation, {Effect::applied, std::move(numbers)}, ++now_ms_ * 1000);
    }
    void fail(size_t operation, Effect effect) {
        history.complete(operation, {effect, {}, effect == Effect::unknown ? "INDOUBT" : "NOREPLICAS"},
                         ++now_ms_ * 1000);
    }
    /// Sends a request and receives its reply.
    void call(std::string_view kind, int64_t value, Numbers numbers, std::array<int64_t, 2> expected = {}) {
        reply(send(kind, value, expected), std::move(numbers));
    }

    bool is_valid() const {
        const Verdict verdict = check_linearizable(history).verdict;
        TORC_CHECK(verdict != Verdict::undecided);
        return verdict == Verdict::linearizable;
    }
    /// Returns whether the history stays valid if this call comes next.
    bool allows(std::string_view kind, int64_t value, Numbers numbers,
                std::array<int64_t, 2> expected = {}) const {
        HistoryBuilder longer = *this;
        longer.call(kind, value, std::move(numbers), expected);
        return longer.is_valid();
    }

    KeyHistory history;
    unsigned first = 0, second = 1;

  private:
    RequestSource source_;
    int64_t now_ms_ = 0;
};

}  // namespace torc::verify
