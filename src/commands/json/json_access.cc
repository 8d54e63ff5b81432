#include "commands/json/json_access.h"

#include <algorithm>
#include <utility>

#include "base/config/config.h"
#include "commands/errors.h"
#include "commands/module_values.h"
#include "commands/node_view.h"
#include "resp/number.h"

namespace torc {
namespace {

uint64_t max_json_bytes(const Call& call) {
    return static_cast<uint64_t>(std::min(call.max_entry_bytes, call.max_collection_bytes));
}

uint64_t json_memory_bytes(const Call& call) {
    const int64_t maxmemory = call.node.config().live.maxmemory_bytes.load(std::memory_order_relaxed);
    return maxmemory == 0 ? UINT64_MAX : static_cast<uint64_t>(maxmemory);
}

/// Without a log the whole document is in memory, and a removal should release that memory at once.
uint64_t max_json_cleanup_bytes(const Call& call) {
    constexpr uint64_t kShareOfMemory = 8;
    return call.keys.has_log() ? json_memory_bytes(call) / kShareOfMemory : UINT64_MAX;
}

}  // namespace

void refuse_json(std::string_view reply) {
    throw JsonError{std::string(reply)};
}

void refuse_json_arity(const Call& call) {
    refuse_json(errors::wrong_arity(call.spec.name));
}

std::string_view json_path_text(const Call& call, size_t at) {
    return at < call.args.size() ? call.args[at] : ".";
}

JsonPath json_path_argument(const Call& call, size_t at) {
    auto path = parse_json_path(json_path_text(call, at));
    if (!path) refuse_json("ERR " + path.error().message);
    return *std::move(path);
}

int64_t json_integer_argument(std::string_view text) {
    const auto number = parse_integer(text);
    if (!number) refuse_json(errors::kNotInteger);
    return *number;
}

std::optional<Value> find_json(Call& call, std::string_view key, unsigned traces) {
    const auto value = call.keys.look(key, traces | kInParts);
    if (value && value->type != ValueType::json) refuse_json(kJsonWrongType);
    return value;
}

OpenJson::OpenJson(Call& call, std::string_view key, const std::optional<Value>& value, JsonBudget* shared)
    : call_(call),
      key_(key),
      expire_at_ms_(value ? value->expire_at_ms : kNoExpiry),
      document_(value ? value->bytes : std::string_view(),
                value ? module_pages(call.keys, key, *value) : nullptr,
                {.max_bytes = max_json_bytes(call),
                 .max_cleanup_bytes = max_json_cleanup_bytes(call),
                 .budget = shared}),
      old_bytes_(document_.stored_bytes()) {
    constexpr uint64_t kStepsPerKey = 1 << 15;  // each compiles the path's regular expressions again
    if (shared != nullptr) shared->allow(kStepsPerKey);
}

uint64_t OpenJson::room_bytes() const {
    constexpr uint64_t kDocuments = 4, kMinBytes = 1 << 20;
    return std::max({json_memory_bytes(call_) / 2, kDocuments * old_bytes_, kMinBytes});
}

void OpenJson::require_room(uint64_t bytes) const {
    if (bytes > room_bytes()) refuse_json("OOM the result of this command is too large for 'maxmemory'");
}

void OpenJson::admit_copies(size_t count, std::string_view argument) {
    document_.budget().allow_for(argument.size());
    if (count < 2) return;
    copied_bytes_ += (count - 1) * argument.size();
    if (copied_bytes_ > max_json_bytes(call_)) throw_json_too_large();
    require_room(copied_bytes_);
}

void OpenJson::prepare() {
    if (std::exchange(is_prepared_, true) || !document_.is_changed()) return;
    document_.finish();
    if (document_.stored_bytes() > std::max(max_json_bytes(call_), old_bytes_)) throw_json_too_large();
    if (!document_.is_in_pages()) whole_ = document_.take_whole();
}

void OpenJson::store() {
    prepare();
    if (!document_.is_changed()) return;
    if (whole_.empty())
        call_.keys.put(key_, ValueType::json, document_.store_changes(), expire_at_ms_);
    else
        put_module_value(call_.keys, key_, whole_, expire_at_ms_);
}

void note_result_differs_in_redis(Call& call) {
    if (call.keys.is_followed()) call.keys.note_for_replicas(call.args.first(1));
}

void replicate_json(ReplicaFeed& feed) {
    feed.notes().empty() ? replicate_verbatim(feed) : replicate_values(feed);
}

}  // namespace torc
