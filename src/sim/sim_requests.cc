#include "sim/sim_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "sim/cluster_probes.h"
#include "verify/reply_meaning.h"

namespace torc {
namespace {

std::string answer_of(const ReplyTree& reply) {
    if (reply.is_null) return "nil";
    if (reply.kind != '*') return reply.text;
    std::string text;
    for (const ReplyTree& item : reply.items) text += (text.empty() ? "" : " ") + answer_of(item);
    return text;
}

}  // namespace

std::string SimRequest::answer() const {
    return answer_of(reply);
}

std::string describe(const SimRequest& request) {
    return fmt::format("{} at machine {}, {:.6f} to {:.6f}: {}{:.80}", request.command, request.machine,
                       static_cast<double>(request.period.from_us) / kSecond,
                       static_cast<double>(request.period.until_us) / kSecond,
                       request.is_acknowledged() ? "" : "-", request.answer());
}

void SimRequests::send(DbId db, std::string command, Handler done) {
    const std::vector<unsigned> machines = running_machines(cluster_);
    if (machines.empty()) {
        const int64_t now_us = cluster_.events.now_us();
        return done({.command = std::move(command),
                     .period = {now_us, now_us},
                     .effect = verify::Effect::not_applied,
                     .reply = {.kind = '-', .text = "no machine runs", .items = {}}});
    }
    const unsigned machine = machines[rng_.below(machines.size())];
    const uint64_t id = ++last_id_;
    Open& open = open_[id];
    open.request = {.command = std::move(command), .machine = machine, .period = {cluster_.events.now_us()}};
    open.done = std::move(done);
    open.connection = std::make_unique<SimConnection>(
        cluster_, machine, 1 + id % 6, [this, id](const std::string& bytes) { receive(id, bytes); });
    // The command waits for the SELECT's reply, or it might run in the wrong database.
    open.is_selecting = db != 0;
    open.connection->send((open.is_selecting ? fmt::format("SELECT {}", db) : open.request.command) + "\r\n");
    cluster_.events.after(kTimeoutUs,
                          [this, id] { finish(id, {.kind = '-', .text = "no reply", .items = {}}); });
}

void SimRequests::plan(SimPeriod when, DbId db, std::string command, Handler done) {
    const auto length_us = static_cast<uint64_t>(when.until_us - when.from_us);
    const int64_t at_us = when.from_us + static_cast<int64_t>(rng_.below(length_us + 1));
    cluster_.events.at(at_us, [this, db, command = std::move(command), done = std::move(done)] {
        if (is_planning_) send(db, command, done);
    });
}

void SimRequests::receive(uint64_t id, const std::string& bytes) {
    Open& open = open_.at(id);
    open.received += bytes;
    ReplyTree reply;
    if (parse_reply(open.received, reply) == 0) return;
    if (!open.is_selecting || reply.kind == '-') return finish(id, std::move(reply));
    open.is_selecting = false;
    open.received.clear();
    open.connection->send(open.request.command + "\r\n");
}

void SimRequests::finish(uint64_t id, ReplyTree reply) {
    const auto entry = open_.extract(id);
    if (entry.empty()) return;
    Open& open = entry.mapped();
    open.request.period.until_us = cluster_.events.now_us();
    open.request.effect = open.is_selecting ? verify::Effect::not_applied
                                            : verify::interpret_replies({}, std::span(&reply, 1)).effect;
    open.request.reply = std::move(reply);
    open.done(open.request);
}

}  // namespace torc
