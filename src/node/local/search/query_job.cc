#include "node/local/search/query_job.h"

#include <algorithm>
#include <new>

#include "base/bytes/coding.h"
#include "base/memory/allocator.h"
#include "commands/errors.h"

namespace torc {
namespace {
namespace query_job_cc {

constexpr std::string_view kQueryTimedOut = "ERR Timeout limit was reached";
constexpr std::string_view kQueriesLackMemory =
    "OOM the running queries need more memory than this machine has left: narrow the query, or read its "
    "result "
    "with WITHCURSOR";

}  // namespace query_job_cc
}  // namespace

void QueryJob::run(HeldShards held) {
    foreign_bytes_ = thread_net_bytes();
    for (const std::string& part : request_.parts) foreign_bytes_ -= std::ssize(part);
    try {
        if (const Result<void> answered = answer(held); !answered) error_ = answered.error();
    } catch (const std::bad_alloc&) {
        error_ = Error{ErrorKind::refused, "OOM the query ran out of memory"};
    }
    memory_.set(static_cast<int64_t>(reply_.size()));
}

void QueryJob::write_reply(ReplyWriter& out) const {
    error_ ? out.error(error_->message) : out.raw(reply_.view());
}

Result<void> QueryJob::answer(HeldShards held) {
    const std::vector<std::string_view> words(request_.words.begin(), request_.words.end());
    const bool is_first_round = request_.page == nullptr && request_.parts.empty() && !request_.part_of;
    if (is_first_round && request_.may_take_rounds && request_.kind.parse == parse_aggregate_query &&
        may_open_cursor(words))
        request_.page = CursorPage::first(*request_.definition, words);
    const QueryWatch watch = watch_for(kMaxTimeoutMs, query_job_cc::kQueryTimedOut);
    for (;;) {
        const std::vector<std::string> round =
            request_.page ? request_.page->round() : std::vector<std::string>();
        if (request_.asks_for_parts && request_.parts.empty()) {
            wanted_round_ = request_.page ? round : request_.words;
            return {};
        }
        const Result<bool> has_replied = run_round(request_.page ? round : request_.words, held);
        if (!has_replied) return fail(has_replied.error());
        if (*has_replied) return {};
        if (auto goes_on = watch(); !goes_on) return goes_on;
    }
}

/// Returns false if another round is due.
Result<bool> QueryJob::run_round(const std::vector<std::string>& round, HeldShards held) {
    const std::vector<std::string_view> words(round.begin(), round.end());
    const auto query = request_.kind.parse(request_.definition, words);
    if (!query) return fail(query.error());
    std::vector<std::string> parts = std::exchange(request_.parts, {});
    if (parts.empty()) {
        Result<std::string> own_part = make_part(**query, held);
        if (!own_part) return fail(own_part.error());
        parts.push_back(std::move(*own_part));
    }
    if (!request_.part_of) return merge(**query, parts);
    std::string digest;
    append_le(digest, digest_of(*request_.definition));
    ReplyWriter(reply_, request_.protocol).bulk(parts.front().insert(0, digest));
    return true;
}

Result<bool> QueryJob::merge(const IndexQuery& query, const std::vector<std::string>& parts) {
    const std::vector<std::string_view> views(parts.begin(), parts.end());
    ReplyWriter reply(reply_, request_.protocol);
    const ReplyBound bound(reply, request_.max_bytes);
    const MergeScope scope{.cursors = node_.cursors,
                           .now_ms = node_.clock.monotonic_ns() / 1'000'000,
                           .watch = watch_of(query),
                           .max_bytes = request_.max_bytes};
    Result<bool> has_replied = request_.page
                                   ? request_.page->merge(*request_.definition, views, scope, reply)
                                   : query.merge(views, scope, reply).transform([] { return true; });
    if (has_replied && reply.overflowed())
        return fail(ErrorKind::refused, std::string(errors::kReplyTooLarge));
    return has_replied;
}

Result<std::string> QueryJob::make_part(const IndexQuery& query, HeldShards held) {
    const ShardSet shards = request_.part_of.value_or(~ShardSet());
    for (;;) {
        const std::shared_ptr<const IndexSet> set = node_.indexer.current();
        const std::shared_ptr<KeptIndex> kept = set->find(request_.definition->name);
        if (kept == nullptr || kept->shared_definition != request_.definition)
            return fail(ErrorKind::busy, std::string(kIndexHasChanged));
        if (kept->stop && !request_.kind.reports_progress) return fail(ErrorKind::refused, kept->stop->error);
        const int64_t bytes_before = thread_net_bytes();
        if (auto current = kept->stop ? Result<void>() : catch_up(*kept, shards, held); !current)
            return fail(current.error());
        foreign_bytes_ += thread_net_bytes() - bytes_before;  // the index's
        std::shared_ptr<const SearchIndex> index = kept->contents();
        if (kept->is_retired.load()) continue;
        if (kept->stop) index = std::make_shared<const SearchIndex>(request_.definition);
        DocumentReader documents(node_.store, set->place().physical_db(), node_.clock, held);
        return query.make_part(*index, {.shards = shards,
                                        .documents = documents,
                                        .watch = watch_of(query),
                                        .max_bytes = request_.max_bytes,
                                        .is_only_part = shards.all(),
                                        .indexed_share = kept->indexed_share(),
                                        .stop_error = kept->stop ? std::string_view(kept->stop->error) : ""});
    }
}

Result<void> QueryJob::catch_up(KeptIndex& kept, const ShardSet& shards, HeldShards held) const {
    if (request_.kind.reports_progress && !kept.is_built()) {
        const Result<void> built =
            node_.indexer.catch_up(kept, ShardSet(), held, watch_for(kProgressAfterMs, kIndexIsBehind));
        if (!built && !kept.is_built()) return built.error().kind == ErrorKind::busy ? Result<void>() : built;
    }
    return node_.indexer.catch_up(kept, shards, held, watch_for(kDefaultTimeoutMs, kIndexIsBehind));
}

QueryWatch QueryJob::watch_of(const IndexQuery& query) {
    using namespace query_job_cc;
    const int64_t timeout_ms = query.timeout_ms().value_or(kDefaultTimeoutMs);
    const int64_t limit_ms = timeout_ms <= 0 ? kMaxTimeoutMs : std::min(timeout_ms, kMaxTimeoutMs);
    return [this, in_time = watch_for(limit_ms, kQueryTimedOut)]() -> Result<void> {
        constexpr int64_t kSmallBytes = 1 << 20;  // such a query needn't fail for the large ones
        const int64_t bytes = thread_net_bytes() - foreign_bytes_;
        if (memory_.set(bytes) > request_.max_bytes_of_all && bytes > kSmallBytes)
            return fail(ErrorKind::refused, std::string(kQueriesLackMemory));
        return in_time();
    };
}

QueryWatch QueryJob::watch_for(int64_t timeout_ms, std::string_view timeout_error) const {
    const int64_t deadline_ns = node_.clock.monotonic_ns() + timeout_ms * 1'000'000;
    return [this, deadline_ns, timeout_error]() -> Result<void> {
        if (node_.clock.monotonic_ns() > deadline_ns || is_abandoned_.load(std::memory_order_relaxed))
            return fail(ErrorKind::busy, std::string(timeout_error));
        if (node_.has_stopped.load(std::memory_order_relaxed))
            return fail(ErrorKind::busy, "ERR the server is shutting down");
        return {};
    };
}

}  // namespace torc
