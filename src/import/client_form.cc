#include "import/client_form.h"

#include <algorithm>
#include <charconv>
#include <ranges>
#include <utility>

#include "base/text/ascii.h"
#include "rdb/json_payload.h"
#include "rdb/value_extent.h"
#include "resp/number.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

using CommandWords = std::vector<std::string_view>;

bool is_stream_flag(std::string_view word) {
    return word_is(word, "nomkstream") || word_is(word, "keepref") || word_is(word, "delref") ||
           word_is(word, "acked");
}

/// The first word from `at` on that is none of XADD's flags and trimming options.
size_t end_of_stream_options(const CommandWords& words, size_t at) {
    while (at + 1 < words.size()) {
        if (is_stream_flag(words[at]))
            at += 1;
        else if (word_is(words[at], "limit"))
            at += 2;
        else if (word_is(words[at], "maxlen") || word_is(words[at], "minid"))
            at += words[at + 1] == "=" || words[at + 1] == "~" ? 3 : 2;
        else
            break;
    }
    return at;
}

/// An approximate trim is logged as the exact trim that it caused, and keeps a LIMIT that no longer applies.
void drop_void_limit(CommandWords& words) {
    std::vector<ptrdiff_t> limits;
    bool is_exact = false;
    for (size_t at = 2; at + 1 < words.size(); ++at) {
        if (word_is(words[at], "limit")) {
            limits.push_back(static_cast<ptrdiff_t>(at++));
        } else if (word_is(words[at], "maxlen") || word_is(words[at], "minid")) {
            is_exact = words[at + 1] == "=";
            at += 2;
        } else if (word_is(words[at], "idmp") || word_is(words[at], "idmpauto")) {
            at += word_is(words[at], "idmp") ? 3 : 2;  // with REPLAYED
        } else if (!is_stream_flag(words[at])) {
            break;
        }
    }
    for (; is_exact && !limits.empty(); limits.pop_back())
        words.erase(words.begin() + limits.back(), words.begin() + limits.back() + 2);
}

/// Redis 8 also takes options behind `FIELDS count field ...` and `IDS count id ...`, and leaves them there.
void put_list_last(CommandWords& words, ptrdiff_t from, std::string_view head, int64_t words_each) {
    const auto list = std::find_if(words.begin() + from, words.end(),
                                   [head](std::string_view word) { return word_is(word, head); });
    const int64_t rest = words.end() - list - 2;
    const int64_t count = rest > 0 ? parse_integer(list[1]).value_or(0) : 0;
    if (count > 0 && count <= rest / words_each)
        std::rotate(list, list + 2 + count * words_each, words.end());
}

/// The source logs an XADD with IDMP or IDMPAUTO with the id that it chose, which Torc takes with REPLAYED.
/// It logs a duplicate too, with `*` for the id. Returns false for such a duplicate.
bool mark_replayed(CommandWords& words) {
    const size_t at = end_of_stream_options(words, 2);
    if (at + 3 >= words.size()) return true;
    const ptrdiff_t length = word_is(words[at], "idmp") ? 3 : word_is(words[at], "idmpauto") ? 2 : 0;
    if (length == 0) return true;
    const auto mark = words.insert(words.begin() + static_cast<ptrdiff_t>(at) + length, "REPLAYED");
    const size_t id = end_of_stream_options(words, static_cast<size_t>(mark - words.begin()) + 1);
    return id >= words.size() || words[id] != "*";
}

/// Valkey lets fields expire later than Redis and Torc do, whose limit is in the year 4199.
void limit_field_expiry(CommandWords& words, size_t at) {
    constexpr std::string_view kLatestMs = "70368744177663";
    if (at < words.size() && parse_integer(words[at]) > parse_integer(kLatestMs)) words[at] = kLatestMs;
}

void restate_hsetex(CommandWords& words) {
    put_list_last(words, 2, "FIELDS", 2);
    for (size_t at = 2; at < words.size() && !word_is(words[at], "fields"); ++at)
        if (word_is(words[at], "pxat")) limit_field_expiry(words, at + 1);
}

/// A rewritten log has an XCLAIM with FORCE for each pending entry, also if the stream no longer has it.
void force_deleted_entries(CommandWords& words) {
    constexpr size_t kFirstOption = 6;
    const auto is_force = [](std::string_view word) { return word_is(word, "force"); };
    if (std::ranges::any_of(words | std::views::drop(kFirstOption), is_force)) words.emplace_back("FORCE");
}

bool is_one_of(std::string_view name, std::initializer_list<std::string_view> names) {
    return std::ranges::any_of(names, [name](std::string_view one) { return word_is(name, one); });
}

/// Arrays, vector sets, path hashes, rate limiters, and the modules that Torc lacks, whose commands have a
/// dot in their names.
bool writes_lacking_type(std::string_view name) {
    const std::string_view prefix = name.substr(0, name.find('.'));
    const auto has_prefix = [prefix](const TypeRow& row) { return word_is(prefix, row.command_prefix); };
    if (prefix != name)
        return !word_is(prefix, "torc") && std::ranges::none_of(module_type_rows(), has_prefix);
    return is_one_of(
        name, {"ardel", "ardelrange", "arinsert", "armset", "arring", "arseek", "arset", "vadd", "vrem",
               "vsetattr", "phset", "phmset", "phdel", "phpathdel", "phdelprefix", "gcra", "gcrasetvalue"});
}

/// Redis logs these for compressed bitmaps, which Torc holds as strings.
void restate_bitmap_command(CommandWords& words) {
    if (word_is(words[0], "bitroarop")) words[0] = "BITOP";
    // All that remains of the conversion is that it creates a missing key.
    if (word_is(words[0], "bitconvert") && words.size() == 2) words = {"APPEND", words[1], ""};
}

/// The search module's commands, without their prefix, and those that Torc runs for them.
constexpr std::pair<std::string_view, std::string_view> kIndexChanges[] = {
    {"create", "FT._CREATEIFNX"},      {"_createifnx", "FT._CREATEIFNX"},
    {"alter", "FT._ALTERIFNX"},        {"_alterifnx", "FT._ALTERIFNX"},
    {"dropindex", "FT._DROPINDEXIFX"}, {"_dropindexifx", "FT._DROPINDEXIFX"},
    {"drop", "FT._DROPINDEXIFX"},      {"_dropifx", "FT._DROPINDEXIFX"},
    {"aliasadd", "FT._ALIASADDIFNX"},  {"_aliasaddifnx", "FT._ALIASADDIFNX"},
    {"aliasdel", "FT._ALIASDELIFX"},   {"_aliasdelifx", "FT._ALIASDELIFX"},
    {"aliasupdate", "FT.ALIASUPDATE"}};

/// Redis 8 logs these with the prefix _FT. Returns false for any other command.
bool restate_index_change(CommandWords& words) {
    std::string_view name = words[0].substr(words[0].starts_with('_') ? 1 : 0);
    if (words.size() < 2 || !word_is(name.substr(0, 3), "ft.")) return false;
    name.remove_prefix(3);
    const auto row =
        std::ranges::find_if(kIndexChanges, [name](const auto& one) { return word_is(name, one.first); });
    if (row == std::end(kIndexChanges)) return false;
    words[0] = row->second;
    // FT.DROP has logged its deletions by themselves, and so has a command with _FORCEKEEPDOCS.
    if (row->first.contains("drop") && !word_is(words.back(), "dd")) words.resize(2);
    return true;
}

}  // namespace

bool changes_index(std::string_view command) {
    return command.starts_with("FT.") && std::ranges::contains(kIndexChanges | std::views::values, command);
}

std::string lacking_type_made_by(const std::vector<std::string_view>& words) {
    if (words.size() < 4) return {};
    if (is_one_of(words[0], {"saddex", "sexpire", "spexpire", "sexpireat", "spexpireat"}))
        return std::string(kExpiringSetName);
    return is_one_of(words[0], {"restore", "restore-asking"}) ? lacking_type_of_payload(words[3]) : "";
}

bool renames_or_copies(const std::vector<std::string_view>& words) {
    if (words.size() < 3 || words.size() > 4 || words[1] == words[2]) return false;
    return word_is(words[0], "rename") || word_is(words[0], "renamenx") || word_is(words[0], "copy");
}

unsigned major_version_of(std::string_view snapshot) {
    constexpr std::string_view kName = "redis-ver";  // the first field; a length byte follows
    const std::string_view head = snapshot.substr(0, kSnapshotHeadBytes);
    const size_t at = head.find(kName);
    unsigned version = 0;
    if (at != std::string_view::npos && at + kName.size() < head.size())
        std::from_chars(head.data() + at + kName.size() + 1, head.data() + head.size(), version);
    return version;
}

LoggedCommand to_client_form(CommandWords& words, unsigned source_version) {
    const std::string_view name = words[0];
    if (restate_index_change(words)) return LoggedCommand::runs;
    if (words.size() > 1 && (writes_lacking_type(name) || word_is(name, "bless")))
        return LoggedCommand::lacking_type;
    if (word_is(name, "pfdebug")) return LoggedCommand::has_no_effect;   // it changes only the encoding
    if (word_is(name, "spersist")) return LoggedCommand::has_no_effect;  // its set was left out
    restate_bitmap_command(words);
    if (words.size() > 1 && word_is(name, "cluster") && word_is(words[1], "syncslots"))
        return LoggedCommand::has_no_effect;  // it records the progress of a slot migration
    // Before Redis 8 an emptied document stayed, and later commands may fill it. If the version is unknown,
    // an empty document too many is better than losing those.
    if (source_version < 8 && words.size() == 3 && is_one_of(name, {"json.del", "json.forget"}))
        words.push_back(kKeepEmptyJsonMark);
    constexpr size_t kMinWords = 6;  // of any of the following
    if (words.size() < kMinWords) return LoggedCommand::runs;
    if (word_is(name, "xadd") && !mark_replayed(words)) return LoggedCommand::has_no_effect;
    if (word_is(name, "xadd") || word_is(name, "xtrim")) drop_void_limit(words);
    if (word_is(name, "hpexpireat")) {
        put_list_last(words, 2, "FIELDS", 1);
        limit_field_expiry(words, 2);
    }
    if (word_is(name, "xclaim")) force_deleted_entries(words);
    if (word_is(name, "hsetex")) restate_hsetex(words);
    if (word_is(name, "xdelex")) put_list_last(words, 2, "IDS", 1);
    if (word_is(name, "xackdel")) put_list_last(words, 3, "IDS", 1);
    return LoggedCommand::runs;
}

}  // namespace torc
