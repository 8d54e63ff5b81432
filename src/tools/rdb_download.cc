#include "tools/rdb_download.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <vector>

#include "client/command_pipe.h"
#include "client/connect.h"
#include "import/source_talk.h"
#include "tools/command.h"

namespace torc {
namespace {

/// Torc sends a sign of life for each part of the file that it has made.
constexpr double kSigns = 1000;

Result<size_t> read_some(int fd, char* to, size_t most) {
    while (true) {
        const ssize_t got = ::read(fd, to, most);
        if (got > 0) return static_cast<size_t>(got);
        if (got == 0) return fail(ErrorKind::io, "the server closed the connection");
        if (errno != EINTR)
            return fail(ErrorKind::io, fmt::format("the connection broke: {}", std::strerror(errno)));
    }
}

Result<void> introduce(CommandPipe& pipe, const std::string& user) {
    if (auto known = log_in(pipe, user); !known) return known;
    // Servers that don't know one of these send the same file all the same.
    for (const auto& words : {std::initializer_list<std::string_view>{"REPLCONF", "rdb-only", "1"},
                              {"REPLCONF", "capa", "torc-field-expiry"},
                              {"REPLCONF", "version", kAnnouncedValkeyVersion}})
        if (const auto reply = pipe.ask(words); !reply) return fail(reply.error());
    return {};
}

/// "$LENGTH", behind signs of life.
Result<uint64_t> read_length(int fd, const std::function<void(double)>& preparing) {
    std::string line;
    for (int signs = 0;;) {
        char byte = 0;
        if (const auto got = read_some(fd, &byte, 1); !got) return fail(got.error());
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
    const auto socket = connect_to(from.address);
    if (!socket) return fail(socket.error());
    CommandPipe pipe(socket->get());
    if (auto known = introduce(pipe, from.user); !known) return known;
    constexpr std::string_view kAsk = "SYNC\r\n";
    if (::write(socket->get(), kAsk.data(), kAsk.size()) != static_cast<ssize_t>(kAsk.size()))
        return fail(ErrorKind::io, fmt::format("the connection broke: {}", std::strerror(errno)));
    const auto length = read_length(socket->get(), preparing);
    if (!length) return fail(length.error());
    std::vector<char> piece(1 << 20);
    for (uint64_t at = 0; at < *length;) {
        const auto got =
            read_some(socket->get(), piece.data(), std::min<uint64_t>(piece.size(), *length - at));
        if (!got) return fail(got.error());
        if (auto written = to.append({piece.data(), *got}); !written) return written;
        at += *got;
        loading(static_cast<double>(at) / static_cast<double>(*length));
    }
    return {};
}

}  // namespace torc
