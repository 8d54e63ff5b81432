#include "consensus/replication/replica_stream.h"

#include <algorithm>
#include <utility>

#include "base/bytes/byte_reader.h"

namespace torc::consensus {
namespace {

constexpr uint64_t kWindowBytes = uint64_t{8} << 20;
constexpr size_t kPieceBytes = size_t{1} << 20;
constexpr int64_t kProbeIntervalMs = 200;
constexpr int64_t kSlowProbeIntervalMs = 1000;  // for a replica that is busy or silent
constexpr unsigned kProbesUntilSilent = 15;

std::string_view first_payload(const Backlog::Run& run) {
    return ByteReader(run.bytes).text();
}

}  // namespace

bool ReplicaStream::is_silent() const {
    return unanswered_probes_ >= kProbesUntilSilent;
}

void ReplicaStream::resume(const Position& position, uint64_t partial, const Backlog& backlog) {
    mode_ = Mode::streaming;
    ++attempt_;
    sent_ = position.number;
    const bool is_piece = partial != 0 && sent_ < backlog.last().number &&
                          backlog.run_from(sent_ + 1).bytes.size() > kPieceBytes &&
                          partial < first_payload(backlog.run_from(sent_ + 1)).size();
    sent_partial_ = acknowledged_partial_ = is_piece ? partial : 0;
}

void ReplicaStream::note_progress(const Report& report, const Outlet& out) {
    const uint64_t before = std::exchange(reported_partial_, report.partial);
    if (before == 0 || report.partial < before) partial_since_ms_ = out.now_ms();
    if (report.partial > before) out.on_entry_progress(out.now_ms() - partial_since_ms_);
}

void ReplicaStream::on_report(const Report& report, const Backlog& backlog, const Outlet& out) {
    quiet_since_ms_ = out.now_ms();
    unanswered_probes_ = 0;
    may_lead_ = report.may_lead;
    note_progress(report, out);
    if (report.is_busy) {
        mode_ = Mode::busy;
        return;
    }
    // After one lost message all later ones are refused too. Only the first refusal makes the stream go back.
    const bool is_flowing = is_streaming() && report.gap_attempt != attempt_;
    const bool is_own_entry =
        report.received.term == report.term && report.received.number <= backlog.last().number;
    if (is_flowing && (is_own_entry || backlog.continues(report.received))) {
        acknowledged_ = std::max(acknowledged_, report.logged);
        if (report.received.number == sent_) acknowledged_partial_ = std::min(report.partial, sent_partial_);
    } else if (backlog.continues(report.received)) {
        acknowledged_ = report.logged;
        resume(report.received, report.partial, backlog);
    } else {
        mode_ = Mode::probing;
        acknowledged_ = 0;
        out.request(node_, TransferOrder{report.term, report.received});
    }
}

void ReplicaStream::on_link_lost() {
    mode_ = Mode::probing;
    is_probe_due_ = true;
}

void ReplicaStream::on_tick(bool owes_confirmation, const Outlet& out) {
    if (!out.reaches(node_)) return on_link_lost();
    if (is_streaming() && acknowledged_ >= sent_ && sent_partial_ == 0 && !owes_confirmation) {
        quiet_since_ms_ = out.now_ms();
        return;
    }
    const int64_t interval_ms = is_busy() || is_silent() ? kSlowProbeIntervalMs : kProbeIntervalMs;
    if (out.now_ms() - quiet_since_ms_ < interval_ms) return;
    quiet_since_ms_ = out.now_ms();
    if (!out.is_delayed(node_)) ++unanswered_probes_;
    is_probe_due_ = true;
}

bool ReplicaStream::has_room(const Backlog& backlog) const {
    const uint64_t whole = backlog.offset_after(sent_) - backlog.offset_after(std::min(acknowledged_, sent_));
    return whole + sent_partial_ - acknowledged_partial_ < kWindowBytes;
}

void ReplicaStream::take_next(Append& append, const Backlog& backlog) {
    const Backlog::Run run = backlog.run_from(sent_ + 1);
    append.previous = backlog.position_at(sent_);
    append.entry_term = run.term;
    append.offset = sent_partial_;
    if (run.bytes.size() <= kPieceBytes) {
        append.entry_size = 0;
        append.bytes = run.bytes;
        sent_ += run.count;
        return;
    }
    const std::string_view payload = first_payload(run);
    append.entry_size = payload.size();
    append.bytes = payload.substr(sent_partial_, kPieceBytes);
    sent_partial_ += append.bytes.size();
    if (sent_partial_ < payload.size()) return;
    ++sent_;
    sent_partial_ = acknowledged_partial_ = 0;
}

void ReplicaStream::send(Append header, const Backlog& backlog, const Outlet& out) {
    if (is_streaming() && sent_ < backlog.start().number) on_link_lost();
    const bool is_notice_due = std::exchange(is_notice_due_, false) && told_committed_ != header.committed;
    if (!is_streaming() && !out.reaches(node_)) return;
    header.attempt = attempt_;
    header.wants_report = std::exchange(is_probe_due_, false) || header.wants_report;
    bool has_sent = false;
    while (is_streaming() && sent_ < backlog.last().number && has_room(backlog)) {
        take_next(header, backlog);
        out.request(node_, header);
        header.wants_report = false;
        has_sent = true;
    }
    if (!has_sent) {
        if (!header.wants_report && !is_notice_due) return;
        header.previous = is_streaming() ? backlog.position_at(sent_) : backlog.last();
        header.offset = is_streaming() ? sent_partial_ : 0;
        out.request(node_, header);
    }
    told_committed_ = header.committed;
}

}  // namespace torc::consensus
