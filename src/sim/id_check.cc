#include "sim/id_check.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {
namespace {

constexpr int kIdsPerStep = 2;

bool has_missed_increment(const SimRequest& request, const SimRequest& other) {
    const int64_t id = request.reply.number(), other_id = other.reply.number();
    return id == other_id || (id < other_id && other.period.precedes(request.period));
}

}  // namespace

void judge_ids(std::span<const SimRequest> increments, const Exemptions& exemptions,
               GuaranteeFindings& findings) {
    findings.checked += increments.size();
    for (size_t i = 0; i < increments.size(); ++i) {
        for (const SimRequest& earlier : increments.first(i)) {
            const SimRequest& later = increments[i];
            if (!has_missed_increment(later, earlier) || exemptions.may_miss(earlier.period, later.period) ||
                exemptions.may_miss(later.period, earlier.period))
                continue;
            findings.wrong.push_back(fmt::format("an id was given twice or out of order:\n    {}\n    {}",
                                                 describe(earlier), describe(later)));
            return;
        }
    }
}

void IdCheck::step(int64_t now_us) {
    for (int i = 0; i < kIdsPerStep; ++i) {
        const size_t counter = sent_++ % increments_.size();
        requests_.plan({now_us, now_us + 100 * kMs}, 0, fmt::format("INCR id:{}", counter),
                       [this, counter](const SimRequest& increment) {
                           if (increment.is_acknowledged()) increments_[counter].push_back(increment);
                       });
    }
}

void IdCheck::judge(const Exemptions& exemptions, GuaranteeFindings& findings) const {
    for (const std::vector<SimRequest>& increments : increments_) judge_ids(increments, exemptions, findings);
}

}  // namespace torc
