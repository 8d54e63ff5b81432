#include "sim/workload.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "resp/command_text.h"
#include "sim/cluster_probes.h"
#include "sim/key_label.h"
#include "sim/mixed_commands.h"

namespace torc {
namespace {

constexpr int64_t kPatienceUs = 5'000'000;
constexpr int64_t kClientLookUs = 50'000;

std::string as_command(const std::vector<std::string>& words) {
    std::string bytes;
    append_command(bytes, words);
    return bytes;
}

}  // namespace

struct Workload::Caller {
    unsigned number = 0;
    bool once = false;  // writes o:* and nothing else
    bool collects = false;
    std::optional<MixedCommands> mixed;
    Rng* rng = nullptr;
    unsigned machine = 0;
    uint64_t connection = 0;  // raised with each new one
    bool connected = false;
    std::weak_ptr<SimSession> session;
    std::weak_ptr<bool> process;
    std::string received;
    std::string leaving;   // what the node has sent of the reply
    uint64_t command = 0;  // raised with each
    bool waiting = false;
    int64_t sent_us = 0;
    std::vector<size_t> ops;  // of the command, in the history
    std::string resolving;    // the key of TORC.GET whose TORC.SET is to come
    DbId db = 0;              // of the connection
    std::vector<std::string> after_select;  // the command, while its SELECT is under way
    unsigned left_here = 0;   // commands before it turns to another node

    unsigned lane() const { return 1 + number; }  // of the node's thread that serves it
};

Workload::Workload(SimCluster& cluster, const Options& options, uint64_t seed)
    : cluster_(cluster), options_(options), rng_(seed), once_rng_(seed ^ 0x9e3779b97f4a7c15), collecting_rng_(seed + 1) {}

Workload::~Workload() = default;

void Workload::start() {
    const unsigned plain = options_.clients + options_.once_clients;
    const unsigned checked = plain + options_.collecting_clients;
    for (unsigned i = 0; i < checked + options_.mixing_clients; ++i) {
        callers_.push_back(std::make_unique<Caller>());
        Caller& caller = *callers_.back();
        caller.number = i;
        caller.once = i >= options_.clients && i < plain;
        caller.collects = i >= plain;
        if (i >= checked) caller.mixed.emplace(collecting_rng_.next(), options_.mixes_slots, options_.has_json);
        caller.rng = caller.once ? &once_rng_ : caller.collects ? &collecting_rng_ : &rng_;
        next(caller);
    }
}

bool Workload::idle() const {
    return std::ranges::none_of(callers_, &Caller::waiting);
}

std::vector<std::string> Workload::keys() const {
    std::vector<std::string> keys;
    for (unsigned i = 0; i < options_.registers; ++i) keys.push_back(label('r', i));
    for (unsigned i = 0; i < options_.expiring; ++i) keys.push_back(label('x', i));
    for (unsigned i = 0; i < options_.counters; ++i) keys.push_back(label('c', i));
    for (uint64_t i = 1; i < next_once_; ++i) keys.push_back(label('o', i));
    for (uint64_t i = 1; i < next_doomed_; ++i) keys.push_back(label('d', i));
    return keys;
}

std::string Workload::label(char kind, uint64_t number) const {
    if (options_.two_databases && number % 2 == 1) return fmt::format("{}:{}@1", kind, number - 1);
    return fmt::format("{}:{}", kind, number);
}

std::string Workload::fresh_value() {
    return fmt::format("v{}", next_value_++);
}

bool Workload::pick_machine(Rng& rng, unsigned& machine) {
    const std::vector<unsigned> running = running_machines(cluster_);
    if (running.empty()) return false;
    machine = running[rng.below(running.size())];
    return true;
}

void Workload::next(Caller& caller) {
    const int64_t think_us = caller.once ? options_.once_think_us : options_.think_us;
    const auto us = static_cast<int64_t>(caller.rng->below(static_cast<uint64_t>(think_us) * 2));
    cluster_.events.after(us, [this, &caller] { begin(caller); });
}

void Workload::begin(Caller& caller) {
    if (stopped_) return;
    if (!caller.connected || caller.process.expired() || caller.left_here == 0) {
        hang_up(caller);
        if (!pick_machine(*caller.rng, caller.machine)) return next(caller);
        caller.connected = true;
        ++caller.connection;
        caller.left_here = 5 + static_cast<unsigned>(caller.rng->below(40));
        caller.process = cluster_.machine(caller.machine).process->lives();
    }
    --caller.left_here;
    caller.ops.clear();
    using Kind = HistoryOp::Kind;
    const auto a_register = [&] { return label('r', rng_.below(options_.registers)); };
    if (!caller.resolving.empty()) return;
    if (caller.once) return write_once(caller);
    if (caller.mixed) return send_mixed(caller);
    if (caller.collects) return change_collection(caller);
    if (options_.deletes_once && rng_.one_in(16)) return write_or_delete(caller);
    const uint64_t dice = rng_.below(100);
    if (dice < 25) {
        const std::string key = a_register(), value = fresh_value();
        note(caller, Kind::set, key, value);
        return send(caller, {"SET", key, value});
    }
    if (dice < 33) {
        const std::string key = a_register();
        note(caller, Kind::del, key, "");
        return send(caller, {"DEL", key});
    }
    if (dice < 53) {
        const std::string key = a_register();
        note(caller, Kind::get, key, "");
        return send(caller, {"GET", key});
    }
    if (dice < 57) {
        const std::string key = a_register();
        note(caller, Kind::get, key, "").weak = true;
        return send(caller, {"TORC.WITH", "R", "one", "GET", key});
    }
    if (dice < 62) {
        std::vector<std::string> words = {"MSET"};
        for (const uint64_t first = rng_.below(options_.registers); words.size() < 5;) {
            const uint64_t number = (first + words.size()) % options_.registers;
            words.push_back(label('r', number));
            words.push_back(fresh_value());
            note(caller, Kind::set, words[words.size() - 2], words.back());
        }
        return send(caller, words);
    }
    if (dice < 66) {
        std::vector<std::string> words = {"MGET"};
        for (const uint64_t first = rng_.below(options_.registers); words.size() < 4;) {
            const uint64_t step = options_.two_databases ? 2 : 1;  // within one database
            words.push_back(label('r', (first + step * words.size()) % options_.registers));
            note(caller, Kind::get, words.back(), "");
        }
        return send(caller, words);
    }
    if (dice < 72) {
        caller.resolving = a_register();
        return send(caller, {"TORC.GET", caller.resolving});
    }
    if (dice < 80) {
        const std::string key = label('x', rng_.below(options_.expiring));
        if (dice < 74) {
            note(caller, Kind::get, key, "");
            return send(caller, {"GET", key});
        }
        const std::string value = fresh_value();
        note(caller, Kind::set_expiring, key, value);
        return send(caller, {"SET", key, value, "PX", std::to_string(100 + rng_.below(4000))});
    }
    const std::string key = label('c', rng_.below(options_.counters));
    const int64_t amount = rng_.one_in(3) ? -static_cast<int64_t>(1 + rng_.below(5)) : 1;
    note(caller, Kind::add, key, "").amount = amount;
    if (amount == 1) return send(caller, {"INCR", key});
    send(caller, {"DECRBY", key, std::to_string(-amount)});
}

void Workload::write_or_delete(Caller& caller) {
    constexpr size_t kMostDoomed = 40;
    if (const size_t at = rng_.below(kMostDoomed); at < doomed_.size()) {
        const std::string key = doomed_[at];
        doomed_.erase(doomed_.begin() + static_cast<ptrdiff_t>(at));
        note(caller, HistoryOp::Kind::del, key, "");
        return send(caller, {"DEL", key});
    }
    const std::string key = doomed_.emplace_back(label('d', next_doomed_++)), value = fresh_value();
    if (on_new_key) on_new_key(key);
    note(caller, HistoryOp::Kind::set, key, value);
    send(caller, {"SET", key, value});
}

void Workload::write_once(Caller& caller) {
    const std::string key = label('o', next_once_), value = fmt::format("once{}", next_once_);
    ++next_once_;
    if (on_new_key) on_new_key(key);
    note(caller, HistoryOp::Kind::set, key, value);
    send(caller, {"SET", key, value});
}

std::vector<std::string> Workload::collections() const {
    std::vector<std::string> keys;
    if (options_.collecting_clients == 0) return keys;
    for (const char type : {'l', 'h', 's', 'z', 't', 'f', 'm'})
        for (int i = 0; i < 2; ++i) keys.push_back(label(type, static_cast<uint64_t>(i)));
    return keys;
}

void Workload::change_collection(Caller& caller) {
    if (!put_.empty() && collecting_rng_.one_in(4)) {
        const size_t at = collecting_rng_.below(put_.size());
        const auto [key, element] = put_[at];
        put_.erase(put_.begin() + static_cast<ptrdiff_t>(at));
        note(caller, HistoryOp::Kind::take, key, element);
        if (key[0] == 'l') return send(caller, {"LREM", key, "0", element});
        return send(caller, {key[0] == 'h' ? "HDEL" : key[0] == 's' ? "SREM" : "ZREM", key, element});
    }
    const std::vector<std::string> keys = collections();
    const std::string& key = keys[collecting_rng_.below(keys.size())];
    if (key[0] == 'f' || key[0] == 'm') {
        const int64_t amount = static_cast<int64_t>(collecting_rng_.below(9)) - 3;
        note(caller, HistoryOp::Kind::add, key, "").amount = amount;
        if (key[0] == 'f') return send(caller, {"HINCRBY", key, "field", std::to_string(amount)});
        return send(caller, {"ZINCRBY", key, std::to_string(amount), "member"});
    }
    const std::string number = std::to_string(next_element_++), element = "e" + number;
    note(caller, HistoryOp::Kind::put, key, element);
    if (key[0] == 'l') {
        const std::string push = collecting_rng_.one_in(2) ? "LPUSH" : "RPUSH";
        if (key.back() == '0') return send(caller, {push, key, element});
        return send(caller, {"EVAL", "return redis.call(ARGV[1], KEYS[1], ARGV[2])", "1", key, push, element});
    }
    if (key[0] == 'h') return send(caller, {"HSET", key, element, number});
    if (key[0] == 's') return send(caller, {"SADD", key, element});
    if (key[0] == 'z') return send(caller, {"ZADD", key, number, element});
    if (key.back() == '0') return send(caller, {"XADD", key, "*", element, number});
    constexpr const char* kAddAndDeliver =
        "redis.pcall('XGROUP', 'CREATE', KEYS[1], 'g', 0) "
        "redis.pcall('XREADGROUP', 'GROUP', 'g', ARGV[2] % 3, 'STREAMS', KEYS[1], '>') "
        "return redis.call('XADD', KEYS[1], '*', ARGV[1], ARGV[2])";
    send(caller, {"EVAL", kAddAndDeliver, "1", key, element, number});
}

void Workload::send_mixed(Caller& caller) {
    const std::vector<std::string> words = caller.mixed->next();
    note(caller, HistoryOp::Kind::mixed, std::string(caller.mixed->key()), fmt::format("{}", fmt::join(words, " ")));
    send(caller, words);
}

/// Many of these commands don't fit what they find: such an error is an answer like any other.
void Workload::on_mixed_reply(Caller& caller, const ReplyTree& reply) {
    using Outcome = HistoryOp::Outcome;
    HistoryOp& op = history_[caller.ops.front()];
    op.reply = reply.text;
    op.end_us = cluster_.events.now_us();
    const bool is_refused = reply.is_error("NOREPLICAS") || reply.is_error("TRYAGAIN");
    op.outcome = reply.is_error("INDOUBT") ? Outcome::in_doubt
                 : is_refused              ? Outcome::refused
                                           : Outcome::acknowledged;
    caller.mixed->hear(reply);
    next(caller);
}

HistoryOp& Workload::note(Caller& caller, HistoryOp::Kind kind, std::string key, std::string value) {
    caller.ops.push_back(history_.size());
    HistoryOp op;
    op.kind = kind;
    op.client = caller.number;
    op.machine = caller.machine;
    op.key = std::move(key);
    op.value = std::move(value);
    op.start_us = cluster_.events.now_us();
    op.calm = calm;
    history_.push_back(std::move(op));
    return history_.back();
}

void Workload::send(Caller& caller, const std::vector<std::string>& words) {
    std::vector<std::string> plain = words;
    const DbId db = remove_labels(plain);
    if (db == caller.db) return transmit(caller, plain);
    caller.after_select = words;
    transmit(caller, {"SELECT", std::to_string(db)});
}

void Workload::transmit(Caller& caller, const std::vector<std::string>& words) {
    caller.waiting = true;
    caller.leaving.clear();
    caller.sent_us = cluster_.events.now_us();
    const uint64_t command = ++caller.command;
    const uint64_t connection = caller.connection;
    const int64_t delay_us = 50 + static_cast<int64_t>(caller.rng->below(200));
    cluster_.events.after(delay_us, [this, &caller, connection, bytes = as_command(words)] {
        if (caller.connection != connection || caller.process.expired()) return;
        SimProcess& process = *cluster_.machine(caller.machine).process;
        process.loop(caller.lane()).post([this, &caller, connection, &process, bytes] {
            if (caller.connection != connection) return;
            if (caller.session.expired()) {
                caller.session = process.connect(caller.lane(), [this, &caller, connection](std::string out) {
                    if (caller.connection == connection) leaves_node(caller, out);
                    const int64_t back_us = 50 + static_cast<int64_t>(caller.rng->below(200));
                    cluster_.events.after(back_us, [this, &caller, connection, out = std::move(out)] {
                        on_bytes(caller, connection, out);
                    });
                });
            }
            caller.session.lock()->input(bytes);
        });
    });
    cluster_.events.after(kClientLookUs, [this, &caller, command] { watch(caller, command); });
}

void Workload::watch(Caller& caller, uint64_t command) {
    if (!caller.waiting || caller.command != command) return;
    if (caller.process.expired() || cluster_.events.now_us() - caller.sent_us > kPatienceUs)
        return lost(caller);
    cluster_.events.after(kClientLookUs, [this, &caller, command] { watch(caller, command); });
}

void Workload::lost(Caller& caller) {
    caller.waiting = false;
    caller.resolving.clear();
    for (const size_t at : caller.ops) {
        history_[at].outcome = HistoryOp::Outcome::in_doubt;
        history_[at].calm = 0;
        history_[at].reply = "no reply";
    }
    hang_up(caller);
    next(caller);
}

void Workload::hang_up(Caller& caller) {
    caller.connected = false;
    ++caller.connection;
    caller.received.clear();
    caller.db = 0;
    caller.after_select.clear();
    const std::weak_ptr<SimSession> session = std::exchange(caller.session, {});
    if (caller.process.expired() || session.expired()) return;
    SimProcess& process = *cluster_.machine(caller.machine).process;
    process.loop(caller.lane()).post([&process, session] { process.disconnect(session.lock()); });
}

void Workload::leaves_node(Caller& caller, std::string_view bytes) {
    if (!caller.after_select.empty()) return;
    caller.leaving += bytes;
    ReplyTree reply;
    if (!on_acknowledged || parse_reply(caller.leaving, reply) == 0 || reply.kind == '-') return;
    for (const size_t at : caller.ops)
        if (history_[at].writes()) on_acknowledged(history_[at]);
}

void Workload::on_bytes(Caller& caller, uint64_t connection, std::string bytes) {
    if (caller.connection != connection) return;
    caller.received += bytes;
    ReplyTree reply;
    const size_t used = parse_reply(caller.received, reply);
    if (used == 0) return;
    caller.received.erase(0, used);
    if (!caller.waiting) return;
    caller.waiting = false;
    if (auto words = std::exchange(caller.after_select, {}); !words.empty() && reply.kind != '-') {
        caller.db = remove_labels(words);
        return transmit(caller, words);
    }
    caller.mixed ? on_mixed_reply(caller, reply) : on_reply(caller, reply);
}

void Workload::on_reply(Caller& caller, const ReplyTree& reply) {
    using Kind = HistoryOp::Kind;
    using Outcome = HistoryOp::Outcome;
    if (!caller.resolving.empty() && caller.ops.empty()) {
        const std::string key = caller.resolving;
        if (reply.kind != '*' || reply.items.empty()) {
            caller.resolving.clear();
            return next(caller);
        }
        const std::string value = fresh_value();
        note(caller, Kind::resolve, key, value);
        return send(caller, {"TORC.SET", key, value, "CONTEXT", reply.items[0].text});
    }
    caller.resolving.clear();
    for (size_t i = 0; i < caller.ops.size(); ++i) {
        HistoryOp& op = history_[caller.ops[i]];
        const ReplyTree& part = reply.kind == '*' ? reply.items.at(i) : reply;
        const bool failed = part.kind == '-';
        op.reply = part.text;
        if (op.calm != calm) op.calm = 0;
        if (failed && caller.ops.size() > 1) {
            op.outcome = Outcome::in_doubt;  // of several keys some may have been written
        } else if (failed) {
            const bool doubt = part.is_error("INDOUBT");
            op.outcome = doubt ? Outcome::in_doubt : Outcome::refused;
            if (!doubt) op.end_us = cluster_.events.now_us();
        } else {
            op.outcome = Outcome::acknowledged;
            op.end_us = cluster_.events.now_us();
            if (op.kind == Kind::get) {
                op.absent = part.is_null;
                op.value = part.text;
            }
            if (op.kind == Kind::del || op.kind == Kind::take) op.amount = part.number();
            if (op.kind == Kind::put && op.key[0] != 't') put_.emplace_back(op.key, op.value);
        }
    }
    next(caller);
}

bool Workload::ask(SimCluster& cluster, unsigned machine, const std::vector<std::string>& words,
                   ReplyTree& reply) {
    SimProcess* const process = cluster.machine(machine).process.get();
    if (process == nullptr) return false;
    auto received = std::make_shared<std::string>();
    auto session = std::make_shared<std::weak_ptr<SimSession>>();
    std::vector<std::string> plain = words;
    const DbId db = remove_labels(plain);
    const std::string select = db == 0 ? "" : as_command({"SELECT", std::to_string(db)});
    process->loop(1).post([process, received, session, bytes = select + as_command(plain)] {
        *session = process->connect(1, [received](std::string out) { *received += out; });
        session->lock()->input(bytes);
    });
    bool good = false;
    for (int i = 0; i < 500 && !good; ++i) {
        cluster.run_for(10'000);
        const size_t used = parse_reply(*received, reply);
        good = used != 0 && (db == 0 || reply.kind == '-' || parse_reply(received->substr(used), reply) != 0);
    }
    process->loop(1).post([process, session] { process->disconnect(session->lock()); });
    cluster.run_for(1'000);
    return good;
}

}  // namespace torc
