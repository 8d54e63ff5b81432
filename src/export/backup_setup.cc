#include "export/backup_setup.h"

#include <fmt/format.h>

#include <utility>

#include "base/config/config.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"
#include "commands/acl/user_table.h"

namespace torc {
namespace {
namespace backup_setup_cc {

/// The notes of earlier releases begin with an opcode or the version of the RDB format, and never with a T.
constexpr std::string_view kNoteMagic = "TORCSTUP";
constexpr std::string_view kDirectives[] = {"key-policy", "read-consistency", "write-consistency",
                                            "sloppy-quorum", "sibling-policy"};

void write_setup(WireWriter& out, const NodeSetup& setup) {
    for (const NodeSetup::Texts* texts : {&setup.users, &setup.settings, &setup.outdated_users}) {
        out.varint(texts->size());
        for (const auto& [name, text] : *texts) {
            out.string(name);
            out.string(text);
        }
    }
}

NodeSetup read_setup(WireReader& in) {
    NodeSetup setup;
    for (NodeSetup::Texts* texts : {&setup.users, &setup.settings, &setup.outdated_users}) {
        for (uint64_t left = in.varint(); left != 0 && in.ok(); --left) {
            std::string name(in.string(in.left()));
            texts->emplace(std::move(name), in.string(in.left()));
        }
    }
    return setup;
}

}  // namespace backup_setup_cc
}  // namespace

bool NodeSetup::supersedes(const std::string& user, const std::string& rules) const {
    const auto outdated = outdated_users.find(user);
    return outdated != outdated_users.end() && outdated->second == rules;
}

/// Some releases of Redis list further flags in between.
bool is_unset_user(std::string_view name, std::string_view rules) {
    return name == kDefaultUser && rules.starts_with("on nopass ") && rules.ends_with(" ~* &* +@all");
}

bool is_unset_setting(std::string_view directive, std::string_view value) {
    static const Config defaults;
    return value == defaults.text(directive);
}

NodeSetup::Texts users_of_setup(const UserTable& users) {
    NodeSetup::Texts texts;
    for (const auto& [name, rules] : users.all())
        if (std::string text = rules->describe(); !is_unset_user(name, text)) texts[name] = std::move(text);
    return texts;
}

NodeSetup::Texts outdated_users_of_setup(const UserTable& users, const Config& config) {
    if (!config.live.cluster_enabled.load()) return {};
    NodeSetup::Texts texts = users.configured().rules;
    std::erase_if(texts, [&users](const auto& configured) {
        const UserTable::Rules present = users.find(configured.first);
        return present == nullptr || present->describe() == configured.second;
    });
    return texts;
}

NodeSetup::Texts settings_of_setup(const Config& config) {
    NodeSetup::Texts texts;
    if (!config.live.cluster_enabled.load()) return texts;
    for (const std::string_view directive : backup_setup_cc::kDirectives)
        if (std::string value = config.text(directive); !is_unset_setting(directive, value))
            texts.emplace(directive, std::move(value));
    return texts;
}

std::string encode_setup_note(const NodeSetup& setup) {
    WireWriter out;
    out.raw(backup_setup_cc::kNoteMagic);
    backup_setup_cc::write_setup(out, setup);
    return out.take();
}

std::optional<NodeSetup> take_setup_note(std::string_view& note) {
    using namespace backup_setup_cc;
    if (!note.starts_with(kNoteMagic)) return std::nullopt;
    WireReader in(note.substr(kNoteMagic.size()));
    NodeSetup setup = read_setup(in);
    if (!in.ok()) return std::nullopt;
    note = in.rest();
    return setup;
}

Result<void> store_setup_file(Disk& disk, const std::string& directory, std::string_view name,
                              const SetupFile& file) {
    WireWriter out;
    backup_setup_cc::write_setup(out, file.setup);
    out.u64(file.node);
    if (file.ring.cluster_id != 0) out.raw(encode_ring(file.ring));
    return store_cluster_file(disk, directory, name, out.bytes(),
                              file.setup.users.empty() ? Readers::all : Readers::owner);
}

Result<SetupFile> load_setup_file(Disk& disk, const std::string& directory, std::string_view name) {
    const auto bytes = load_cluster_file(disk, directory, name);
    if (!bytes && bytes.error().kind != ErrorKind::corrupt) return fail(bytes.error());
    WireReader in(bytes ? std::string_view(*bytes) : std::string_view());
    NodeSetup setup = backup_setup_cc::read_setup(in);
    const NodeId node = in.u64();
    Result<RingState> ring = in.left() == 0 ? RingState() : decode_ring(in.rest());
    if (in.finished() && ring) return SetupFile{std::move(setup), node, std::move(*ring)};
    return fail(
        ErrorKind::corrupt,
        fmt::format("{}/{} is damaged. Copy it from another backup, or remove it to start without the "
                    "backup's ACL users, key policies and linearizable prefixes",
                    directory, name));
}

}  // namespace torc
