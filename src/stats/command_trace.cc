#include "stats/command_trace.h"

#include <algorithm>

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"
#include "commands/acl/access_rules.h"
#include "stats/error_stats.h"
#include "stats/slow_log.h"

namespace torc {
namespace {

template <class Words>
void append_trace_record(std::string& to, TraceRecord::Kind kind, uint64_t number, uint64_t ns,
                         const Words& words) {
    to.push_back(static_cast<char>(kind));
    append_varint(to, number);
    append_varint(to, ns);
    append_varint(to, words.size());
    for (const auto& word : words) append_text(to, word);
}

/// Makes `in` fail if the record is malformed.
TraceRecord read_trace_record(ByteReader& in) {
    TraceRecord record{static_cast<TraceRecord::Kind>(in.fixed<uint8_t>()), in.varint(), in.varint()};
    const uint64_t words = in.varint();
    if (words == 0 || words > in.left()) in.fail();
    record.words.resize(in.ok() ? words : 0);
    for (std::string_view& word : record.words) word = in.text();
    return record;
}

}  // namespace

CommandTrace::Inner& CommandTrace::inner() {
    if (inner_ == nullptr) inner_ = std::make_unique<Inner>();
    return *inner_;
}

void CommandTrace::count_call(const CommandSpec& spec, uint64_t ns) {
    std::vector<Calls>& calls = inner().calls;
    const auto found = std::ranges::find(calls, &spec, &Calls::spec);
    if (found == calls.end()) return calls.push_back({&spec, 1, ns});
    ++found->count;
    found->ns += ns;
}

void CommandTrace::count_failure(const CommandSpec& spec, std::string_view error) {
    const std::string_view code = error.substr(0, std::min(error.find(' '), ErrorStats::kMaxCodeBytes + 1));
    ++inner().failures[{full_command_name(spec), std::string(code)}];
}

void CommandTrace::add(TraceRecord::Kind kind, uint64_t number, uint64_t ns, Args words) {
    std::string& records = inner().records;
    size_t bytes = records.size();
    if (bytes >= kMaxRecordBytes) return;
    for (const std::string_view word : words) bytes += word.size() + 1;
    using enum TraceRecord::Kind;
    if (kind == slow || kind == large_request || kind == large_reply || bytes > kMaxRecordBytes)
        append_trace_record(records, kind, number, ns, ShortenedWords(words).strings());
    else
        append_trace_record(records, kind, number, ns, words);
}

void CommandTrace::visit_counts(const Visit& visit) const {
    for (const Calls& calls : inner_->calls)
        visit({TraceRecord::Kind::calls, calls.count, calls.ns, {full_command_name(*calls.spec)}});
    for (const auto& [failure, count] : inner_->failures)
        visit({TraceRecord::Kind::failures, count, 0, {failure.first, failure.second}});
}

void CommandTrace::visit_records(const Visit& visit) const {
    if (inner_ == nullptr) return;
    visit_counts(visit);
    for (ByteReader in(inner_->records); !in.at_end();) visit(read_trace_record(in));
}

void CommandTrace::encode(std::string& into) const {
    into.clear();
    for (const uint64_t total : {totals.ns, totals.hits, totals.misses}) append_varint(into, total);
    if (inner_ == nullptr) return;
    visit_counts([&](const TraceRecord& record) {
        append_trace_record(into, record.kind, record.number, record.ns, record.words);
    });
    into += inner_->records;
}

std::optional<DecodedTrace> decode_trace(std::string_view bytes) {
    ByteReader in(bytes);
    DecodedTrace trace;
    trace.totals.ns = in.varint();
    trace.totals.hits = in.varint();
    trace.totals.misses = in.varint();
    while (!in.at_end()) trace.records.push_back(read_trace_record(in));
    if (!in.ok()) return std::nullopt;
    return trace;
}

}  // namespace torc
