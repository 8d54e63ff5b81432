#include "engine/archive/retention.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {
namespace {

constexpr int64_t kBasesPerWindow = 4;
constexpr int64_t kBetweenBasesNs = 1'000'000'000, kAfterFailedBaseNs = 10'000'000'000;
constexpr int64_t kPostponedBaseNs = 60'000'000'000;

}  // namespace

uint64_t Retention::step(int64_t now_ms, const RetentionTerms& terms) {
    if (terms.window_ms == 0 && !terms.pinned_from) {
        if (!archive_.history().chains.empty()) archive_.drop_all();
        return 0;
    }
    if (is_base_due(now_ms, terms)) take_base(now_ms, terms);
    drop_by_age(now_ms, terms);
    uint64_t bytes = archive_.own_bytes();
    if (bytes <= terms.max_bytes || terms.window_ms == 0) return bytes;
    too_large_.say(
        fmt::format("The retained log needs {} MB, but log-retention-size allows {} MB: it reaches back less "
                    "far than log-retention asks",
                    bytes >> 20, terms.max_bytes >> 20));
    while (bytes > terms.max_bytes && drop_oldest(terms)) bytes = archive_.own_bytes();
    // Only a newer base lets the last one go.
    if (const Chain* chain = archive_.live_chain();
        bytes > terms.max_bytes && chain && chain->bases.size() == 1) {
        take_base(now_ms, terms);
        (void)drop_oldest(terms);
        bytes = archive_.own_bytes();
    }
    return bytes;
}

bool Retention::is_base_due(int64_t now_ms, const RetentionTerms& terms) const {
    const Chain* const chain = archive_.live_chain();
    if (terms.window_ms == 0 || (chain == nullptr && !terms.may_begin)) return false;
    if (chain == nullptr || chain->bases.empty()) return true;
    const ChainBase& last = chain->bases.back();
    return now_ms - std::max(last.time_ms, base_tried_ms_) >= terms.window_ms / kBasesPerWindow ||
           bytes_of(chain->log_after(last.lsn())) > terms.max_bytes / kBasesPerWindow;
}

void Retention::take_base(int64_t now_ms, const RetentionTerms& terms) {
    if (clock_.monotonic_ns() < next_base_ns_ || archive_.is_copying()) return;
    base_tried_ms_ = now_ms;
    const auto sealed = archive_.seal(now_ms, true, !terms.pinned_from);
    next_base_ns_ = clock_.monotonic_ns() + (sealed ? kBetweenBasesNs : kAfterFailedBaseNs);
    if (!sealed) no_base_.say("log-retention can't take a base: " + sealed.error().message);
}

void Retention::postpone_base() {
    next_base_ns_ = clock_.monotonic_ns() + kPostponedBaseNs;
}

void Retention::drop_by_age(int64_t now_ms, const RetentionTerms& terms) {
    const Lsn pinned_from = terms.pinned_from.value_or(UINT64_MAX);
    if (terms.window_ms == 0) return archive_.drop_before(pinned_from);
    const int64_t from_ms = now_ms - terms.window_ms;
    const std::vector<Chain>& chains = archive_.history().chains;
    while (!chains.empty() && chains.front().is_ended && chains.front().end().lsn < pinned_from &&
           (chains.front().until_ms < from_ms || chains.front().bases.empty()))
        archive_.drop_oldest_chain();
    if (chains.empty() || chains.front().bases.empty()) return;
    const ChainBase* const needed = chains.front().base_at(from_ms);
    archive_.drop_before(std::min(pinned_from, (needed ? *needed : chains.front().bases.front()).lsn()));
}

bool Retention::drop_oldest(const RetentionTerms& terms) {
    if (archive_.history().chains.empty()) return false;
    const Lsn pinned_from = terms.pinned_from.value_or(UINT64_MAX);
    const Chain& oldest = archive_.history().chains.front();
    if (oldest.bases.size() > 1 && oldest.bases[0].lsn() < oldest.bases[1].lsn() &&
        oldest.bases[1].lsn() <= pinned_from) {
        archive_.drop_before(oldest.bases[1].lsn());
        return true;
    }
    if (!oldest.is_ended || oldest.end().lsn >= pinned_from) return false;
    archive_.drop_oldest_chain();
    return true;
}

}  // namespace torc
