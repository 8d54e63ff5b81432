#include "import/cluster_export.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <unordered_set>
#include <utility>

#include "base/time.h"
#include "client/cluster_connection.h"
#include "cluster/wire/scan_cursor.h"
#include "cluster/wire/slots.h"
#include "resp/reply_tree.h"

namespace torc {
namespace {

constexpr size_t kDumpedAtOnce = 200;

/// Drops the keys that a scan repeats, since Redis refuses a file that has a key twice. A cluster's SCAN
/// repeats keys only while its cursor stays in their slot, so this holds the names of one slot and one page.
class RepeatedKeyFilter {
  public:
    /// `next` is the slot of the cursor that came with the names.
    void filter(std::vector<ReplyTree>& names, SlotId next) {
        std::erase_if(names, [this](const ReplyTree& name) { return !seen_.insert(name.text).second; });
        if (std::exchange(slot_, next) == next) return;
        seen_.clear();
        for (const ReplyTree& name : names) seen_.insert(name.text);
    }

  private:
    SlotId slot_ = 0;
    std::unordered_set<std::string> seen_;
};

class ClusterExport {
  public:
    ClusterExport(const ExportedCluster& cluster, RdbWriter& out, const std::function<void(double)>& progress)
        : cluster_(cluster),
          out_(out),
          progress_(progress),
          nodes_({cluster.first_node, std::bind_front(&ClusterExport::connect, this)}) {}

    Result<void> run();

  private:
    using Listers = std::map<std::string, int64_t>;  // the number of slots that each node lists

    Result<ServerSocket> connect(const std::string& node) const;
    Result<ReplyTree> ask(const std::string& node, const ClusterConnection::Words& words) {
        return nodes_.call(db_, words, node);
    }
    Result<void> add_indexes();
    Result<Listers> find_listers();
    Result<bool> has_database(unsigned db);
    Result<void> check_unchanged(const ReplyTree& info_before);
    Result<void> add_database(const Listers& listers);
    Result<void> add_listed_by(const std::string& node, size_t listers);
    Result<void> add_keys(const std::string& node, std::span<const ReplyTree> names);

    const ExportedCluster& cluster_;
    RdbWriter& out_;
    const std::function<void(double)>& progress_;
    ClusterConnection nodes_;
    unsigned db_ = 0;  // the database that is being exported
    unsigned listers_done_ = 0;
};

Result<ServerSocket> ClusterExport::connect(const std::string& node) const {
    auto socket = cluster_.connect(node);
    if (socket) socket->wait_while([this](ServerSocket::Time) { return cluster_.is_wanted(); });
    return socket;
}

Result<void> ClusterExport::add_keys(const std::string& node, std::span<const ReplyTree> names) {
    std::vector<ClusterConnection::Words> questions;
    for (const ReplyTree& name : names) {
        questions.push_back({"DUMP", name.text});
        questions.push_back({"PEXPIRETIME", name.text});
    }
    const auto replies = nodes_.ask_all(db_, questions, node);
    if (!replies) return fail(replies.error());
    for (size_t i = 0; i < questions.size(); ++i)
        if ((*replies)[i].starts_with('-'))
            return fail(ErrorKind::refused, fmt::format("{} {:?} on {}: {}", questions[i][0], questions[i][1],
                                                        node, error_text_of((*replies)[i])));
    constexpr int64_t kNoKey = -2;
    for (size_t i = 0; i < names.size(); ++i) {
        ReplyTree payload = reply_tree((*replies)[2 * i]);
        const int64_t at_ms = reply_tree((*replies)[2 * i + 1]).number();
        if (payload.is_null || at_ms == kNoKey) continue;
        cluster_.convert(payload.text);
        out_.add_key(db_, names[i].text, payload.text, at_ms < 0 ? kNoExpiry : at_ms);
    }
    return {};
}

/// Any node lists all keys, except with cluster-keyspace-scope node, where each master lists its own slots.
Result<ClusterExport::Listers> ClusterExport::find_listers() {
    const std::string& first = cluster_.first_node;
    if (cluster_.lists_all_keys) return Listers{{first, kSlots}};
    const auto scope = ask(first, {"CONFIG", "GET", "cluster-keyspace-scope"});
    if (!scope) return fail(scope.error());
    if ((*scope)["cluster-keyspace-scope"].text != "node") return Listers{{first, kSlots}};
    const auto ranges = ask(first, {"CLUSTER", "SLOTS"});
    if (!ranges) return fail(ranges.error());
    Listers listers;
    int64_t covered = 0;
    for (const ReplyTree& range : ranges->items) {
        if (range.items.size() < 3 || range.items[2].items.size() < 2) continue;
        const int64_t slots = range.items[1].number() - range.items[0].number() + 1;
        listers[address_in_slot_map(range.items[2])] += slots;
        covered += slots;
    }
    if (covered != kSlots) return fail(ErrorKind::refused, "some slots have no node that is up");
    for (const auto& [node, slots] : listers) {
        const auto its = ask(node, {"CONFIG", "GET", "cluster-keyspace-scope"});
        if (!its) return fail(its.error());
        if ((*its)["cluster-keyspace-scope"].text != "node") return Listers{{node, kSlots}};
    }
    return listers;
}

Result<void> ClusterExport::add_listed_by(const std::string& node, size_t listers) {
    std::string cursor = "0";
    RepeatedKeyFilter repeated;
    do {
        auto step = ask(node, {"SCAN", cursor, "COUNT", "1000"});
        if (!step) return fail(step.error());
        if (step->items.size() != 2)
            return fail(ErrorKind::refused, node + " sent an unexpected reply to SCAN");
        const auto next = static_cast<uint64_t>(step->items[0].number());
        if (next != 0 && next % ScanCursor::kPlaces == 0)  // a further lap would repeat keys
            return fail(ErrorKind::refused, "keys are being co-located: try again when they have moved");
        const SlotId slot = ScanCursor::decode(next).slot;
        std::erase_if(step->items[1].items, [this](const ReplyTree& name) {
            return !cluster_.shards[shard_of(key_slot(name.text))];
        });
        repeated.filter(step->items[1].items, slot);
        const std::span names(step->items[1].items);
        for (size_t at = 0; at < names.size(); at += kDumpedAtOnce)
            if (auto added = add_keys(node, names.subspan(at, std::min(kDumpedAtOnce, names.size() - at)));
                !added)
                return added;
        cursor = step->items[0].text;
        const double done = cursor == "0" ? 1 : static_cast<double>(slot) / kSlots;
        progress_((listers_done_ + done) / static_cast<double>(listers));
        if (!cluster_.is_wanted()) return fail(ErrorKind::refused, "the export was cancelled");
    } while (cursor != "0" && !out_.failed());
    ++listers_done_;
    return {};
}

/// False once SELECT refuses the number. That is an error if the node has keys in this or a later database.
Result<bool> ClusterExport::has_database(unsigned db) {
    const auto chosen = nodes_.pipe(db);
    if (chosen) return true;
    if (chosen.error().kind != ErrorKind::refused) return fail(chosen.error());
    const auto info = ask(cluster_.first_node, {"INFO", "keyspace"});
    if (!info) return fail(info.error());
    const size_t last = info->text.rfind("\ndb");
    if (last != std::string::npos && std::stoul(info->text.substr(last + 3)) >= db)
        return fail(chosen.error());
    return false;
}

/// Fails if keys have got other names since that reply to INFO cluster.
Result<void> ClusterExport::check_unchanged(const ReplyTree& info_before) {
    const auto info = ask(cluster_.first_node, {"INFO", "cluster"});
    if (!info) return fail(info.error());
    const auto line_of = [](std::string_view text, std::string_view field) {
        text.remove_prefix(std::min(text.find(field), text.size()));
        return text.substr(0, text.find('\r'));
    };
    for (const auto& [field, event] : {std::pair{"last_swapdb_epoch:", "SWAPDB ran"},
                                       std::pair{"colocation_generation:", "keys were co-located"}})
        if (line_of(info->text, field) != line_of(info_before.text, field))
            return fail(ErrorKind::refused, fmt::format("{} during the export: try again", event));
    return {};
}

Result<void> ClusterExport::add_database(const Listers& listers) {
    listers_done_ = 0;
    for (const auto& [node, slots] : listers) {
        if (db_ != 0) {
            const auto size = ask(node, {"DBSIZE"});
            if (!size) return fail(size.error());
            if (size->number() == 0) continue;
        }
        if (auto added = add_listed_by(node, listers.size()); !added) return added;
    }
    return {};
}

/// An earlier release lacks the command, and a user who may not run it sees no index.
Result<void> ClusterExport::add_indexes() {
    const auto listed = ask(cluster_.first_node, {"FT._DEFINITIONS"});
    if (listed) out_.add_indexes(saved_indexes_in(*listed));
    if (listed || listed.error().message.contains("ERR ") || listed.error().message.contains("NOPERM "))
        return {};
    return fail(listed.error());
}

Result<void> ClusterExport::run() {
    const auto reply = nodes_.ask(db_, {"TIME"});
    if (!reply) return fail(reply.error());
    const ReplyTree time = reply_tree(*reply);  // an error if the user may not run TIME
    out_.begin(time.items.empty() ? system_clock().wall_ms() : time.items[0].number() * 1000,
               cluster_.for_7_4);
    const auto libraries = ask(cluster_.first_node, {"FUNCTION", "LIST", "WITHCODE"});
    if (!libraries) return fail(libraries.error());
    for (const ReplyTree& library : libraries->items) out_.add_function(library["library_code"].text);
    if (auto added = add_indexes(); !added) return added;
    const auto before = find_listers();
    if (!before) return fail(before.error());
    const auto info = ask(cluster_.first_node, {"INFO", "cluster"});
    if (!info) return fail(info.error());
    for (;; ++db_) {
        if (auto added = add_database(*before); !added) return added;
        const auto more = has_database(db_ + 1);
        if (!more) return fail(more.error());
        if (!*more) break;
    }
    const auto after = find_listers();
    if (!after) return fail(after.error());
    if (*after != *before) return fail(ErrorKind::refused, "slots moved during the export: try again");
    if (auto same = check_unchanged(*info); !same) return same;
    return out_.end();
}

}  // namespace

Result<void> export_cluster(const ExportedCluster& cluster, RdbWriter& out,
                            const std::function<void(double)>& progress) {
    return ClusterExport(cluster, out, progress).run();
}

}  // namespace torc
