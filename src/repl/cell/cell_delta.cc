#include "repl/cell/cell_delta.h"

#include "base/bytes/byte_writer.h"
#include "base/scratch.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

using ChangeKind = ElementChange::Kind;

constexpr size_t kDeltaHead = 1 + kDotSize + 2 * sizeof(uint64_t);
/// A longer text is never a number that can be incremented (decimal.h).
constexpr size_t kLongestNumber = 64;

size_t max_bytes_of(const Element& element) {
    return 3 * kLongestVarint + element.name.size() + element.value.size();
}

void write_contents(ByteWriter& to, const Element& element) {
    to.text(element.value);
    to.fixed(element.number);
}

void read_contents(ByteReader& from, Element& element) {
    element.value = from.text();
    element.number = from.fixed<uint64_t>();
}

}  // namespace

[[gnu::flatten]] std::optional<CellDelta> read_delta(std::string_view bytes) {
    if (!is_delta(bytes) || bytes.size() <= kDeltaHead) return std::nullopt;
    CellDelta delta;
    delta.is_in_split = (bytes.front() & kDeltaInSplit) != 0;
    delta.uses_new_forms = (bytes.front() & kDeltaNewForms) != 0;
    delta.dot = load_dot(bytes.data() + 1);
    ByteReader from(bytes.substr(1 + kDotSize));
    delta.digest_before = from.fixed<uint64_t>();
    delta.digest_after = from.fixed<uint64_t>();
    const uint64_t at = from.varint();
    if (!from.ok() || at > static_cast<uint64_t>(INT64_MAX) || delta.dot.stamp < delta.dot.birth)
        return std::nullopt;
    delta.expire_at_ms = static_cast<int64_t>(at) - 1;
    delta.changes = from.bytes(from.left());
    return delta;
}

void write_delta(std::string& out, const CellDelta& delta) {
    out.clear();
    ByteWriter to(out, kDeltaHead + kLongestVarint + delta.changes.size());
    to.fixed<uint8_t>(kDeltaForm | (delta.is_in_split ? kDeltaInSplit : 0) |
                      (delta.uses_new_forms ? kDeltaNewForms : 0));
    for (const uint64_t number :
         {delta.dot.actor, delta.dot.birth, delta.dot.stamp, delta.digest_before, delta.digest_after})
        to.fixed(number);
    to.varint(static_cast<uint64_t>(delta.expire_at_ms + 1));
    to.bytes(delta.changes);
}

[[gnu::flatten]] bool read_change(ByteReader& from, ElementChange& change) {
    if (from.left() == 0) return false;
    // Member by member: clearing all of it at once costs as much as reading it.
    change.index = change.count = 0;
    change.element = {};
    change.before.reset();
    change.kind = static_cast<ChangeKind>(from.fixed<uint8_t>());
    switch (change.kind) {
        case ChangeKind::put:
        case ChangeKind::increment:
            change.element.name = from.text();
            read_contents(from, change.element);
            if (change.kind == ChangeKind::increment && from.fixed<uint8_t>() != 0)
                read_contents(from, change.before.emplace(change.element));
            return from.ok();
        case ChangeKind::expiry:
            change.element.name = from.text();
            change.count = from.varint();
            change.element.number = from.fixed<uint64_t>();
            return from.ok();
        case ChangeKind::erase:
            change.element.name = from.text();
            return from.ok();
        case ChangeKind::insert:
            change.index = from.varint();
            change.element.name = from.text();
            change.element.value = from.text();
            return from.ok();
        case ChangeKind::erase_run:
            change.index = from.varint();
            change.count = from.varint();
            return from.ok();
        case ChangeKind::groups:
        case ChangeKind::group_edits:
            change.element.name = Elements::kGroups;
            change.count = from.varint();
            change.element.value = from.text();
            return from.ok();
    }
    from.fail();
    return false;
}

Few<std::string_view, 4> read_erased_names(ByteReader& from, std::string_view first) {
    Few<std::string_view, 4> names{first};
    for (ByteReader next = from; next.left() != 0; from = next) {
        if (next.fixed<uint8_t>() != static_cast<uint8_t>(ChangeKind::erase)) break;
        const std::string_view name = next.text();
        if (!next.ok()) break;  // read_change() reports that
        names.push_back(name);
    }
    return names;
}

void DeltaRecorder::put(const Element& element, const std::optional<Element>& before) {
    put_begin_ = changes_.size();
    {
        ByteWriter to(changes_, 1 + max_bytes_of(element));
        to.fixed(static_cast<uint8_t>(ChangeKind::put));
        to.text(element.name);
        write_contents(to, element);
    }
    put_end_ = 0;
    if (before && before->value.size() > kLongestNumber) return;
    put_end_ = changes_.size();
    replaced_.clear();
    ByteWriter to(replaced_, 1 + (before ? max_bytes_of(*before) : 0));
    to.fixed(static_cast<uint8_t>(before.has_value()));
    if (before) write_contents(to, *before);
}

void DeltaRecorder::set_expiry(const Element& field) {
    if (uses_all_kinds) {
        changes_ += static_cast<char>(ChangeKind::expiry);
        append_text(changes_, field.name);
        append_varint(changes_, field.value.size());
        append_le(changes_, field.number);
    } else {
        put(field, std::nullopt);
    }
    put_end_ = 0;  // it is no increment
}

void DeltaRecorder::mark_increment() {
    if (put_end_ == 0) return;
    changes_[put_begin_] = static_cast<char>(ChangeKind::increment);
    changes_.insert(put_end_, replaced_);
    put_end_ = 0;
}

void DeltaRecorder::erase(std::string_view name) {
    changes_ += static_cast<char>(ChangeKind::erase);
    append_text(changes_, name);
}

void DeltaRecorder::insert(size_t index, const Element& element) {
    ByteWriter to(changes_, 1 + max_bytes_of(element));
    to.fixed(static_cast<uint8_t>(ChangeKind::insert));
    to.varint(index);
    to.text(element.name);
    to.text(element.value);
}

void DeltaRecorder::erase_run(size_t index, size_t count) {
    changes_ += static_cast<char>(ChangeKind::erase_run);
    append_varint(changes_, index);
    append_varint(changes_, count);
}

GroupJournal& DeltaRecorder::groups() {
    if (uses_all_kinds) return group_edits_;
    return group_changes_;
}

void DeltaRecorder::compare_streams(const StreamValue& before, const StreamValue& now) {
    if (const std::string counters = counters_of(now); counters != counters_of(before))
        put({Elements::kCounters, counters}, std::nullopt);
    const std::string compared = group_changes_.encode(now.groups());
    const std::string_view of_groups = uses_all_kinds ? group_edits_.bytes() : compared;
    if (of_groups.empty()) return;
    changes_ += static_cast<char>(uses_all_kinds ? ChangeKind::group_edits : ChangeKind::groups);
    append_varint(changes_, now.groups().whole_size());
    append_text(changes_, of_groups);
}

void DeltaRecorder::clear() {
    group_changes_.clear();
    group_edits_.clear();
    changes_.clear();
    release_if_large(changes_);
    put_end_ = 0;
}

}  // namespace torc
