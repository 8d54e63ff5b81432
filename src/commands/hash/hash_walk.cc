// Hashes: fields by chance (HRANDFIELD) and in steps (HSCAN).
#include "base/thread_rng.h"
#include "commands/errors.h"
#include "commands/hash/hash_access.h"
#include "commands/hash/hash_commands.h"
#include "commands/keys/scan_options.h"
#include "commands/random_count.h"

namespace torc {
namespace {
namespace hash_walk_cc {

void reply_one_field(Call& call) {
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const uint64_t size = found->fields.size();
    if (size == 0) return call.reply.null();
    Rng& rng = thread_rng();
    call.reply.bulk(found->fields.fields_at(distinct_places(rng, size, 1))[0].name);
}

void hrandfield(Call& call) {
    if (call.args.size() == 2) return reply_one_field(call);
    const auto count = random_count_argument(call, call.args[2]);
    if (!count) return;
    const bool with_values = call.args.size() == 4;
    if (call.args.size() > 4 || (with_values && !word_is(call.args[3], "withvalues")))
        return call.reply.error(errors::kSyntax);
    constexpr int64_t kMostPairs = std::numeric_limits<int64_t>::max() / 2;
    if (with_values && (*count > kMostPairs || *count < -kMostPairs))
        return call.reply.error("ERR value is out of range");

    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const uint64_t size = found->fields.size();
    if (size == 0 || *count == 0) return call.reply.array(0);
    const uint64_t chosen =
        *count < 0 ? static_cast<uint64_t>(-*count) : std::min(static_cast<uint64_t>(*count), size);
    call.reply.array(with_values && !call.reply.resp3() ? chosen * 2 : chosen);
    Rng& rng = thread_rng();
    choose_places(call.reply, rng, size, *count, [&](const std::vector<uint64_t>& places) {
        for (const HashField& field : found->fields.fields_at(places)) {
            if (with_values && call.reply.resp3()) call.reply.array(2);
            call.reply.bulk(field.name);
            if (with_values) call.reply.bulk(field.value);
        }
    });
}

void hscan(Call& call) {
    const auto cursor = cursor_argument(call, 2);
    if (!cursor) return;
    const auto found = find_hash(call, call.args[1]);
    if (!found) return;
    const HashValue& hash = found->fields;
    if (hash.empty()) {
        call.reply.array(2);
        reply_cursor(call, 0);
        return call.reply.array(0);
    }
    const auto options = scan_options(call, 3, ScanOf::fields);
    if (!options) return;

    // The fields come before the cursor is known to be the last, but the cursor is first in the reply.
    Buffer out;
    ReplyWriter fields(out, call.reply.protocol());
    size_t words = 0;
    const auto reply_field = [&](const HashField& field) {
        if (!options->matches(field.name)) return;
        fields.bulk(field.name);
        if (!options->without_values) fields.bulk(field.value);
        words += options->without_values ? 1 : 2;
    };
    uint64_t next = 0;
    if (hash.outgrown())
        next = hash.scan(*cursor, static_cast<uint64_t>(options->count), reply_field);
    else
        hash.walk(reply_field);  // as redis-server: small ones at once, whatever cursor and count
    call.reply.array(2);
    reply_cursor(call, next);
    call.reply.array(words);
    call.reply.raw(out.view());
}

constexpr KeySpec kReads[] = {{.flags = kKeyRO | kKeyAccess}};
constexpr uint64_t kReadSlow = kCatRead | kCatHash | kCatSlow;

constexpr CommandSpec kCommands[] = {
    {"hrandfield", -2, kReadonly, kReadSlow, kReads, hrandfield},
    {"hscan", -3, kReadonly, kReadSlow, kReads, hscan},
};

}  // namespace hash_walk_cc
}  // namespace

std::span<const CommandSpec> hash_walk_commands() {
    return hash_walk_cc::kCommands;
}

}  // namespace torc
