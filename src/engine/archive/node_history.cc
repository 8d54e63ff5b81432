#include "engine/archive/node_history.h"

#include <utility>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "engine/archive/envelope.h"

namespace torc {
namespace {

constexpr std::string_view kNodeHistoryMagic = "TORCCHNS";

}  // namespace

std::string encode_node_history(const NodeHistory& history) {
    std::string body;
    append_le(body, history.node);
    append_le(body, history.run_id);
    append_text(body, std::string(history.prefix_factors.begin(), history.prefix_factors.end()));
    append_varint(body, history.chains.size());
    for (const Chain& chain : history.chains) append_chain(body, chain);
    return wrap_in_envelope(kNodeHistoryMagic, body);
}

Result<NodeHistory> decode_node_history(std::string_view bytes, const std::string& path) {
    const auto body = open_envelope(kNodeHistoryMagic, bytes, path);
    if (!body) return fail(body.error());
    ByteReader from(*body);
    NodeHistory history;
    history.node = from.fixed<uint64_t>();
    history.run_id = from.fixed<uint64_t>();
    const std::string_view factors = from.text();
    history.prefix_factors.assign(factors.begin(), factors.end());
    for (uint64_t left = from.varint(); left != 0 && from.ok(); --left) {
        if (auto chain = read_chain(from))
            history.chains.push_back(std::move(*chain));
        else
            from.fail();
    }
    if (!from.ok() || !from.at_end()) return fail(ErrorKind::corrupt, path + ": malformed");
    return history;
}

}  // namespace torc
