// The part of ClientCore that holds replies back until the log has the changes that they depend on.
#include <algorithm>
#include <string>
#include <vector>

#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"

namespace torc {

void ClientCore::mark_replies() {
    const uint64_t end = output_begin + output.size();
    state->input_bytes.store(input.size(), std::memory_order_relaxed);
    state->input_free.store(input.capacity() - input.size(), std::memory_order_relaxed);
    state->output_bytes.store(output.size(), std::memory_order_relaxed);
    worker.node.client_memory.update(*this);
    if (hold != nullptr) {
        if (hold->load(std::memory_order_acquire) != 0) return;  // the last worker wakes us
        hold = nullptr;
    }
    // While the log fails, reads go on: they may show what a crash would lose, and only their own writes hold
    // replies.
    const Lsn needed = seen_lsn == 0 ? 0 : worker.node.log_is_failing() ? own_lsn : seen_lsn;
    if (needed != 0 && worker.node.store->log_enabled() && needed > worker.node.durable_lsn()) {
        if (!marks.empty() && marks.back().lsn >= needed) {
            marks.back().end = end;
            marks.back().replies += unmarked_replies;
        } else {
            marks.push_back({needed, end, unmarked_replies});
        }
    } else if (marks.empty()) {
        releasable = end;
    } else {
        marks.back().end = end;
        marks.back().replies += unmarked_replies;
    }
    seen_lsn = own_lsn = 0;
    unmarked_replies = 0;
}

bool ClientCore::release(Lsn durable) {
    while (!marks.empty() && marks.front().lsn <= durable) {
        releasable = marks.front().end;
        marks.pop_front();
    }
    return marks.empty();
}

void ClientCore::answer_in_doubt() {
    if (marks.empty()) return;
    if (state->follows) return start_closing(true);
    // What was written since the last mark isn't held for anything yet, and stays behind the rest.
    const uint64_t held_end = marks.back().end;
    const std::string later(output.view().substr(held_end - output_begin));
    std::vector<uint64_t> later_ends;
    uint32_t held = 0;
    for (const Mark& mark : marks) held += mark.replies;
    marks.clear();
    if (boundaries != nullptr) {
        for (held = 0; !boundaries->empty() && boundaries->back() > releasable; boundaries->pop_back()) {
            if (boundaries->back() <= held_end)
                ++held;
            else
                later_ends.push_back(boundaries->back() - held_end);
        }
    }
    output.truncate(releasable - output_begin);
    for (uint32_t i = 0; i < held; ++i) {
        reply.error("INDOUBT the change was applied but the log can't be written: a crash now would lose it");
        end_reply();
    }
    releasable = output_begin + output.size();
    output.append(later);
    for (size_t i = later_ends.size(); i-- > 0;) boundaries->push_back(releasable + later_ends[i]);
}

}  // namespace torc
