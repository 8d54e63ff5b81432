#include "rdb/function_payload.h"

#include <optional>

#include "rdb/dump_payload.h"
#include "rdb/payload_codec.h"
#include "rdb/rdb_mark.h"

namespace torc {
namespace {

constexpr unsigned char kLibraryOfTestVersions = 246;  // before Redis 7.0.0

}  // namespace

std::string dump_functions(const std::vector<std::string_view>& sources, bool compress) {
    std::string out;
    for (const std::string_view source : sources) {
        out.push_back(static_cast<char>(rdb_mark::kFunction));
        append_string(out, source, compress);
    }
    append_payload_footer(out);
    return out;
}

Result<std::vector<std::string>> read_functions(std::string_view payload) {
    if (!payload_is_intact(payload))
        return fail(ErrorKind::corrupt, "ERR DUMP payload version or checksum are wrong");
    PayloadReader reader(payload.substr(0, payload.size() - kPayloadFooterBytes));
    std::vector<std::string> sources;
    while (!reader.at_end()) {
        const unsigned char type = reader.byte();
        if (type == kLibraryOfTestVersions)
            return fail(ErrorKind::invalid, "ERR Pre-release function format not supported.");
        if (type != rdb_mark::kFunction) return fail(ErrorKind::invalid, "ERR given type is not a function");
        std::optional<std::string> source = reader.string();
        if (!source) return fail(ErrorKind::invalid, "ERR Failed loading library payload");
        sources.push_back(std::move(*source));
    }
    return sources;
}

}  // namespace torc
