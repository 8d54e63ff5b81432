#include "node/local/psync/snapshots.h"

#include "base/config/config.h"
#include "base/time.h"
#include "commands/functions.h"
#include "commands/node_view.h"
#include "commands/search/search_access.h"
#include "keyspace/key_news.h"
#include "rdb/rdb_writer.h"

namespace torc {

Snapshots::Snapshots(Store& store, const Config& config, const Clock& clock, NodeView& node,
                     std::atomic<unsigned>& listeners)
    : for_followers(store, pages),
      for_save(store, pages),
      config_(config),
      clock_(clock),
      node_(node),
      listeners_(listeners) {}

void Snapshots::begin(Snapshot& snapshot, RdbWriter& out, FieldExpiryKeys* field_expiry) {
    const int64_t now_ms = clock_.wall_ms();
    out.begin(now_ms);
    for (const auto& library : node_.functions().libraries()) out.add_function(library->code);
    out.add_indexes(node_.search()->definitions()->saved());
    const auto databases = static_cast<unsigned>(config_.live.databases.load());
    const bool compress = config_.text("rdbcompression") != "no";
    snapshot.begin({&out, databases, now_ms, compress, field_expiry});
    const std::lock_guard guard(mutex_);
    ++running_;
    listeners_.fetch_or(KeyNews::kPast);
}

void Snapshots::note_end() {
    const std::lock_guard guard(mutex_);
    if (--running_ == 0) listeners_.fetch_and(~static_cast<unsigned>(KeyNews::kPast));
}

void Snapshots::keep(DbId physical, const KeyRef& key) {
    for_followers.keep(physical, key);
    for_save.keep(physical, key);
}

void Snapshots::spoil() {
    for_followers.spoil();
    for_save.spoil();
}

}  // namespace torc
