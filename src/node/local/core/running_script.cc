#include "node/local/core/running_script.h"

namespace torc {

void RunningScript::begin(KillableScript& run) {
    const std::lock_guard guard(mutex_);
    run_ = &run;
    is_function_.store(run.terms().kind == Scripts::Kind::function, std::memory_order_relaxed);
}

void RunningScript::end() {
    takes_long_.store(false, std::memory_order_relaxed);
    const std::lock_guard guard(mutex_);
    run_ = nullptr;
}

std::string_view RunningScript::busy_error() const {
    const bool is_function = is_function_.load(std::memory_order_relaxed);
    return torc::busy_error(is_function ? Scripts::Kind::function : Scripts::Kind::script);
}

std::optional<Scripts::Running> RunningScript::facts() const {
    const std::lock_guard guard(mutex_);
    if (run_ == nullptr) return std::nullopt;
    const KillableScript::Terms& terms = run_->terms();
    return Scripts::Running{terms.kind,
                            std::string(terms.name),
                            {terms.command.begin(), terms.command.end()},
                            run_->duration_ms()};
}

Scripts::Kill RunningScript::kill(Scripts::Kind kind, int64_t least_ms) {
    const std::lock_guard guard(mutex_);
    if (run_ == nullptr || (run_->duration_ms() < least_ms && !takes_long()))
        return Scripts::Kill::nothing_runs;
    if (run_->has_written()) return Scripts::Kill::has_written;
    if (run_->terms().kind != kind) return Scripts::Kill::other_kind;
    return run_->kill() ? Scripts::Kill::done : Scripts::Kill::has_written;
}

}  // namespace torc
