#include "commands/json/json_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "commands/errors.h"
#include "commands/module_values.h"
#include "resp/number.h"
#include "types/json/json_parser.h"

namespace torc {
namespace {

uint64_t most_json_bytes(const Call& call) {
    return static_cast<uint64_t>(std::min(call.max_entry_bytes, call.max_collection_bytes));
}

bool is_well_formed_utf8(std::string_view text) {
    for (size_t size = 0; !text.empty(); text.remove_prefix(size)) {
        size = utf8_sequence_size(text);
        if (size == 0) return false;
    }
    return true;
}

}  // namespace

void refuse_json(std::string_view reply) {
    throw JsonError{std::string(reply)};
}

void refuse_json_arity(const Call& call) {
    refuse_json(fmt::format("ERR wrong number of arguments for '{}' command", call.spec.name));
}

std::string_view json_path_text(const Call& call, size_t at) {
    return at < call.args.size() ? call.args[at] : ".";
}

JsonPath json_path_argument(const Call& call, size_t at) {
    auto path = parse_json_path(json_path_text(call, at));
    if (!path) refuse_json("ERR " + path.error().message);
    return *std::move(path);
}

std::string json_argument(std::string_view text) {
    std::string canonical;
    canonical.reserve(text.size());
    if (const auto read = append_canonical_json(canonical, text); !read)
        refuse_json(is_well_formed_utf8(text) ? "ERR " + read.error().message : std::string(kJsonNotUtf8));
    return canonical;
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

OpenJson::OpenJson(Call& call, std::string_view key, const std::optional<Value>& value)
    : call_(call),
      key_(key),
      expire_at_ms_(value ? value->expire_at_ms : kNoExpiry),
      document_(value ? value->bytes : std::string_view(),
                value ? module_pages(call.keys, key, *value) : nullptr,
                {.most_bytes = most_json_bytes(call)}),
      old_bytes_(document_.stored_bytes()) {}

void OpenJson::prepare() {
    if (std::exchange(is_prepared_, true) || !document_.is_changed()) return;
    document_.finish();
    if (document_.stored_bytes() > std::max(most_json_bytes(call_), old_bytes_)) throw_json_too_large();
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

}  // namespace torc
