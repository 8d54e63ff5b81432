#include "transaction/step_port.h"

namespace torc {
namespace {

struct StepDelivery {
    SharedStepPort port;
    ShardStep step;
    int64_t deadline_ms = 0;
    OnDelivered done;
    bool was_in_doubt = false;
};

void try_to_deliver(const std::shared_ptr<StepDelivery>& delivery) {
    delivery->port->send(delivery->step, [delivery](StepReply reply) {
        delivery->was_in_doubt |= reply.status == StepStatus::in_doubt;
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
    size_t next = 0, in_flight = 0;
};

void fill_window(const std::shared_ptr<StepWindow>& window) {
    while (window->next < window->steps.size() && window->in_flight < kMaxStepsInFlight) {
        ++window->in_flight;
        window->start(std::move(window->steps[window->next++]), [window](bool goes_on) {
            --window->in_flight;
            if (!goes_on) window->next = window->steps.size();
            fill_window(window);
        });
    }
    if (window->in_flight == 0) window->done();
}

}  // namespace

void deliver_step(const SharedStepPort& port, ShardStep step, int64_t deadline_ms, OnDelivered done) {
    try_to_deliver(std::make_shared<StepDelivery>(port, std::move(step), deadline_ms, std::move(done)));
}

void for_each_step(std::vector<ShardStep> steps, StartStep start, std::function<void()> done) {
    fill_window(std::make_shared<StepWindow>(std::move(steps), std::move(start), std::move(done)));
}

}  // namespace torc
