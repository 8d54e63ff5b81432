#include "tools/restore/server_restore.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"
#include "base/io/disk.h"
#include "base/result.h"
#include "engine/format/segment_file.h"
#include "tools/restore/batch_sender.h"
#include "tools/restore/index_restore.h"
#include "tools/restore/scratch_directory.h"

namespace torc {
namespace {

/// From the first line, which is like "#!lua name=mine".
std::string library_name_of(std::string_view source) {
    std::string_view line = source.substr(0, source.find('\n'));
    const size_t at = line.find('=');
    line.remove_prefix(at == std::string_view::npos ? line.size() : at + 1);
    line.remove_prefix(std::min(line.find_first_not_of("\"'"), line.size()));
    return std::string(line.substr(0, line.find_first_of(" \t\r\"'")));
}

/// Sorts names of keys into parts by way of a scratch file, with a small buffer for each part in memory.
///
/// One thread; blocks on the disk.
class NameSpool {
  public:
    NameSpool(std::unique_ptr<File> empty_file, size_t parts) : file_(std::move(empty_file)), parts_(parts) {}

    Result<void> add(size_t part, unsigned db, std::string_view name);
    bool has_names(size_t part) const { return !parts_[part].chunks.empty() || !parts_[part].buffer.empty(); }
    /// Passes on the part's names, some hundred of one database at a time. An error from `visit` ends that.
    using Visit = std::function<Result<void>(unsigned db, const std::vector<std::string_view>& names)>;
    Result<void> read(size_t part, const Visit& visit);

  private:
    struct Chunk {
        uint64_t offset = 0, bytes = 0;
        unsigned db = 0;
    };
    struct Part {
        std::vector<Chunk> chunks;
        std::string buffer;
        unsigned db = 0;  // of the buffer
    };

    Result<void> write_buffer(Part& part);

    std::unique_ptr<File> file_;
    uint64_t file_bytes_ = 0;
    std::vector<Part> parts_;
};

Result<void> NameSpool::add(size_t part, unsigned db, std::string_view name) {
    constexpr size_t kChunkBytes = 16 << 10;
    Part& to = parts_[part];
    if (to.db != db || to.buffer.size() >= kChunkBytes)
        if (auto written = write_buffer(to); !written) return written;
    to.db = db;
    append_text(to.buffer, name);
    return {};
}

Result<void> NameSpool::write_buffer(Part& part) {
    const std::string_view bytes = part.buffer;
    if (bytes.empty()) return {};
    if (auto written = file_->write_at(file_bytes_, {&bytes, 1}); !written) return written;
    part.chunks.push_back({file_bytes_, bytes.size(), part.db});
    file_bytes_ += bytes.size();
    part.buffer.clear();
    return {};
}

Result<void> NameSpool::read(size_t part, const Visit& visit) {
    if (auto written = write_buffer(parts_[part]); !written) return written;
    std::string bytes;
    for (const Chunk& chunk : parts_[part].chunks) {
        bytes.resize(chunk.bytes);
        const auto count = file_->read_at(chunk.offset, bytes);
        if (!count) return fail(count.error());
        std::vector<std::string_view> names;
        ByteReader from(bytes);
        while (from.ok() && !from.at_end()) names.push_back(from.text());
        if (*count != bytes.size() || !from.ok()) return fail(ErrorKind::io, "a scratch file has changed");
        if (auto visited = visit(chunk.db, names); !visited) return visited;
    }
    return {};
}

class TargetRestorer {
  public:
    TargetRestorer(PastKeys& keys, const ServerRestore& restore)
        : keys_(keys), restore_(restore), rules_(restore.rules), link_(restore.target) {}

    Result<RestoreReport> run(const PastKeys::Progress& progress);

  private:
    Result<void> restore_functions();
    Result<void> change_library(const ClusterConnection::Words& words, const std::string& name,
                                NamedCount& done);
    Result<void> restore_keys(const PastKeys::Progress& progress);
    Result<void> delete_others();
    Result<std::set<std::string>> nodes_to_scan();
    Result<void> list_target(const std::string& node, unsigned db, NameSpool& names);
    Result<void> delete_others_among(unsigned db, const std::vector<std::string_view>& names);

    PastKeys& keys_;
    const ServerRestore& restore_;
    const WriteRules& rules_;
    ClusterConnection link_;
    bool is_cluster_ = false;
    RestoreReport report_;
};

Result<void> TargetRestorer::change_library(const ClusterConnection::Words& words, const std::string& name,
                                            NamedCount& done) {
    const auto reply = rules_.is_dry_run ? Result<ReplyTree>() : link_.call(0, words);
    if (!reply && reply.error().kind != ErrorKind::refused) return fail(reply.error());
    if (reply)
        done.add(0, name);
    else
        report_.refused.add(0, name, reply.error().message);
    return {};
}

Result<void> TargetRestorer::restore_functions() {
    if (!restore_.filter.takes_all() || (restore_.functions.empty() && !rules_.deletes_others)) return {};
    const auto listed = link_.call(0, {"FUNCTION", "LIST", "WITHCODE"});
    if (!listed) return fail(listed.error());
    std::map<std::string, std::string> others;
    for (const ReplyTree& library : listed->items)
        others[library["library_name"].text] = library["library_code"].text;
    std::vector<const std::string*> missing;
    for (const std::string& source : restore_.functions) {
        const auto theirs = others.extract(library_name_of(source));
        if (theirs && theirs.mapped() == source) continue;
        if (theirs && !rules_.replaces)
            report_.libraries_kept.add(0, theirs.key());
        else
            missing.push_back(&source);
    }
    // Deletions come first, since another library may have taken the name of one of our functions.
    if (!rules_.deletes_others) others.clear();
    for (const auto& [name, source] : others)
        if (auto done = change_library({"FUNCTION", "DELETE", name}, name, report_.libraries_deleted); !done)
            return done;
    for (const std::string* const source : missing) {
        ClusterConnection::Words words = {"FUNCTION", "LOAD", *source};
        if (rules_.replaces) words.insert(words.begin() + 2, "REPLACE");
        if (auto done = change_library(words, library_name_of(*source), report_.libraries_written); !done)
            return done;
    }
    return {};
}

Result<void> TargetRestorer::restore_keys(const PastKeys::Progress& progress) {
    BatchSender sender(restore_.target, rules_, is_cluster_, restore_.queue_bytes);
    const auto send = [&](unsigned db, std::string_view key, const PastValue& value) {
        return report_.admits(db, key, value) ? sender.add(db, key, value) : Result<void>();
    };
    if (auto walked = keys_.walk(restore_.filter, send, progress); !walked) return walked;
    const auto sent = sender.finish();
    if (!sent) return fail(sent.error());
    report_.add(*sent);
    return {};
}

/// Any node lists all keys, except with cluster-keyspace-scope node. An empty name is the target itself.
Result<std::set<std::string>> TargetRestorer::nodes_to_scan() {
    std::set<std::string> nodes = {""};
    if (!is_cluster_) return nodes;
    const auto scope = link_.call(0, {"CONFIG", "GET", "cluster-keyspace-scope"});
    if (scope && (*scope)["cluster-keyspace-scope"].text != "node") return nodes;
    const auto ranges = link_.call(0, {"CLUSTER", "SLOTS"});
    if (!ranges) return fail(ranges.error());
    nodes.clear();
    for (const ReplyTree& range : ranges->items)
        if (range.items.size() > 2 && range.items[2].items.size() > 1)
            nodes.insert(address_in_slot_map(range.items[2]));
    return nodes;
}

Result<void> TargetRestorer::delete_others_among(unsigned db, const std::vector<std::string_view>& names) {
    std::vector<ClusterConnection::Words> commands;
    for (const std::string_view name : names) {
        const PastValue::State state = keys_.find(db, name).state;
        if (state == PastValue::State::absent || (state == PastValue::State::expired && rules_.replaces))
            commands.push_back({rules_.is_dry_run ? "EXISTS" : "UNLINK", name});
    }
    const auto replies = link_.ask_all(db, commands);
    if (!replies) return fail(replies.error());
    for (size_t i = 0; i < commands.size(); ++i) {
        const std::string& reply = (*replies)[i];
        if (reply.starts_with('-')) report_.refused.add(db, commands[i][1], error_text_of(reply));
        if (reply.starts_with(":1")) report_.deleted.add(db, commands[i][1]);
    }
    return {};
}

Result<void> TargetRestorer::list_target(const std::string& node, unsigned db, NameSpool& names) {
    // An older cluster's SCAN takes a call for each range of slots, even in an empty database.
    if (const auto size = link_.call(db, {"DBSIZE"}, node); size && size->number() == 0) return {};
    const std::vector<std::string>& patterns = restore_.filter.patterns;
    const std::string pattern = patterns.size() == 1 ? patterns.front() : "*";
    std::string cursor = "0";
    do {
        const auto step = link_.call(db, {"SCAN", cursor, "MATCH", pattern, "COUNT", "1000"}, node);
        if (!step) return fail(step.error());
        if (step->items.size() != 2)
            return fail(ErrorKind::refused, "the target's reply to SCAN is malformed");
        for (const ReplyTree& name : step->items[1].items) {
            if (!restore_.filter.takes(db, name.text)) continue;
            if (auto added = names.add(keys_.part_of(name.text), db, name.text); !added) return added;
        }
        cursor = step->items[0].text;
    } while (cursor != "0");
    return {};
}

Result<void> TargetRestorer::delete_others() {
    const auto nodes = nodes_to_scan();
    if (!nodes) return fail(nodes.error());
    const auto databases = link_.databases();
    if (!databases) return fail(databases.error());
    auto file = scratch_disk().create(path_in(restore_.scratch, "names"));
    if (!file) return fail(file.error());
    NameSpool names(std::move(*file), keys_.parts());
    for (unsigned db = 0; db < *databases; ++db) {
        if (restore_.filter.db.value_or(db) != db) continue;
        for (const std::string& node : *nodes)
            if (auto listed = list_target(node, db, names); !listed) return listed;
    }
    for (size_t part = keys_.parts(); part-- > 0;) {  // the walk has left the last part open
        if (!names.has_names(part)) continue;
        if (auto opened = keys_.open_part(part); !opened) return opened;
        if (auto deleted = names.read(part, std::bind_front(&TargetRestorer::delete_others_among, this));
            !deleted)
            return deleted;
    }
    return {};
}

Result<RestoreReport> TargetRestorer::run(const PastKeys::Progress& progress) {
    // HELLO needs no permission, unlike INFO.
    const auto hello = link_.call(0, {"HELLO"});
    const auto info = link_.call(0, {"INFO", "cluster"});
    is_cluster_ = info ? is_cluster_info(info->text) : hello && (*hello)["mode"].text == "cluster";
    SetupRestorer setup(link_, restore_.setup,
                        {restore_.setup_mode, restore_.filter.takes_all(), rules_.is_dry_run, is_cluster_,
                         restore_.target.login().user},
                        report_);
    if (auto done = setup.before_keys(); !done) return fail(done.error());
    if (auto done = restore_functions(); !done) return fail(done.error());
    if (restore_.filter.takes_indexes())
        if (auto done = restore_indexes(link_, restore_.indexes, rules_, report_); !done)
            return fail(done.error());
    if (auto done = restore_keys(progress); !done) return fail(done.error());
    if (rules_.deletes_others && keys_.losses().empty())
        if (auto done = delete_others(); !done) return fail(done.error());
    if (auto done = setup.after_keys(); !done) return fail(done.error());
    return report_;
}

}  // namespace

Result<void> check_target(const ServerAccess& target) {
    const auto replies = ClusterConnection(target).ask_all(0, {{"PING"}});
    if (!replies) return fail(replies.error());
    if (!replies->front().starts_with("-NOAUTH")) return {};
    return fail(ErrorKind::refused, std::string(error_text_of(replies->front())));
}

Result<RestoreReport> restore_into_server(PastKeys& keys, const ServerRestore& restore,
                                          const PastKeys::Progress& progress) {
    return TargetRestorer(keys, restore).run(progress);
}

}  // namespace torc
