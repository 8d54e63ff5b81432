#include "cluster/wire/node_id.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <string>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr size_t kNameLength = 40;
constexpr size_t kIdDigits = 16;
constexpr uint64_t kNameSeed = 0x746f72632d6e6f64ULL;

}  // namespace

std::string node_name(NodeId id) {
    std::array<char, sizeof id> bytes;
    store_le(bytes.data(), id);
    const Hash128 tail = hash128(std::string_view(bytes.data(), bytes.size()), kNameSeed);
    return fmt::format("{:016x}{:016x}{:08x}", id, tail.low, static_cast<uint32_t>(tail.high));
}

std::optional<NodeId> parse_node_name(std::string_view name) {
    if (name.size() != kNameLength) return std::nullopt;
    NodeId id = 0;
    (void)std::from_chars(name.data(), name.data() + kIdDigits, id, 16);
    // The derived digits catch a mistyped name.
    if (id == 0 || node_name(id) != name) return std::nullopt;
    return id;
}

}  // namespace torc
