#include "sim/walk_check.h"

#include <fmt/format.h>

#include "sim/checkers.h"
#include "sim/key_label.h"

namespace torc {
namespace {

constexpr DbId kKeptDb = 2, kFirstFlushedDb = 3, kLastFlushedDb = 15;
constexpr uint64_t kStepsPerWalk = 3, kStepsPerFlush = 50;  // on average
constexpr int kScanRetries = 3;

std::string_view walked_pattern(DbId db) {
    return db < kKeptDb ? "o:*" : "*";
}

void add_walked_keys(WalkResult& walk, const ReplyTree& keys) {
    for (const ReplyTree& key : keys.items) walk.keys.insert(key.text);
}

}  // namespace

WalkCheck::WalkCheck(SimCluster& cluster, SimRequests& requests, const History& workload,
                     const Options& options, uint64_t seed)
    : cluster_(cluster),
      requests_(requests),
      workload_(workload),
      options_(options),
      rng_(seed),
      flushed_db_(kFirstFlushedDb) {}

void WalkCheck::step(int64_t now_us) {
    if (cluster_.size() <= 3 && !options_.fewer_copies) without_fallback_us_ = now_us;
    const DbId own_db = rng_.one_in(2) ? kKeptDb : flushed_db_;
    write_key(own_db);
    if (rng_.one_in(kStepsPerFlush) && !is_flushing_) flush();
    if (!rng_.one_in(kStepsPerWalk)) return;
    const bool walks_workload = options_.databases != 0 && rng_.one_in(2);
    walk(walks_workload ? static_cast<DbId>(rng_.below(options_.databases)) : own_db);
}

void WalkCheck::write_key(DbId db) {
    const std::string name = fmt::format("k:{}", ++keys_written_);
    requests_.send(db, fmt::format("SET {} v NX", name), [this, db, name](const SimRequest& write) {
        const int64_t known_us = write.was_answered("OK") ? write.period.until_us : SimPeriod::kForever;
        histories_[db].keys[name] = {{write.period.from_us, known_us}, write.is_refused(), describe(write)};
    });
}

void WalkCheck::flush() {
    is_flushing_ = true;
    requests_.send(flushed_db_, "FLUSHDB", [this](const SimRequest& flush) {
        is_flushing_ = false;
        histories_[flushed_db_].flushes.push_back(flush);
        if (flush.is_acknowledged())
            walk(flushed_db_);
        else if (flushed_db_ < kLastFlushedDb)
            ++flushed_db_;
    });
}

void WalkCheck::walk(DbId db) {
    const uint64_t dice = rng_.below(db < kKeptDb ? 3 : 5);
    if (dice == 0)
        return scan(db, std::make_shared<WalkResult>(SimPeriod{cluster_.events.now_us()}), "0", kScanRetries);
    walk_at_once(db, dice < 3 ? fmt::format("KEYS {}", walked_pattern(db)) : "DBSIZE");
}

void WalkCheck::walk_at_once(DbId db, const std::string& command) {
    requests_.send(db, command, [this, db](const SimRequest& request) {
        if (!request.is_acknowledged()) return;
        WalkResult walk{.period = request.period,
                        .description = fmt::format("in database {}, {}", db, describe(request))};
        if (request.reply.kind == ':') walk.count = request.reply.number();
        add_walked_keys(walk, request.reply);
        histories_[db].walks.push_back(std::move(walk));
    });
}

/// Each call goes to a random node, since a cursor is valid on all of them.
void WalkCheck::scan(DbId db, const std::shared_ptr<WalkResult>& walk, const std::string& cursor,
                     int retries) {
    const std::string command = fmt::format("SCAN {} MATCH {} COUNT 200", cursor, walked_pattern(db));
    requests_.send(db, command, [=, this](const SimRequest& call) {
        if (!call.is_acknowledged()) {
            if (retries > 0) scan(db, walk, cursor, retries - 1);
            return;
        }
        walk->description +=
            fmt::format("{}in database {}, {}", cursor == "0" ? "" : "\n    ", db, describe(call));
        add_walked_keys(*walk, call.reply.items.at(1));
        if (const std::string& next = call.reply.items[0].text; next != "0")
            return scan(db, walk, next, retries);
        walk->period.until_us = call.period.until_us;
        histories_[db].walks.push_back(std::move(*walk));
    });
}

void WalkCheck::read_back() {
    for (DbId db = 0; db <= flushed_db_; ++db)
        if (db < options_.databases || db >= kKeptDb)
            walk_at_once(db, fmt::format("KEYS {}", walked_pattern(db)));
}

std::map<std::string, WrittenKey> WalkCheck::workload_keys(DbId db, const Exemptions& exemptions) const {
    std::map<std::string, WrittenKey> keys;
    for (const HistoryOp& op : workload_) {
        const DatabaseKey name = split_label(op.key);
        if (name.db != db || !name.key.starts_with("o:")) continue;
        int64_t known_us = op.acknowledged() ? op.end_us : SimPeriod::kForever;
        if (options_.sloppy_quorum && known_us > without_fallback_us_)
            known_us = exemptions.hints_delivered_us(known_us);
        keys[std::string(name.key)] = {
            {op.start_us, known_us}, op.outcome == HistoryOp::Outcome::refused, describe(op)};
    }
    return keys;
}

void WalkCheck::judge(const Exemptions& exemptions, GuaranteeFindings& findings) const {
    for (auto [db, history] : histories_) {
        if (db < kKeptDb) history.keys = workload_keys(db, exemptions);
        // With two copies, a walk may reach only the replica that has lost a key.
        if (db < kKeptDb && options_.fewer_copies)
            std::erase_if(history.walks, [&](const WalkResult& walk) {
                return exemptions.has_lost_data(walk.period.until_us);
            });
        judge_walks(history, exemptions, findings);
    }
}

}  // namespace torc
