#include "tools/rdb_download.h"

#include <fmt/format.h>

#include <charconv>
#include <vector>

#include "import/replica_protocol.h"
#include "tools/command.h"

namespace torc {
namespace {

/// Torc sends this many empty lines in the course of making the file.
constexpr double kSigns = 1000;

Result<void> request_file(CommandPipe& pipe) {
    // Servers that don't know one of these send the same file all the same.
    for (const auto& words : {std::initializer_list<std::string_view>{"REPLCONF", "rdb-only", "1"},
                              {"REPLCONF", "capa", "torc-field-expiry"},
                              {"REPLCONF", "version", kAnnouncedValkeyVersion}})
        if (const auto reply = pipe.ask(words); !reply) return fail(reply.error());
    return pipe.socket().write("SYNC\r\n");
}

/// Reads "$LENGTH", after any number of empty lines.
Result<uint64_t> read_length(ServerSocket& socket, const std::function<void(double)>& preparing) {
    std::string line;
    for (int signs = 0;;) {
        char byte = 0;
        if (const auto got = socket.read({&byte, 1}); !got) return fail(got.error());
        if (byte != '\n') {
            line += byte;
            continue;
        }
        if (!line.empty()) break;
        preparing(++signs / kSigns);
    }
    if (line.ends_with('\r')) line.pop_back();
    uint64_t length = 0;
    if (line.starts_with('$') &&
        std::from_chars(line.data() + 1, line.data() + line.size(), length).ptr == line.data() + line.size())
        return length;
    return fail(ErrorKind::refused,
                line.starts_with('-') ? line.substr(1) : "unexpected reply from the server: " + line);
}

}  // namespace

Result<void> download_rdb(const Source& from, RdbDraft& to, const std::function<void(double)>& preparing,
                          const std::function<void(double)>& loading) {
    auto pipe = connect_as(from.user, from.address);
    if (!pipe) return fail(pipe.error());
    if (auto requested = request_file(*pipe); !requested) return requested;
    const auto length = read_length(pipe->socket(), preparing);
    if (!length) return fail(length.error());
    std::vector<char> piece(1 << 20);
    for (uint64_t at = 0; at < *length;) {
        const auto got = pipe->socket().read({piece.data(), std::min<uint64_t>(piece.size(), *length - at)});
        if (!got) return fail(got.error());
        if (auto written = to.append({piece.data(), *got}); !written) return written;
        at += *got;
        loading(static_cast<double>(at) / static_cast<double>(*length));
    }
    return {};
}

}  // namespace torc
