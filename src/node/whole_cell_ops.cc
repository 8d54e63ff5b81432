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

/// then(work()), each on its thread.
template <class Work, class Then>
void run_aside(Coordinator& coordinator, std::string_view key, Work work, Then then) {
    const AsideOp& op = coordinator.add(std::make_unique<AsideOp>(), coordinator.request_timeout_ms());
    auto end = [&coordinator, number = op.number, lives = std::weak_ptr(op.lives), name = std::string(key),
                then = std::move(then)](const auto& result) {
        if (lives.expired()) return;
        if (!result && result.error().kind == ErrorKind::corrupt) coordinator.check_pages(name);
        then(result);
        coordinator.remove(number);
    };
    WorkerHost& host = coordinator.worker().host;
    host.run_blocking([&host, work = std::move(work), end = std::move(end)]() mutable {
        host.post([end = std::move(end), result = work()] { end(result); });
    });
}

}  // namespace

void read_missing_aside(Coordinator& coordinator, std::string_view key, uint64_t digest,
                        std::function<void(std::string_view changes)> done) {
    run_aside(
        coordinator, key,
        [cells = *coordinator.worker().run.cells, name = std::string(key), digest] {
            return read_missing(cells, name, digest);
        },
        [done = std::move(done)](const Result<std::string>& changes) {
            done(changes ? *changes : std::string_view());
        });
}

void join_whole_aside(Coordinator& coordinator, const Change& change, std::function<void(bool joined)> done) {
    WorkerCore& worker = coordinator.worker();
    const bool may = worker.node.log_takes_more() && !worker.node.pause.holds(true, worker.now_ms);
    WholeCell incoming{std::string(change.key), std::string(change.cell),
                       worker.run.siblings.most(change.key), worker.now_ms};
    run_aside(
        coordinator, change.key,
        [may, cells = *worker.run.cells, &watches = worker.node.watches,
         incoming = std::move(incoming)]() -> Result<void> {
            if (!may) return fail(ErrorKind::refused, "no write is taken now");
            return join_whole(cells, watches, incoming);
        },
        [&worker, key = std::string(change.key), done = std::move(done)](const Result<void>& joined) {
            if (worker.run.has_waiting()) worker.run.ready.emplace_back(0, key);
            serve_waits_later(worker);
            done(joined.has_value());
        });
}

}  // namespace torc
