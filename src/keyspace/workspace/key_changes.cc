#include "keyspace/workspace/key_changes.h"

#include "base/check.h"
#include "cluster/wire/wire.h"
#include "commands/acl/access_rules.h"
#include "commands/command_table.h"
#include "commands/keys/collection_payload.h"
#include "engine/format/pages.h"
#include "keyspace/key_refused.h"
#include "keyspace/page_overlay.h"
#include "repl/cell/cell.h"
#include "types/large_string.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

void append_key_command(Workspace& workspace, Workspace::Key& key, Args words) {
    const size_t before = key.commands.size();
    append_change_command(key.commands, words);
    workspace.add_changed_bytes(key.commands.size() - before);
}

std::optional<std::string_view> only_key_of(const CommandSpec& spec, Args words) {
    std::vector<KeyPosition> positions;
    if (!find_keys(spec, words, positions) || positions.size() != 1) return std::nullopt;
    return words[static_cast<size_t>(positions.front().index)];
}

class RestatingFeed final : public ReplicaFeed {
  public:
    RestatingFeed(Workspace& workspace, const CommandThatRan& ran) : ReplicaFeed(ran), workspace_(workspace) {
        using enum KeyChange::What;
        for (const KeyChange& change : std::span(workspace.news().changes).subspan(workspace.news().settled))
            if (change.what == added || change.what == changed || change.what == removed)
                changes_.push_back(&change);
    }

    std::span<const KeyChange* const> changes() const override { return changes_; }
    std::span<const std::string> dropped_fields() const override { return {}; }
    std::span<const std::vector<std::string>> notes() const override {
        return workspace_.news().for_replicas;
    }

    void send_words(Args words) override {
        const CommandSpec* const spec = row_of_change(words);
        const auto key = spec != nullptr ? only_key_of(*spec, words) : std::nullopt;
        if (!key) return send_values();
        Workspace::Key& entry = workspace_.key(static_cast<DbId>(ran().keys.db()), *key);
        if (!entry.is_replaced) append_key_command(workspace_, entry, words);
    }
    void send_to_torc(Args words) override { send_words(words); }
    void send_field_expiry(std::initializer_list<std::string_view> words) override { send(words); }
    void send_values() override {
        for (const KeyChange* const change : changes_)
            workspace_.key(change->db, change->key).is_replaced = true;
    }

  private:
    Workspace& workspace_;
    std::vector<const KeyChange*> changes_;
};

PrivatePages* pages_of(Workspace& workspace, const Value& value) {
    const auto owner = page_owner(value.type, value.bytes);
    return owner ? &workspace.pages(owner->collection) : nullptr;
}

/// Nothing if the key's new value is small.
std::optional<LargeChange> large_change_of(Workspace& workspace, const std::string& name,
                                           const Workspace::Key& key) {
    PrivatePages* const pages = pages_of(workspace, *key.value);
    const uint64_t bytes = pages != nullptr ? pages->weight() : key.value->bytes.size();
    if (bytes < LargeChange::kMinBytes) return std::nullopt;
    LargeChange change{{name}, std::nullopt, *key.value, pages, workspace.terms().now_ms};
    if (key.base != nullptr) change.target.expected = key.base->version;
    // Only these have cursors.
    if (pages != nullptr && !is_module_type(key.value->type))
        change.source = pages->unchanged_source(key.value->bytes);
    return change;
}

void restate_as_value(Workspace& workspace, const std::string& name, Workspace::Key& entry,
                      const LargeChangeSink& take_large) try {
    entry.commands.clear();
    const auto send = [&](std::initializer_list<std::string_view> words) {
        append_key_command(workspace, entry, {words.begin(), words.size()});
    };
    const std::string_view key = split_cell_name(name).key;
    std::optional<Value> value = entry.value;
    const bool expires = value && value->expire_at_ms != kNoExpiry;
    if (!value || (expires && value->expire_at_ms <= workspace.terms().now_ms)) return send({"del", key});
    const std::string at_ms = expires ? std::to_string(value->expire_at_ms) : "0";
    if (const auto large = take_large ? large_change_of(workspace, name, entry) : std::nullopt) {
        if (!take_large(*large)) workspace.refusal = kUnreadableKey;
        return expires ? send({"pexpireat", key, at_ms}) : void();
    }
    PageSet* const pages = pages_of(workspace, *value);
    std::string whole;
    if (pages != nullptr && value->type == kLargeString) {
        const LargeString text(*pages, value->bytes);
        whole = text.copy(0, text.size());
        value = Value{ValueType::string, whole, value->expire_at_ms};
    }
    if (value->type == ValueType::string)
        return expires ? send({"set", key, value->bytes, "pxat", at_ms}) : send({"set", key, value->bytes});
    send({"del", key});  // RESTORE would refuse to replace a key that MIGRATE is moving
    send({"restore", key, at_ms, dump_value(*value, pages, workspace.terms().now_ms, false), "absttl"});
} catch (const PageIsDamaged&) {
    workspace.refusal = kUnreadableKey;
}

/// Each sibling is written without having seen the others, and the winner last.
void restate_siblings(Workspace& workspace, std::string_view key, const CellView& cell,
                      Workspace::Key& entry) {
    const auto send = [&](std::initializer_list<std::string_view> words) {
        append_key_command(workspace, entry, {words.begin(), words.size()});
    };
    const std::vector<std::string> values = cell.values();
    const std::vector<ValueType> types = cell.value_types();
    const TextForm* const form = type_row(cell.type()).text;
    for (size_t i = values.size(); i-- > 0;) {
        if (types[i] != cell.type()) continue;
        const auto text = form != nullptr ? form->to_text(values[i]) : Result<std::string>(values[i]);
        if (!text)
            workspace.refusal = kUnreadableKey;
        else if (form != nullptr && entry.commands.empty())
            send({form->set_command, key, form->set_path, *text});
        else
            send({"torc.set", key, *text, "context", kEmptyContext});
    }
    if (cell.key_expire_at_ms() != kNoExpiry)
        send({"pexpireat", key, std::to_string(cell.key_expire_at_ms())});
    entry.is_changed = true;
}

/// The end of a payload, which is empty for the attempts that older nodes take part in.
void write_dots_and_shipping(WireWriter& out, Workspace& workspace, const std::vector<std::string>& names) {
    const auto dot_of = [&](const std::string& name) { return workspace.fetched().dot_of(name); };
    const auto is_shipped = [&](const std::string& name) { return workspace.key(name).is_shipped; };
    const bool ships = workspace.terms().shipped != nullptr && std::ranges::any_of(names, is_shipped);
    if (!ships && std::ranges::all_of(names, &std::string_view::empty, dot_of)) return;
    for (const std::string& name : names) out.string(dot_of(name));
    if (!ships) return;
    out.u8(workspace.terms().protocol);
    for (const std::string& name : names) out.u8(is_shipped(name) ? 1 : 0);
}

/// The command's name in the table, which the client may know by another.
std::string standard_name(const CommandSpec& spec) {
    const std::string name = full_command_name(spec);
    return name.substr(0, name.find('|'));
}

}  // namespace

const CommandSpec* row_of_change(Args words) {
    const CommandSpec* spec = words.size() < 2 ? nullptr : CommandTable::instance().find(words[0]);
    if (spec != nullptr && !spec->subcommands.empty()) spec = CommandTable::find_subcommand(*spec, words[1]);
    return spec != nullptr && arity_fits(*spec, words.size()) ? spec : nullptr;
}

void restate_command(Workspace& workspace, const CommandThatRan& ran) {
    RestatingFeed feed(workspace, ran);
    if (feed.changes().empty()) return;
    if (ran.spec.restate != nullptr) return ran.spec.restate(feed);
    if ((ran.spec.flags & (kOtherDb | kTakesPayload)) != 0) return feed.send_values();
    feed.send_with_rest({standard_name(ran.spec)}, 1);
}

std::optional<std::string_view> ship_command(Workspace& workspace, DbId db, const CommandSpec& spec,
                                             Args args) {
    const auto* const shipped = workspace.terms().shipped;
    const auto key = shipped != nullptr ? only_key_of(spec, args) : std::nullopt;
    if (!key) return std::nullopt;
    const auto name = shipped->find(workspace.terms().ring.state().name_of(db, *key).view());
    if (name == shipped->end()) return std::nullopt;
    Workspace::Key& entry = workspace.key(*name);
    entry.is_changed = entry.is_shipped = true;
    const std::string command = standard_name(spec);
    std::vector<std::string_view> words(args.begin(), args.end());
    words.front() = command;
    append_key_command(workspace, entry, words);
    return *name;
}

bool restate_move(Workspace& workspace, std::string_view from, std::string_view to) {
    Workspace::Key& source = workspace.key(from);
    Workspace::Key& target = workspace.key(to);
    if (!source.existed) return false;
    if (source.value && !target.existed) {
        const CellView cell = CellView::of_valid(source.base->cell);
        if (cell.siblings() > 1 && type_row(cell.type()).shows_siblings())
            restate_siblings(workspace, split_cell_name(to).key, cell, target);
        else
            target.replace(source.value);
    }
    source.replace(std::nullopt);
    return true;
}

void want_replaced_values(Workspace& workspace, bool has_parts) {
    for (const auto& [shard, keys] : workspace.keys()) {
        for (const auto& [name, key] : keys) {
            PrivatePages* const pages =
                key.is_replaced && key.value ? pages_of(workspace, *key.value) : nullptr;
            if (pages == nullptr) continue;
            const auto large = has_parts ? large_change_of(workspace, name, key) : std::nullopt;
            if (!large || !large->source) pages->fetch_all();
        }
    }
}

CommitRecord changes_of(Workspace& workspace, bool wakes, const LargeChangeSink& take_large) {
    want_replaced_values(workspace, take_large != nullptr);
    CommitRecord record;
    if (!workspace.is_complete() || !workspace.refusal.empty()) return record;
    for (auto& [shard, keys] : workspace.keys()) {
        std::vector<std::string> names;
        WireWriter out;
        out.i64(workspace.terms().now_ms);
        out.u8(wakes ? 1 : 0);
        for (auto& [name, key] : keys) {
            if (!key.is_changed || workspace.is_too_large()) continue;
            if (key.is_replaced) restate_as_value(workspace, name, key, take_large);
            names.push_back(name);
            out.u64(workspace.fetched().digest_of(name));
            out.string(std::exchange(key.commands, {}));
        }
        write_dots_and_shipping(out, workspace, names);
        if (!names.empty()) record.push_back({shard, std::move(names), out.take()});
    }
    return record;
}

void append_change_command(std::string& commands, Args words) {
    WireWriter out;
    out.varint(words.size());
    for (const std::string_view word : words) out.string(word);
    commands += out.bytes();
}

bool decode_change_commands(std::string_view bytes, ChangeCommands& commands) {
    WireReader in(bytes);
    while (in.ok() && in.left() != 0)
        for (std::string_view& word : commands.emplace_back(in.varint(in.left())))
            word = in.string(in.left());
    return in.ok();
}

std::optional<DecodedChanges> decode_changes(std::string_view payload, size_t keys) {
    WireReader in(payload);
    DecodedChanges changes{in.i64(), in.flag()};
    while (changes.keys.size() < keys && in.ok()) {
        DecodedChanges::OfKey& key = changes.keys.emplace_back(in.u64());
        if (!decode_change_commands(in.string(in.left()), key.commands)) in.fail();
    }
    if (in.left() != 0)
        for (DecodedChanges::OfKey& key : changes.keys) key.dot = in.string(in.left());
    if (in.left() != 0) {
        changes.protocol = in.u8();
        for (DecodedChanges::OfKey& key : changes.keys) key.is_shipped = in.flag();
    }
    return in.finish(std::move(changes));
}

}  // namespace torc
