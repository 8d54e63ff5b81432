#include "transaction/step_port.h"

#include <algorithm>
#include <utility>

namespace torc {
namespace {

struct StepDelivery {
    SharedStepPort port;
    ShardStep step;
    int64_t deadline_ms = 0;
    OnDelivered done;
    int64_t progress_ms = 0;  // when it began, or its last part was applied
    bool was_in_doubt = false, is_partial = false;
};

void try_to_deliver(const std::shared_ptr<StepDelivery>& delivery) {
    delivery->port->send(delivery->step, [delivery](StepReply reply) {
        delivery->was_in_doubt |= reply.status == StepStatus::in_doubt;
        delivery->is_partial |= reply.status == StepStatus::partly_applied;
        if (reply.cursor != 0) {
            const int64_t now_ms = delivery->port->now_ms();
            delivery->deadline_ms += now_ms - std::exchange(delivery->progress_ms, now_ms);
            return try_to_deliver(delivery);
        }
        if (delivery->is_partial && !reply.is_failure()) reply.status = StepStatus::partly_applied;
        if (reply.is_failure() && delivery->port->now_ms() < delivery->deadline_ms)
            delivery->port->after_pause([delivery] { try_to_deliver(delivery); });
        else
            delivery->done(std::move(reply), delivery->was_in_doubt);
    });
}

struct StepWindow {
    std::vector<ShardStep> steps;
    StartStep start;
    std::function<void()> done;
    size_t next = 0, in_flight = 0;  // by weight_of()
};

constexpr size_t kFullWeight = 8;

size_t weight_of(const ShardStep& step) {
    constexpr size_t kMaxSmallKeys = 16, kMaxSmallBytes = 8 << 10;
    const bool is_small =
        step.keys.size() <= kMaxSmallKeys && step.payload.size() <= kMaxSmallBytes && step.listings.empty() &&
        std::ranges::all_of(step.keys, [](const StepKey& key) { return key.pages.empty(); });
    return is_small && is_pipelined(step) ? 1 : kFullWeight;
}

void fill_window(const std::shared_ptr<StepWindow>& window) {
    while (window->next < window->steps.size() && window->in_flight < kMaxStepsInFlight * kFullWeight) {
        const size_t weight = weight_of(window->steps[window->next]);
        window->in_flight += weight;
        window->start(std::move(window->steps[window->next++]), [window, weight](bool goes_on) {
            window->in_flight -= weight;
            if (!goes_on) window->next = window->steps.size();
            fill_window(window);
        });
    }
    if (window->in_flight == 0) window->done();
}

}  // namespace

void deliver_step(const SharedStepPort& port, ShardStep step, int64_t deadline_ms, OnDelivered done) {
    try_to_deliver(
        std::make_shared<StepDelivery>(port, std::move(step), deadline_ms, std::move(done), port->now_ms()));
}

void for_each_step(std::vector<ShardStep> steps, StartStep start, std::function<void()> done) {
    fill_window(std::make_shared<StepWindow>(std::move(steps), std::move(start), std::move(done)));
}

}  // namespace torc
