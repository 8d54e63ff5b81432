#include "rdb/back_lengths.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/bytes/coding.h"
#include "base/hashing/crc64.h"
#include "rdb/dump_payload.h"
#include "rdb/module_data.h"
#include "rdb/payload_codec.h"

namespace torc {
namespace {
namespace back_lengths_cc {

constexpr std::string_view kReadOnlyShorter[] = {
    "redis_version:8.8.0",  "redis_version:8.8.1",  "redis_version:8.8.2",  "redis_version:8.8.3",
    "redis_version:8.8.4",  "redis_version:8.10.0", "redis_version:8.10.1", "redis_version:8.10.2",
    "redis_version:8.10.3", "valkey_version:9.1.0", "valkey_version:9.1.1", "valkey_version:9.1.2"};

/// Calls `visit` wherever the next string of `in` is a listpack. `visit` must read that string.
template <class Visit>
void walk_listpacks(PayloadReader& in, PayloadType type, const Visit& visit) {
    constexpr uint64_t kPackedNode = 2;
    switch (type) {
        case PayloadType::hash_listpack_with_expiry:
            in.little<int64_t>();  // the earliest expiry
            [[fallthrough]];
        case PayloadType::hash_listpack:
        case PayloadType::set_listpack:
        case PayloadType::sorted_set_listpack:
            return visit();
        case PayloadType::list_of_listpacks:
            for (uint64_t nodes = in.length(); nodes > 0 && !in.failed(); --nodes)
                in.length() == kPackedNode ? visit() : in.pass_string();
            return;
        case PayloadType::stream_of_5_0:
        case PayloadType::stream_of_7_0:
        case PayloadType::stream_of_7_2:
        case PayloadType::stream_of_8_6:
        case PayloadType::stream_of_8_8:
            for (uint64_t nodes = in.length(); nodes > 0 && !in.failed(); --nodes) {
                in.pass_string();  // the node's first id
                visit();
            }
            return;
        default:
            return;
    }
}

/// Reads a string with a listpack. Returns nothing if that is the same in both widths, or is damaged.
std::optional<std::string> rewritten_listpack(PayloadReader& in, BackLengths width) {
    PayloadReader start = in;
    in.pass_string();
    if (PayloadReader(start).string_in_parts({}).value_or(0) < kShortestWithTwoBackLengths)
        return std::nullopt;
    const std::string listpack = start.string().value_or("");
    ListpackReader reader(listpack);
    bool differs = false;
    while (const auto element = reader.next()) differs |= has_two_back_lengths(*element);
    if (!differs || reader.failed()) return std::nullopt;
    ListpackWriter writer(width);
    for (ListpackReader again(listpack); const auto element = again.next();) writer.add(*element);
    return writer.finish();
}

}  // namespace back_lengths_cc
}  // namespace

std::optional<std::string> with_back_lengths(std::string_view payload, BackLengths width) {
    if (payload.size() <= kPayloadFooterBytes) return std::nullopt;
    const std::string_view checked = payload.substr(0, payload.size() - sizeof(uint64_t));
    PayloadReader in(checked);
    const auto type = static_cast<PayloadType>(read_payload_type(in, dialect_of_payload(payload)));
    std::string out;
    size_t copied = 0;
    back_lengths_cc::walk_listpacks(in, type, [&] {
        const size_t begin = checked.size() - in.left();
        const auto listpack = back_lengths_cc::rewritten_listpack(in, width);
        if (!listpack) return;
        out += checked.substr(copied, begin - copied);
        append_string(out, *listpack, true);
        copied = checked.size() - in.left();
    });
    if (copied == 0 || in.failed()) return std::nullopt;
    out += checked.substr(copied);
    append_le(out, crc64(out));
    return out;
}

BackLengths back_lengths_read_by(std::string_view info) {
    const auto is_named = [info](std::string_view line) {
        return info.contains(fmt::format("{}\r\n", line));
    };
    return std::ranges::any_of(back_lengths_cc::kReadOnlyShorter, is_named) ? BackLengths::shorter
                                                                            : BackLengths::usual;
}

}  // namespace torc
