// What a forwarded command did on the node that ran it. That node counts nothing, and sends the trace ahead
// of the reply. The client's node enters it into its statistics, command logs, ACL log and MONITOR.
// docs/internals/bus-protocol.md has the format.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/args.h"
#include "commands/command.h"

namespace torc {

/// The bits of a request for a trace.
enum TraceFlag : uint8_t {
    kTraced = 1,
    kTraceForMonitor = 2,      // with the words of each inner command
    kTraceFastCommands = 4,    // with `slow` records below CommandTrace::kFastUs, too
    kTraceOfStandalone = 8,    // the client has PortView::standalone
    kTraceOfClusterNode = 16,  // the client has PortView::cluster_node
};
inline constexpr uint8_t kAllTraceFlags = 31;

struct TraceTotals {
    uint64_t ns = 0, hits = 0, misses = 0;
};

/// A fact about the commands inside a transaction or script. It has at least one word.
struct TraceRecord {
    enum class Kind : uint8_t {
        calls = 1,     // `number` calls took `ns` in all. The word is the command's full name
        failures = 2,  // `number` calls failed. The words are the full name and the error code, or ""
        queued = 3,    // for MONITOR: a transaction ran these words in the database `number`
        scripted = 4,  // the same for a script
        slow = 5,      // these words, shortened as in the slow log, took `ns`
        denial = 6,    // the ACL refused the word to a script. `number` is the Denial::Reason
        read = 7,      // a script read this undeclared key, of `number` bytes, while some client caches
        refusal = 8,   // the forwarded command itself was refused before it ran. The word is the error code
        large_request = 9,  // these words, shortened, were a request of `number` bytes
        large_reply = 10,   // the same for the bytes of their reply
    };
    Kind kind = Kind::calls;
    uint64_t number = 0, ns = 0;
    std::vector<std::string_view> words = {};
};

class CommandTrace {
  public:
    static constexpr int64_t kFastUs = 100;
    /// The bound on the records of add(). Counts are exact however many commands a script runs.
    static constexpr size_t kMaxRecordBytes = size_t{1} << 20;

    TraceTotals totals;

    void count_call(const CommandSpec& spec, uint64_t ns);
    /// `error` is the reply without its '-'; it is empty if only a part of the reply is an error.
    void count_failure(const CommandSpec& spec, std::string_view error);
    /// Shortens the words of a record for a log, and those that would exceed the bound. Does nothing once the
    /// bound is reached.
    void add(TraceRecord::Kind kind, uint64_t number, uint64_t ns, Args words);

    /// The record's words are valid during the visit.
    using Visit = std::function<void(const TraceRecord&)>;
    /// Visits the records that decode_trace() would return.
    void visit_records(const Visit& visit) const;
    /// Replaces the contents of `into`.
    void encode(std::string& into) const;

  private:
    struct Calls {
        const CommandSpec* spec;
        uint64_t count, ns;
    };
    struct Inner {
        std::vector<Calls> calls;
        std::map<std::pair<std::string, std::string>, uint64_t> failures;  // by name and error code
        std::string records;
    };
    Inner& inner();
    void visit_counts(const Visit& visit) const;

    std::unique_ptr<Inner> inner_;  // null for a plain command
};

struct DecodedTrace {
    TraceTotals totals;
    std::vector<TraceRecord> records;  // they point into the bytes, and may be of unknown kinds
};
/// Returns nothing if the bytes are malformed.
std::optional<DecodedTrace> decode_trace(std::string_view bytes);

}  // namespace torc
