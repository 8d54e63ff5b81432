#include "node/local/search/query_job.h"

#include <algorithm>
#include <new>

#include "base/bytes/coding.h"
#include "commands/errors.h"

namespace torc {
namespace {
namespace query_job_cc {

constexpr std::string_view kQueryTimedOut = "ERR Timeout limit was reached";

}  // namespace query_job_cc
}  // namespace

void QueryJob::run(HeldShards held) {
    try {
        if (const Result<void> answered = answer(held); !answered) error_ = answered.error();
    } catch (const std::bad_alloc&) {
        error_ = Error{ErrorKind::refused, "OOM the query ran out of memory"};
    }
}

void QueryJob::write_reply(ReplyWriter& out) const {
    error_ ? out.error(error_->message) : out.raw(reply_.view());
}

Result<void> QueryJob::answer(HeldShards held) {
    const std::vector<std::string_view> words(request_.words.begin(), request_.words.end());
    const auto query = request_.kind.parse(request_.definition, words);
    if (!query) return fail(query.error());
    std::vector<std::string_view> parts(request_.parts.begin(), request_.parts.end());
    const Result<std::string> own_part = parts.empty() ? make_part(**query, held) : std::string();
    if (!own_part) return fail(own_part.error());
    if (parts.empty()) parts.emplace_back(*own_part);

    ReplyWriter reply(reply_, request_.protocol);
    if (request_.part_of) {
        std::string bytes;
        append_le(bytes, digest_of(*request_.definition));
        reply.bulk(bytes.append(*own_part));
        return {};
    }
    const ReplyBound bound(reply, request_.max_bytes);
    const MergeScope scope{.cursors = node_.cursors,
                           .now_ms = node_.clock.monotonic_ns() / 1'000'000,
                           .watch = watch_of(**query),
                           .max_bytes = request_.max_bytes};
    if (auto merged = (*query)->merge(parts, scope, reply); !merged) return merged;
    return reply.overflowed() ? fail(ErrorKind::refused, std::string(errors::kReplyTooLarge))
                              : Result<void>();
}

Result<std::string> QueryJob::make_part(const IndexQuery& query, HeldShards held) const {
    const ShardSet shards = request_.part_of.value_or(~ShardSet());
    for (;;) {
        const std::shared_ptr<const IndexSet> set = node_.indexer.current();
        const std::shared_ptr<KeptIndex> kept = set->find(request_.definition->name);
        if (kept == nullptr || kept->shared_definition != request_.definition)
            return fail(ErrorKind::busy, std::string(kIndexHasChanged));
        if (kept->stop && !request_.kind.reports_progress) return fail(ErrorKind::refused, kept->stop->error);
        if (auto current = kept->stop ? Result<void>() : catch_up(*kept, shards, held); !current)
            return fail(current.error());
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

QueryWatch QueryJob::watch_of(const IndexQuery& query) const {
    const int64_t timeout_ms = query.timeout_ms().value_or(kDefaultTimeoutMs);
    return watch_for(timeout_ms <= 0 ? kMaxTimeoutMs : std::min(timeout_ms, kMaxTimeoutMs),
                     query_job_cc::kQueryTimedOut);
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
