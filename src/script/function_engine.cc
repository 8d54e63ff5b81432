#include "script/function_engine.h"

#include <fmt/format.h>

#include <utility>

#include "script/saved_variables.h"

namespace torc {

FunctionEngine::FunctionEngine(size_t max_bytes) : machine_(max_bytes, ScriptKind::function) {}

Result<std::vector<RegisteredFunction>> FunctionEngine::load(std::string_view code, ScriptHost& host) {
    if (const auto why = machine_.compile(code, "@user_function"))
        return fail(ErrorKind::invalid, fmt::format("ERR Error compiling function: {}", *why));
    std::vector<RegisteredFunction> functions;
    machine_.state().registering = &functions;
    enter_library_globals(machine_.lua());
    const auto failure = machine_.call(0, 0, host);
    leave_library_globals(machine_.lua());
    machine_.state().registering = nullptr;
    if (!failure && !functions.empty()) return functions;
    forget(functions);
    if (!failure) return fail(ErrorKind::invalid, "ERR No functions registered");
    return fail(ErrorKind::invalid, fmt::format("ERR Error registering functions: {}", failure->text));
}

void FunctionEngine::forget(const std::vector<RegisteredFunction>& functions) {
    forget_saved_variables();
    for (const RegisteredFunction& function : functions) {
        saved_in_vain_.erase(function.callback);
        luaL_unref(machine_.lua(), LUA_REGISTRYINDEX, function.callback);
    }
}

void FunctionEngine::save_variables_of(const RegisteredFunction& function, bool at_any_cost) {
    saved_callbacks_.push_back(function.callback);
    size_t& in_vain = saved_in_vain_[function.callback];
    if (in_vain >= kMaxValuesSavedInVain && !at_any_cost) return;
    lua_rawgeti(machine_.lua(), LUA_REGISTRYINDEX, function.callback);
    if (const size_t values = save_variables(machine_.lua()); values > kCheapValues) in_vain += values;
}

void FunctionEngine::restore_saved_variables() {
    for (const int callback : std::exchange(saved_callbacks_, {})) saved_in_vain_.erase(callback);
    restore_variables(machine_.lua());
}

void FunctionEngine::forget_saved_variables() {
    saved_callbacks_.clear();
    drop_saved_variables(machine_.lua());
}

void FunctionEngine::run(const RegisteredFunction& function, std::span<const std::string_view> keys,
                         std::span<const std::string_view> arguments, ScriptHost& host, ReplyWriter& reply) {
    lua_rawgeti(machine_.lua(), LUA_REGISTRYINDEX, function.callback);
    machine_.push_words(keys);
    machine_.push_words(arguments);
    machine_.run(function.name, 2, host, reply);
    if (machine_.has_much_garbage()) machine_.collect_garbage();
}

}  // namespace torc
