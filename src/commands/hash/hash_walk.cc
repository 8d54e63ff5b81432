// HRANDFIELD and HSCAN.
#include "base/random/thread_rng.h"
#include "commands/families.h"
#include "commands/hash/hash_access.h"
#include "commands/keys/collection_scan.h"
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
    const auto count = random_count_with_option(call, "withvalues");
    if (!count) return;
    const bool with_values = call.args.size() == 4;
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
    scan_collection(call, ScanOf::fields, hash.empty(), [&](const ScanOptions& options, ScanBatch& batch) {
        const auto add = [&](const HashField& field) {
            if (!options.matches(field.name)) return;
            batch.add(field.name);
            if (!options.without_values) batch.add(field.value);
        };
        if (hash.outgrown()) return hash.scan(*cursor, static_cast<uint64_t>(options.count), add);
        hash.walk(add);  // Redis returns a small one whole
        return uint64_t{0};
    });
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
