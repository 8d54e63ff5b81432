// torc export: data of Torc as an RDB file that redis-server loads. The file is checked before it gets its
// name.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "client/server_socket.h"
#include "export/directory_export.h"
#include "import/cluster_export.h"
#include "import/replica_protocol.h"
#include "import/whole_source.h"
#include "rdb/mapped_file.h"
#include "rdb/portable_payload.h"
#include "rdb/rdb_draft.h"
#include "rdb/rdb_reader.h"
#include "tools/command.h"
#include "tools/progress_bar.h"
#include "tools/server_options.h"

namespace torc {
namespace {

enum class FieldExpiry : uint8_t { refuse, drop, keep };

struct ExportOptions {
    std::string path, from = "127.0.0.1:6379", user;
    FieldExpiry field_expiry = FieldExpiry::refuse;
    ServerOptions server;
};

Result<ExportOptions> parse_export_options(const std::vector<std::string>& arguments) {
    ExportOptions options;
    CommandLine line = torc_command_line();
    line.option("--from", options.from);
    line.option("--user", options.user);
    line.option("--field-expiry", [&](const std::string& value) -> Result<void> {
        if (value != "drop" && value != "keep") return usage_error("--field-expiry takes drop or keep");
        options.field_expiry = value == "drop" ? FieldExpiry::drop : FieldExpiry::keep;
        return {};
    });
    options.server.add_to(line);
    const auto operand = parse_operand(line, arguments);
    if (!operand) return fail(operand.error());
    options.path = *operand;
    if (auto used = options.server.check_use(); !used) return fail(used.error());
    if (options.path.empty()) return usage_error("missing output file");
    return options;
}

struct Contents {
    uint64_t keys = 0, functions = 0, indexes = 0, unreadable = 0;
    uint64_t with_field_expiry = 0;
    std::string first_with_field_expiry;
};

/// Reads the whole file, which verifies it. Copies its contents to `copy`, unless that is null.
Result<Contents> look_at(const std::string& path, RdbWriter* copy, FieldExpiry field_expiry) {
    const auto file = MappedFile::open(path);
    if (!file) return fail(file.error());
    auto reader = RdbReader::open(file->bytes());
    if (!reader) return fail(reader.error());
    ProgressBar bar("check");
    Contents outcome;
    while (true) {
        const auto entry = reader->next();
        if (!entry) return fail(entry.error());
        bar.show(static_cast<double>(reader->position()) / static_cast<double>(file->bytes().size()));
        outcome.unreadable = reader->lost_keys();
        if (entry->kind == RdbReader::Entry::Kind::end) return outcome;
        if (entry->kind == RdbReader::Entry::Kind::function) {
            ++outcome.functions;
            if (copy != nullptr) copy->add_function(entry->function);
            continue;
        }
        if (entry->kind == RdbReader::Entry::Kind::index) {
            ++outcome.indexes;
            if (copy != nullptr) copy->add_indexes({&entry->index, 1});
            continue;
        }
        ++outcome.keys;
        const auto type = static_cast<PayloadType>(entry->type);
        const bool may_have_field_expiry =
            type >= PayloadType::hash_with_absolute_expiry && type <= PayloadType::hash_listpack_with_expiry;
        if (copy == nullptr && !may_have_field_expiry) continue;
        std::string payload = payload_of(*entry);
        if (has_field_expiry(payload) && outcome.with_field_expiry++ == 0)
            outcome.first_with_field_expiry = entry->key;
        if (copy == nullptr) continue;
        if (field_expiry == FieldExpiry::drop) payload = without_field_expiry(std::move(payload));
        copy->add_key(entry->db, entry->key, payload, entry->expire_at_ms);
    }
}

/// Writes the final file from a draft that has hashes whose fields expire.
Result<void> convert_field_expiry(const ExportOptions& options, const RdbDraft& fetched,
                                  const Contents& contents) {
    const std::string which = fmt::format("{} hashes have fields that expire, such as {:?}",
                                          contents.with_field_expiry, contents.first_with_field_expiry);
    if (options.field_expiry == FieldExpiry::refuse)
        return fail(ErrorKind::refused,
                    which +
                        ", which needs redis-server 7.4 or later: --field-expiry drop exports those "
                        "fields without their expiry, --field-expiry keep with it");
    RdbDraft draft(posix_disk(), fetched.path() + ".new");
    if (auto begun = draft.begin(options.path, Readers::owner); !begun) return begun;
    RdbWriter out(draft.sink());
    out.begin(system_clock().wall_ms(), options.field_expiry == FieldExpiry::keep);
    if (const auto copied = look_at(fetched.path(), &out, options.field_expiry); !copied)
        return fail(copied.error());
    if (auto ended = out.end(); !ended) return ended;
    fmt::print("{}: {}\n", which,
               options.field_expiry == FieldExpiry::drop ? "they are exported without their expiry"
                                                         : "redis-server 7.4 or later is needed");
    return draft.commit(options.path);
}

struct Source {
    ServerAddress address;
    std::string user = {};  // REDISCLI_AUTH has the password
};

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

/// Downloads an RDB file from Torc or Redis with SYNC, as `redis-cli --rdb` does.
/// The callbacks receive the fractions of the file that the server has made and that has arrived.
Result<void> download_rdb(const Source& from, RdbDraft& to, const std::function<void(double)>& preparing,
                          const std::function<void(double)>& loading) {
    auto pipe = connect_as(from.user, from.address);
    if (!pipe) return fail(pipe.error());
    if (auto checked = check_whole_source(*pipe); !checked) return checked;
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

Result<bool> is_torc_cluster(const Source& server) {
    auto node = connect_as(server.user, server.address);
    if (!node) return fail(node.error());
    const auto info = node->ask({"INFO", "cluster", "torc"});
    if (!info) return fail(info.error());
    return is_cluster_info(*info) && info->contains("# Torc");
}

Result<void> fetch_from_server(const ExportOptions& options, RdbDraft& draft) {
    const auto address = options.server.address(options.from);
    if (!address) return fail(address.error());
    const Source server{*address, options.user};
    const auto is_cluster = is_torc_cluster(server);
    if (!is_cluster) return fail(is_cluster.error());
    ProgressBar bar("export");
    if (*is_cluster) {
        RdbWriter out(draft.sink());
        const auto connect = [&server](const std::string& node) -> Result<ServerSocket> {
            auto made = connect_as(server.user, {node, server.address.tls});
            if (!made) return fail(made.error());
            return std::move(made->socket());
        };
        return export_cluster({server.address.host_and_port, connect}, out,
                              [&bar](double part) { bar.show(part); });
    }
    // Making the file takes the server longer than sending it takes.
    return download_rdb(
        server, draft, [&bar](double part) { bar.show(0.8 * part); },
        [&bar](double part) { bar.show(0.8 + 0.2 * part); });
}

Result<void> fetch(const ExportOptions& options, RdbDraft& draft) {
    if (posix_disk().exists(options.from)) {
        if (const auto lock = lock_at_rest(options.from); !lock) return fail(lock.error());
        ProgressBar bar("export");
        RdbWriter out(draft.sink());
        const auto report =
            export_directory(posix_disk(), options.from, out, [&bar](double part) { bar.show(part); });
        return report ? Result<void>() : fail(report.error());
    }
    return fetch_from_server(options, draft);
}

Result<int> export_file(const ExportOptions& options) {
    // The finished file would take the place of a device or a pipe.
    if (std::error_code ignored; std::filesystem::is_other(options.path, ignored))
        return fail(ErrorKind::invalid, fmt::format("{} is not a regular file", options.path));
    RdbDraft draft(posix_disk(), options.path + ".torc-part");
    if (const auto begun = draft.begin(options.path, Readers::owner); !begun) return fail(begun.error());
    if (const auto fetched = fetch(options, draft); !fetched) return fail(fetched.error());
    const auto found = look_at(draft.path(), nullptr, FieldExpiry::keep);
    if (!found) return fail(found.error());
    const auto committed = found->with_field_expiry == 0 ? draft.commit(options.path)
                                                         : convert_field_expiry(options, draft, *found);
    if (!committed) return fail(committed.error());
    fmt::print("{} keys, {} libraries of functions\n", found->keys, found->functions);
    if (found->indexes != 0)
        fmt::print("{} search indexes, which Torc loads from the file and Redis ignores\n", found->indexes);
    if (found->unreadable == 0) return 0;
    fmt::print("Some keys are damaged or in a missing file, and were left out; see `torc check`\n");
    return kExitDamaged;
}

}  // namespace

int run_export(const std::vector<std::string>& arguments) {
    const auto options = parse_export_options(arguments);
    return exit_code_of("export", options ? export_file(*options) : Result<int>(fail(options.error())));
}

}  // namespace torc
