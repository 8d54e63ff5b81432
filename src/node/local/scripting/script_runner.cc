#include "node/local/scripting/script_runner.h"

#include <fmt/format.h>

#include <utility>

#include "base/hashing/sha.h"
#include "commands/call.h"
#include "commands/script/script_name.h"
#include "commands/script/shebang.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/scripting/script_run.h"
#include "script/interpreter.h"

namespace torc {
namespace {

/// Returns false, without a reply, if the command stays on this node.
bool pass_to_peers(ClientCore& client, Args words, std::string reply) {
    return client.worker.coordinator != nullptr && client.feeder == nullptr && !client.state->in_multi &&
           client.worker.coordinator->run_on_peers(client, words, std::move(reply));
}

}  // namespace

size_t script_memory_limit(const NodeCore& node) {
    return std::stoull(node.config.text("script-memory-limit"));
}

ScriptRunner::ScriptRunner(NodeCore& node)
    : node_(node), interpreters_(cache_, [&node] { return script_memory_limit(node); }) {}

Result<ScriptRunner::Compiled> ScriptRunner::compile(Interpreter& interpreter, const std::string& name,
                                                     std::optional<std::string_view> source) {
    std::shared_ptr<const ScriptCache::Script> script = cache_.use(name);
    if (script != nullptr && interpreter.knows(name)) return Compiled{std::move(script), true};
    if (script == nullptr && !source)
        return fail(ErrorKind::invalid, "NOSCRIPT No matching script. Please use EVAL.");
    const auto head = read_script_head(script != nullptr ? script->source : *source);
    if (!head) return fail(head.error());
    if (const auto why = interpreter.load(name, head->code))
        return fail(ErrorKind::invalid, fmt::format("ERR Error compiling script (new function): {}", *why));
    if (script != nullptr) return Compiled{std::move(script), true};
    return Compiled{
        std::make_shared<ScriptCache::Script>(ScriptCache::Script{std::string(*source), head->flags}), false};
}

void ScriptRunner::keep_evictable(const std::string& name, const Compiled& compiled) {
    if (compiled.is_cached) return;
    const auto maxmemory = static_cast<size_t>(node_.config.live.maxmemory_bytes.load());
    const size_t byte_limit = ScriptCache::eval_byte_limit(maxmemory, script_memory_limit(node_));
    cache_.add_evictable(name, compiled.script, byte_limit);
}

void ScriptRunner::run(Call& call, const Request& request) {
    ClientCore& client = node_.clients.core_of(call.client);
    InterpreterPool::Lease lease(interpreters_, client.worker.index);
    const std::string name = request.source ? std::string(request.name) : lower_case(request.name);
    const bool is_forwarded_by_name = !request.source && client.feeder != nullptr;
    const auto source =
        is_forwarded_by_name ? client.worker.coordinator->forwarded_script(client, name) : request.source;
    const auto compiled = compile(lease.interpreter(), name, source);
    if (!compiled) return call.reply.error(compiled.error().message);
    // Redis 6 may replicate scripts instead of their effects, and never repeats one after NOSCRIPT.
    if (call.client.source_epoch != 0)
        cache_.add_permanent(name, compiled->script);
    else
        keep_evictable(name, *compiled);
    const ScriptRun::Terms terms{Kind::script, name, call.args, compiled->script->flags, request.read_only};
    const auto body = [&](ScriptHost& host, ReplyWriter& reply) {
        lease.interpreter().run(name, request.keys, request.arguments, host, reply);
    };
    ScriptRun::run(client, call, terms, std::cref(body));  // a reference needs no allocation
}

void ScriptRunner::load(Call& call, std::string_view source) {
    const std::string name = sha1_hex(source);
    ClientCore& client = node_.clients.core_of(call.client);
    const auto compiled =
        compile(InterpreterPool::Lease(interpreters_, client.worker.index).interpreter(), name, source);
    if (!compiled) return call.reply.error(compiled.error().message);
    cache_.add_permanent(name, compiled->script);
    const std::string_view words[] = {"script", "load", source};
    if (!pass_to_peers(client, words, fmt::format("${}\r\n{}\r\n", name.size(), name))) call.reply.bulk(name);
}

void ScriptRunner::remember(unsigned thread, std::string_view source) {
    const std::string name = script_name(source);
    if (cache_.use(name) != nullptr) return;
    InterpreterPool::Lease lease(interpreters_, thread);
    // The node that runs it reports errors.
    if (const auto compiled = compile(lease.interpreter(), name, source)) keep_evictable(name, *compiled);
}

bool ScriptRunner::exists(std::string_view name) const {
    return cache_.contains(lower_case(name));
}

std::optional<std::string> ScriptRunner::source(std::string_view name) const {
    const auto script = cache_.use(lower_case(name));
    return script == nullptr ? std::nullopt : std::optional(script->source);
}

void ScriptRunner::flush(Call& call) {
    cache_.clear();
    interpreters_.clear();
    // One coordinator runs the scripts of all nodes' clients, from its own cache too.
    ClientCore& client = node_.clients.core_of(call.client);
    const ClusterHooks* const cluster = client.worker.coordinator.get();
    const bool has_one_coordinator =
        cluster != nullptr && cluster->topology().ring->traits().acts_as_one_server;
    const bool is_one_server = has_one_coordinator || call.client.port_view == PortView::standalone;
    const std::string_view words[] = {"script", "flush"};
    if (!is_one_server || !pass_to_peers(client, words, "+OK\r\n")) call.reply.ok();
}

std::optional<Scripts::Running> ScriptRunner::running() const {
    return node_.running_script.facts();
}

Scripts::Kill ScriptRunner::kill(Kind kind) {
    return node_.running_script.kill(kind);
}

uint64_t ScriptRunner::kill_on_peers(Kind kind) {
    if (node_.cluster == nullptr || node_.cluster->topology()->peers.empty()) return 0;
    return node_.cluster->script_kills.request(kind);
}

std::optional<Scripts::Kill> ScriptRunner::outcome_on_peers(uint64_t request) const {
    return node_.cluster->script_kills.outcome(request);
}

}  // namespace torc
