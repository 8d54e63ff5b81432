// The parts that the JSON.* commands share: their arguments, finding and storing documents, and their rows.
//
// A document keeps its changes to itself until it's stored. So these commands report any error by throwing
// JsonError, even halfway through their reply, and json_command() replaces the reply with the error.
//
// As in Redis, most commands whose last argument is optional ignore any further ones.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "commands/call.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/server/built_in_modules.h"
#include "types/json/json_document.h"
#include "types/json/json_parser.h"
#include "types/json/json_path.h"

namespace torc {

// In Redis' words, because clients match on them.
inline constexpr std::string_view kJsonNoKey =
    "ERR could not perform this operation on a key that doesn't exist";
inline constexpr std::string_view kJsonNoPath = "ERR Path does not exist";
inline constexpr std::string_view kJsonTooDeep = "ERR recursion limit exceeded";
/// Redis sends this one without an error code. With it, clients that match on either part find theirs.
inline constexpr std::string_view kJsonWrongType = "WRONGTYPE Existing key has wrong Redis type";

[[noreturn]] void refuse_json(std::string_view reply);
[[noreturn]] void refuse_json_arity(const Call& call);

/// The path in args[at], or the legacy root if the command ends before.
std::string_view json_path_text(const Call& call, size_t at);
JsonPath json_path_argument(const Call& call, size_t at);
int64_t json_integer_argument(std::string_view text);

/// Nothing if the key is missing. Throws if it has another type.
std::optional<Value> find_json(Call& call, std::string_view key, unsigned traces);

/// A key's document, or a new one if the key is missing. It must not outlive the key's value.
class OpenJson {
  public:
    /// A command on several keys gives all of them one `shared` budget.
    OpenJson(Call& call, std::string_view key, const std::optional<Value>& value,
             JsonBudget* shared = nullptr);

    JsonDocument& document() { return document_; }
    /// Matches can multiply a value or an argument. This is the most that the command may make of them: half
    /// of maxmemory, or a few times the document if that is more.
    uint64_t room_bytes() const;
    /// Throws -OOM beyond room_bytes().
    void require_room(uint64_t bytes) const;
    /// Comes before an argument is written to `count` places. Throws if the copies would be too large.
    void admit_copies(size_t count, std::string_view argument);

    /// Does all that may fail. A command on several keys calls it for each of them before it stores the
    /// first.
    void prepare();
    /// Does nothing if the document is unchanged. The key keeps its expiry.
    void store();

  private:
    Call& call_;
    std::string_view key_;
    int64_t expire_at_ms_;
    JsonDocument document_;
    uint64_t old_bytes_;
    uint64_t copied_bytes_ = 0;
    bool is_prepared_ = false;
    std::string whole_;  // empty if the document stays in its pages
};

template <CommandFn kRun>
void json_command(Call& call) {
    const size_t begin = call.reply.position();
    try {
        kRun(call);
    } catch (const JsonError& error) {
        call.reply.rewind(begin);
        call.reply.error(error.reply);
    }
}

template <CommandFn kRun>
constexpr CommandSpec json_read_row(std::string_view name, int arity,
                                    std::span<const KeySpec> keys = kReads) {
    return {name, arity, kReadonly, kCatRead | kCatJson, keys, json_command<kRun>};
}

/// Notes that Redis would get another result from the running command.
void note_result_differs_in_redis(Call& call);
/// Sends the command as it came, or the whole document after that note.
void replicate_json(ReplicaFeed& feed);

/// The keyspace event has the command's name.
template <CommandFn kRun>
constexpr CommandSpec json_write_row(std::string_view name, int arity, uint64_t flags,
                                     std::span<const KeySpec> keys = kReadsAndUpdates) {
    return on_write({name, arity, kWrite | flags, kCatWrite | kCatJson, keys, json_command<kRun>},
                    {'d', name}, replicate_json);
}

}  // namespace torc
