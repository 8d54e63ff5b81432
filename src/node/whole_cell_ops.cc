#include "node/whole_cell_ops.h"

#include <memory>
#include <string>
#include <utility>

#include "keyspace/whole_cells.h"
#include "node/coordinator.h"
#include "node/node_core.h"
#include "node/serve_waits.h"
#include "node/worker_core.h"

namespace torc {
namespace {

/// It ends when the work does, however long that takes.
struct AsideOp final : BusOp {
    std::shared_ptr<bool> lives = std::make_shared<bool>();
    bool on_deadline() override { return false; }
};

/// A function by which any thread has then(outcome) run on the coordinator's. Only its first call counts.
template <class Outcome, class Then>
auto way_back(Coordinator& coordinator, std::string_view key, Then then) {
    const AsideOp& op = coordinator.add(std::make_unique<AsideOp>(), coordinator.request_timeout_ms());
    auto end = [&coordinator, number = op.number, lives = std::weak_ptr(op.lives), name = std::string(key),
                then = std::move(then)](const Outcome& outcome) {
        if (lives.expired()) return;
        if (!outcome && outcome.error().kind == ErrorKind::corrupt) coordinator.check_pages(name);
        then(outcome);
        coordinator.remove(number);
    };
    return [&host = coordinator.worker().host, end = std::move(end)](Outcome outcome) {
        host.post([end, outcome = std::move(outcome)] { end(outcome); });
    };
}

/// One of its own, for another thread.
CellStore cell_store_of(Coordinator& coordinator) {
    return {coordinator.worker().run.store, coordinator.cluster()};
}

}  // namespace

void read_missing_aside(Coordinator& coordinator, std::string_view key, uint64_t digest,
                        std::function<void(std::string_view changes)> done) {
    const auto tell = way_back<Result<std::string>>(
        coordinator, key,
        [done = std::move(done)](const auto& changes) { done(changes ? *changes : std::string_view()); });
    coordinator.worker().host.run_blocking([tell, cells = cell_store_of(coordinator), name = std::string(key),
                                            digest] { tell(read_missing(cells, name, digest)); });
}

void join_whole_aside(Coordinator& coordinator, const Change& change, std::function<void(bool joined)> done) {
    WorkerCore& worker = coordinator.worker();
    const auto tell = way_back<Result<void>>(
        coordinator, change.key,
        [&worker, key = std::string(change.key), done = std::move(done)](const auto& joined) {
            if (worker.run.has_waiting()) worker.run.ready.emplace_back(0, key);
            serve_waits_later(worker);
            done(joined.has_value());
        });
    if (!worker.node.log_takes_more() || worker.node.pause.holds(true, worker.now_ms))
        return tell(fail(ErrorKind::refused, "no write is taken now"));
    WholeCell incoming{std::string(change.key), std::string(change.cell),
                       worker.run.siblings.most(change.key), worker.now_ms};
    worker.host.run_blocking(
        [tell, cells = cell_store_of(coordinator), &watches = worker.node.watches,
         incoming = std::move(incoming)] { tell(join_whole(cells, watches, incoming, [&] { tell({}); })); });
}

void page_whole_aside(Coordinator& coordinator, std::string_view key) {
    WorkerCore& worker = coordinator.worker();
    worker.host.run_blocking([cells = cell_store_of(coordinator), name = std::string(key),
                              now_ms = worker.now_ms] { page_whole(cells, name, now_ms); });
}

}  // namespace torc
