#include "commands/effects/key_events.h"

#include <algorithm>

#include "resp/number.h"

namespace torc {

void KeyEvents::add(char kind, const KeyChange& change, std::string_view name) const {
    out_.push_back({kind, change.db, name, change.key});
    if (kind == 'h') out_.back().fields = change.fields;
}

/// Like Redis, this spreads the fields of a large hash over several events.
void KeyEvents::emit_expired_fields(const KeyChange& change) const {
    constexpr size_t kMaxFields = 1000;
    const KeyEvent event{'h', change.db, "hexpired", change.key};
    out_.push_back(event);
    for (const std::string& field : change.fields) {
        if (out_.back().fields.size() == kMaxFields) out_.push_back(event);
        out_.back().fields.push_back(field);
    }
}

bool KeyEvents::emit_common(const KeyChange& change) const {
    using enum KeyChange::What;
    switch (change.what) {
        case missed:
            add('m', change, "keymiss");
            return true;
        case expired:
            add('x', change, "expired");
            return true;
        case last_field_expired:
            emit_expired_fields(change);
            add('g', change, "del");
            return true;
        case evicted:
            add('e', change, "evicted");
            return true;
        case named:
            add(rule_.kind, change, change.event);
            return true;
        case flushed:
            return true;
        case added:
        case changed:
        case removed:
            return false;
    }
    return false;
}

void KeyEvents::emit_overwrite(const KeyChange& change) const {
    if (change.what != KeyChange::What::changed) return;
    add('o', change, "overwritten");
    if (change.changes_type) add('c', change, "type_changed");
}

void KeyEvents::emit_one(const KeyChange& change, std::string_view name) const {
    if (change.what == KeyChange::What::added) add('n', change, "new");
    if (rule_.overwrites) emit_overwrite(change);
    const bool removed = change.what == KeyChange::What::removed;
    if (!name.empty() && (!removed || rule_.on_removal == kThenDel)) add(rule_.kind, change, name);
    if (removed) add('g', change, "del");
}

void KeyEvents::emit_each(std::string_view name) const {
    for (const KeyChange& change : changes_)
        if (!emit_common(change)) emit_one(change, name);
}

void KeyEvents::emit_in_order(std::initializer_list<KeyAndName> keys) const {
    std::vector<const KeyChange*> rest;
    for (const KeyChange& change : changes_)
        if (!emit_common(change)) rest.push_back(&change);
    for (const auto& [key, name] : keys)
        for (const KeyChange* const change : rest)
            if (change->key == key) emit_one(*change, name);
}

void KeyEvents::emit_move(std::string_view from_name, std::string_view to_name) const {
    const KeyChange *from = nullptr, *to = nullptr;
    for (const KeyChange& change : changes_)
        if (!emit_common(change)) (change.what == KeyChange::What::removed ? from : to) = &change;
    if (to != nullptr) add('n', *to, "new");
    if (from != nullptr) add('g', *from, from_name);
    if (to == nullptr) return;
    add('g', *to, to_name);
    emit_overwrite(*to);
}

void KeyEvents::emit_for_last(char kind, std::string_view name) const {
    const KeyChange& last = changes_.back();
    if (last.what == KeyChange::What::added || last.what == KeyChange::What::changed) add(kind, last, name);
}

bool is_expiry_option(std::string_view word) {
    return word_is(word, "ex") || word_is(word, "px") || word_is(word, "exat") || word_is(word, "pxat");
}

void emit_set(const KeyEvents& events, Args options) {
    events.emit_each("set");
    if (std::ranges::any_of(options, is_expiry_option)) events.emit_for_last('g', "expire");
}

bool word_after_keys_is(Args args, size_t numkeys_at, std::string_view word) {
    const size_t at = numkeys_at + 1 + static_cast<size_t>(parse_integer(args[numkeys_at]).value_or(0));
    return at < args.size() && word_is(args[at], word);
}

}  // namespace torc
