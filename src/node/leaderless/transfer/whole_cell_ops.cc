#include "node/leaderless/transfer/whole_cell_ops.h"

#include <string>
#include <utility>

#include "node/leaderless/transfer/aside_work.h"
#include "node/leaderless/transfer/fetch_op.h"
#include "node/local/core/node_core.h"
#include "repl/paged/paged_cell.h"

namespace torc {

void read_missing_aside(PeerLayer& peers, std::string_view key, const MissingTerms& terms,
                        std::function<void(std::string_view changes)> done) {
    const auto tell = way_back<Result<std::string>>(
        peers, key,
        [done = std::move(done)](const auto& changes) { done(changes ? *changes : std::string_view()); });
    peers.local.host().run_blocking([tell, cells = cell_store_of(peers), name = std::string(key), terms] {
        tell(read_missing(cells, name, terms));
    });
}

void join_whole_aside(PeerLayer& peers, NodeId peer, const Change& change,
                      std::function<void(bool joined)> done) {
    if (is_heavy_collection(change.cell, 0)) return fetch_collection(peers, peer, change, std::move(done));
    const LocalReplica& local = peers.local;
    const auto tell = way_back<Result<void>>(
        peers, change.key,
        [&local, key = std::string(change.key), done = std::move(done)](const auto& joined) {
            wake_waiters(local, key);
            done(joined.has_value());
        });
    if (!local.log_takes_more() || local.writes_are_paused())
        return tell(fail(ErrorKind::refused, "this node is not accepting writes now"));
    WholeCell incoming{std::string(change.key), std::string(change.cell),
                       local.run().siblings.most(change.key), local.wall_ms()};
    local.host().run_blocking([tell, cells = cell_store_of(peers), &watches = local.watches(),
                               incoming = std::move(incoming), busy = peers.cluster.loops.add_task()] {
        tell(join_whole(cells, watches, incoming, [&] { tell({}); }));
    });
}

void page_whole_aside(PeerLayer& peers, std::string_view key) {
    const LocalReplica& local = peers.local;
    local.host().run_blocking([cells = cell_store_of(peers), name = std::string(key),
                               now_ms = local.wall_ms(),
                               busy = peers.cluster.loops.add_task()] { page_whole(cells, name, now_ms); });
}

}  // namespace torc
