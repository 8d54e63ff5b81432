#include "sim/sim_connection.h"

#include <utility>

namespace torc {
namespace {

constexpr int64_t kClientDelayUs = 100;

}  // namespace

SimConnection::SimConnection(SimCluster& cluster, unsigned machine, unsigned lane, Receiver receive)
    : cluster_(cluster),
      machine_(machine),
      lane_(lane),
      process_(cluster.machine(machine).process->lives()),
      receive_(std::make_shared<Receiver>(std::move(receive))) {
    const auto deliver = [&cluster, receiver = std::weak_ptr(receive_)](std::string bytes) {
        cluster.events.after(kClientDelayUs, [receiver, bytes = std::move(bytes)] {
            if (const auto alive = receiver.lock()) (*alive)(bytes);
        });
    };
    at_server(
        [lane, deliver](SimProcess& process, Session& session) { session = process.connect(lane, deliver); });
}

SimConnection::~SimConnection() {
    at_server([](SimProcess& process, Session& session) { process.disconnect(session.lock()); });
}

void SimConnection::send(std::string bytes) {
    at_server([bytes = std::move(bytes)](SimProcess& /*process*/, Session& session) {
        if (const auto open = session.lock(); !open->closed()) open->input(bytes);
    });
}

bool SimConnection::is_broken() const {
    const auto session = session_->lock();
    return process_.expired() || (session != nullptr && session->closed());
}

void SimConnection::at_server(std::function<void(SimProcess&, Session&)> task) {
    SimProcess* const process = cluster_.machine(machine_).process.get();
    cluster_.events.after(kClientDelayUs, [process, alive = process_, lane = lane_, session = session_,
                                           task = std::move(task)] {
        if (alive.expired()) return;
        process->loop(lane).post([process, session, task] { task(*process, *session); });
    });
}

}  // namespace torc
