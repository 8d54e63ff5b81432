#include "keyspace/workspace/workspace.h"

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "engine/format/pages.h"
#include "keyspace/key_refused.h"
#include "keyspace/workspace/workspace_database.h"
#include "repl/cell/cell.h"
#include "types/large_string.h"

namespace torc {
namespace {

bool shows_value(const FetchedData::Key& fetched) {
    return fetched.version.actor == 0 && !fetched.cell.empty();
}

void take_value(const CellView& cell, Workspace::Key& key) {
    const bool is_in_parts = is_paged_cell(cell.bytes()) && cell.type() == ValueType::string;
    key.value = Value{is_in_parts ? kLargeString : cell.type(), cell.plain_value().value_or(""),
                      cell.key_expire_at_ms()};
    if (!cell.plain_value()) key.value->bytes = cell.value(key.own_bytes);  // a counter's sum
}

}  // namespace

Workspace::Workspace(FetchedData& fetched, const Terms& terms, KeyNews& news)
    : fetched_(fetched), terms_(terms), news_(news) {}

Workspace::~Workspace() = default;

Keyspace& Workspace::database(unsigned shown_db) {
    std::unique_ptr<WorkspaceDatabase>& face = databases_[shown_db];
    if (face == nullptr) face = std::make_unique<WorkspaceDatabase>(*this, static_cast<DbId>(shown_db));
    return *face;
}

void Workspace::check_level(std::string_view name) {
    const bool is_linearizable = is_linearizable_cell(terms_.ring, name);
    if (terms_.is_linearizable.value_or(is_linearizable) != is_linearizable)
        throw KeyRefused{kKeyOfOtherLevel};
    terms_.is_linearizable = is_linearizable;
}

Workspace::Key& Workspace::key(std::string_view name) {
    auto& of_shard = keys_[shard_of(key_slot(name))];
    if (const auto known = of_shard.find(name); known != of_shard.end()) return known->second;
    check_level(name);
    auto& [own_name, key] = *of_shard.try_emplace(std::string(name)).first;
    load(own_name, key);
    const auto shown = shown_types_.find(own_name);
    if (shown != shown_types_.end() && key.value && key.value->type != shown->second) key.value.reset();
    return key;
}

Workspace::Key& Workspace::key(DbId shown_db, std::string_view client_key) {
    const RingState& ring = terms_.ring.state();
    Key& usual = key(ring.name_of(shown_db, client_key).view());
    const std::optional<SlotId> other_slot = ring.colocation.other_slot_of(client_key);
    if (!other_slot) return usual;
    Key& other = key(CellName(ring.databases.stored(shown_db), client_key, *other_slot).view());
    if (!usual.existed || !other.existed) return other.existed ? other : usual;
    // A leaderless write that was in doubt has come back under the earlier name, after the key has moved.
    (ring.announces_rules() ? usual : other).replace(std::nullopt);
    return ring.announces_rules() ? other : usual;
}

void Workspace::load(const std::string& name, Key& key) {
    // Most undeclared keys are new. A script that keeps missing keys is in a loop over similar ones, and may
    // fail on a nil.
    constexpr unsigned kRunsThatGuessAbsent = 4;
    const bool guesses_values = terms_.earlier_runs >= kRunsThatGuessAbsent;
    key.base = fetched_.find_or_want(name);
    if (key.base == nullptr) {
        const FetchedData::Key* const similar = guesses_values ? last_found_[command_] : nullptr;
        if (similar != nullptr && shows_value(*similar) && !is_paged_cell(similar->cell))
            take_value(CellView::of_valid(similar->cell), key);
        return;
    }
    if (guesses_values) last_found_[command_] = key.base;
    if (!shows_value(*key.base)) return;

    key.existed = true;
    const CellView cell = CellView::of_valid(key.base->cell);
    // The coordinator's clock may be behind, so it must be told to remove a key that has expired here.
    key.is_changed = cell.expire_at_ms() != kNoExpiry && cell.expire_at_ms() <= terms_.now_ms;
    if (key.is_changed) return;
    take_value(cell, key);
    if (const auto owner = page_owner(ValueType::cell, cell.bytes()))
        pages_.try_emplace(owner->collection, fetched_, name, *key.base);
}

void Workspace::erase_listed(std::string_view name) {
    check_level(name);
    const auto [place, is_new] = keys_[shard_of(key_slot(name))].try_emplace(std::string(name));
    Key& key = place->second;
    key.existed |= is_new;
    key.replace(std::nullopt);
}

std::vector<std::string> Workspace::key_names() const {
    std::vector<std::string> names;
    for (const auto& [shard, keys] : keys_)
        for (const auto& [name, key] : keys) names.push_back(name);
    return names;
}

PrivatePages& Workspace::pages(uint64_t collection) {
    // A command may ask before it checks the type, and a string's bytes may look like a reference to pages.
    const auto found = pages_.find(collection);
    if (found == pages_.end()) return new_pages();
    opened_.insert(&found->second);
    return found->second;
}

PrivatePages& Workspace::new_pages(const PrivatePages* original) {
    while (pages_.contains(++last_collection_)) {
    }
    pages_.try_emplace(last_collection_, original != nullptr ? original->copy_as(last_collection_)
                                                             : PrivatePages(last_collection_));
    return pages(last_collection_);
}

void Workspace::end_command(bool was_interrupted) {
    for (PrivatePages* const opened : std::exchange(opened_, {}))
        opened->end_command(was_interrupted, !news_.changes.empty());
    if (!kept_.empty()) kept_.clear();
}

bool Workspace::has_guessed_enough() {
    constexpr unsigned kMaxFruitlessChecks = 64;
    constexpr size_t kLeastGuesses = 64;
    if (is_complete()) return is_too_large();
    const size_t wanted = fetched_.wanted();
    fruitless_checks_ = std::exchange(wanted_before_, wanted) == wanted ? fruitless_checks_ + 1 : 0;
    return fruitless_checks_ > kMaxFruitlessChecks || wanted > kLeastGuesses + 2 * fetched_.keys().size();
}

}  // namespace torc
