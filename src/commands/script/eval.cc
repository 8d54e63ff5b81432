// EVAL and its variants. A script keeps its locks until it ends, so it is atomic.
#include "commands/call.h"
#include "commands/families.h"
#include "commands/node_view.h"
#include "commands/script/script_name.h"
#include "commands/script/script_words.h"
#include "commands/scripts.h"

namespace torc {
namespace {
namespace eval_cc {

void run_source(Call& call, bool read_only) {
    Scripts::Request request{.source = call.args[1], .read_only = read_only};
    if (!split_words(call, request.keys, request.arguments)) return;
    request.name = script_name(call.args[1]);
    call.node.scripts().run(call, request);
}

void run_named(Call& call, bool read_only) {
    Scripts::Request request{.name = call.args[1], .read_only = read_only};
    if (split_words(call, request.keys, request.arguments)) call.node.scripts().run(call, request);
}

void eval(Call& call) {
    run_source(call, false);
}
void eval_ro(Call& call) {
    run_source(call, true);
}
void evalsha(Call& call) {
    run_named(call, false);
}
void evalsha_ro(Call& call) {
    run_named(call, true);
}

constexpr KeySpec kEval[] = {keys_of_script(kKeyRW | kKeyAccess | kKeyUpdate, kWriteNotes)};
constexpr KeySpec kEvalRo[] = {keys_of_script(kKeyRO | kKeyAccess, kReadNotes)};
constexpr KeySpec kEvalsha[] = {keys_of_script(kKeyRW | kKeyAccess | kKeyUpdate, {})};
constexpr KeySpec kEvalshaRo[] = {keys_of_script(kKeyRO | kKeyAccess, {})};

constexpr CommandSpec kCommands[] = {
    {"eval", -3, kRunsScript | kScriptBySource, kSlowScripting, kEval, eval},
    {"eval_ro", -3, kRunsScript | kReadonly | kScriptBySource, kSlowScripting, kEvalRo, eval_ro},
    {"evalsha", -3, kRunsScript | kScriptBySha1, kSlowScripting, kEvalsha, evalsha},
    {"evalsha_ro", -3, kRunsScript | kReadonly | kScriptBySha1, kSlowScripting, kEvalshaRo, evalsha_ro},
};

}  // namespace eval_cc
}  // namespace

std::span<const CommandSpec> eval_commands() {
    return eval_cc::kCommands;
}

}  // namespace torc
