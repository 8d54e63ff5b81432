#include "export/field_expiry_keys.h"

#include <fmt/format.h>

#include "base/bytes/coding.h"
#include "rdb/dump_payload.h"
#include "rdb/expiring_fields.h"
#include "rdb/portable_payload.h"
#include "resp/command_text.h"
#include "resp/optional_command.h"

namespace torc {
namespace {

constexpr size_t kFieldTimesPerKeyBytes = 64 << 10;
constexpr int64_t kLongExpiredMs = 1;

/// ARGV[1] is the prefix of the keys, which are numbered from 1 in each database.
constexpr std::string_view kApplyFieldTimes = R"(
local has_expiry = not redis.pcall('HTTL', ARGV[1], 'FIELDS', 1, '').err
for db = 0, 255 do
  if redis.pcall('SELECT', db).err then break end
  for number = 1, math.huge do
    local times = redis.call('GET', ARGV[1] .. number)
    if not times then break end
    redis.call('DEL', ARGV[1] .. number)
    local at, hash, field, ms = 1
    while has_expiry and at <= #times do
      hash, field, ms, at = struct.unpack('<I4c0I4c0I4c0', times, at)
      redis.pcall('HPEXPIREAT', hash, ms, 'FIELDS', 1, field)
    end
  end
end)";

void append_for_lua(std::string& out, std::string_view text) {
    append_le(out, static_cast<uint32_t>(text.size()));
    out += text;
}

}  // namespace

FieldExpiryKeys::FieldExpiryKeys(RdbWriter& out, std::string_view id)
    : out_(out), prefix_(fmt::format("torc:field-expiry:{}:", id)) {}

std::string FieldExpiryKeys::take_script() {
    std::string command;
    if (is_expected_ && !is_script_taken_.exchange(true))
        append_command(command,
                       {"EVAL", fmt::format("{}{}", kNotForTorcMark, kApplyFieldTimes), "0", prefix_});
    return command;
}

void FieldExpiryKeys::add_key(unsigned db, std::string_view key, std::string_view payload,
                              int64_t expire_at_ms) {
    if (!has_field_expiry(payload)) return out_.add_key(db, key, payload, expire_at_ms);
    expect();
    const SplitHash hash = split_field_expiry(payload);
    out_.add_key(db, key, hash.payload, expire_at_ms);
    Times& times = times_[db];
    for (const ExpiringField& field : hash.expiring) {
        append_for_lua(times.bytes, key);
        append_for_lua(times.bytes, field.name);
        append_for_lua(times.bytes, std::to_string(field.at_ms));
        if (times.bytes.size() >= kFieldTimesPerKeyBytes) write(db, times);
    }
}

void FieldExpiryKeys::write(unsigned db, Times& times) {
    out_.add_key(db, prefix_ + std::to_string(++times.written_keys), dump_string(times.bytes, true),
                 kLongExpiredMs);
    times.bytes.clear();
}

void FieldExpiryKeys::finish() {
    for (auto& [db, times] : times_)
        if (!times.bytes.empty()) write(db, times);
}

}  // namespace torc
