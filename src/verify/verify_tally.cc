#include "verify/verify_tally.h"

#include <utility>

#include "verify/reply_meaning.h"

namespace torc::verify {

bool has_failed(const RecordedOperation& operation) {
    return operation.result.effect != Effect::applied && operation.result.error != kAborted;
}

void VerifyTally::count(const RecordedOperation& operation) {
    const RequestResult& result = operation.result;
    if (has_failed(operation)) {
        ++(result.effect == Effect::unknown ? unknown : refused);
        ++errors[std::string(error_kind(result.error))];
        return;
    }
    ++acknowledged;
    if (result.effect == Effect::applied && operation.request.kind->writes) ++acknowledged_writes;
}

void VerifyTally::count(HistoryVerdict verdict) {
    ++histories;
    if (verdict.verdict == Verdict::linearizable) return;
    const bool is_violation = verdict.verdict == Verdict::violation;
    const uint64_t place = is_violation ? violations : violations + undecided;
    ++(is_violation ? violations : undecided);
    if (place >= kMaxExplanations) return;
    explanations.insert(explanations.begin() + static_cast<ptrdiff_t>(place), std::move(verdict.explanation));
    if (explanations.size() > kMaxExplanations) explanations.pop_back();
}

Verdict VerifyTally::verdict() const {
    if (violations != 0) return Verdict::violation;
    return undecided != 0 || acknowledged_writes == 0 ? Verdict::undecided : Verdict::linearizable;
}

}  // namespace torc::verify
