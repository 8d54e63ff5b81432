#include "repl/cell/group_edits.h"

#include "base/scratch.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {
namespace group_edits_cc {

using Tag = GroupEdits::Tag;

void append_id(std::string& to, StreamId id) {
    append_varint(to, id.ms);
    append_varint(to, id.sequence);
}

StreamId read_id(ByteReader& from) {
    const uint64_t ms = from.varint();
    return {ms, from.varint()};
}

uint32_t read_number(ByteReader& from) {
    return static_cast<uint32_t>(from.varint());
}

bool add_consumer(StreamGroup& group, ByteReader& from) {
    const std::string_view name = from.text();
    const uint32_t number = read_number(from);
    if (group.find_consumer(name) || group.find_consumer(number)) return false;
    group.add_consumer(name, number);
    return true;
}

bool erase_consumer(StreamGroup& group, ByteReader& from) {
    const auto consumer = group.find_consumer(read_number(from));
    return consumer && group.remove_consumer(std::string(consumer->name)) == size_t{0};
}

void read_times(ByteReader& from, StreamConsumer& consumer) {
    consumer.seen_ms = static_cast<int64_t>(from.varint());
    consumer.active_ms = static_cast<int64_t>(from.varint() - 1);
}

bool set_times(StreamGroup& group, ByteReader& from) {
    auto consumer = group.find_consumer(read_number(from));
    if (!consumer) return false;
    read_times(from, *consumer);
    group.set_times(*consumer);
    return true;
}

PendingEntry read_pending(ByteReader& from) {
    PendingEntry entry{.id = read_id(from)};
    entry.delivered_ms = static_cast<int64_t>(from.varint());
    entry.deliveries = from.varint();
    entry.consumer = read_number(from);
    return entry;
}

bool give(StreamGroup& group, ByteReader& from) {
    const PendingEntry entry = read_pending(from);
    if (!group.find_consumer(entry.consumer)) return false;
    group.give(entry);
    return true;
}

bool replay_edit(StreamGroup& group, Tag tag, ByteReader& from) {
    switch (tag) {
        case Tag::position:
            group.last_id = read_id(from);
            group.entries_read = from.fixed<int64_t>();
            return true;
        case Tag::add_consumer:
            return add_consumer(group, from);
        case Tag::erase_consumer:
            return erase_consumer(group, from);
        case Tag::times:
            return set_times(group, from);
        case Tag::give:
            return give(group, from);
        case Tag::acknowledge:
            return group.acknowledge(read_id(from));
        default:
            return false;
    }
}

void tell_edit(GroupJournal& journal, std::string_view group, Tag tag, ByteReader& from) {
    switch (tag) {
        case Tag::position: {
            const StreamId last_id = read_id(from);
            return journal.put_group(group, last_id, from.fixed<int64_t>());
        }
        case Tag::erase_group:
            return journal.erase_group(group);
        case Tag::add_consumer: {
            const std::string_view name = from.text();
            return journal.add_consumer(group, name, read_number(from));
        }
        case Tag::erase_consumer:
            return journal.erase_consumer(group, read_number(from));
        case Tag::times: {
            StreamConsumer consumer;
            consumer.number = read_number(from);
            read_times(from, consumer);
            return journal.set_times(group, consumer);
        }
        case Tag::give:
            return journal.give(group, read_pending(from));
        case Tag::acknowledge:
            return journal.acknowledge(group, read_id(from));
        default:
            return from.fail();
    }
}

}  // namespace group_edits_cc
}  // namespace

void GroupEdits::begin(std::string_view group, Tag tag) {
    if (last_group_ != group) {
        last_group_ = group;
        edits_ += static_cast<char>(Tag::group);
        append_text(edits_, group);
    }
    edits_ += static_cast<char>(tag);
}

void GroupEdits::put_group(std::string_view group, StreamId last_id, int64_t entries_read) {
    begin(group, Tag::position);
    group_edits_cc::append_id(edits_, last_id);
    append_le(edits_, entries_read);
}

void GroupEdits::erase_group(std::string_view group) {
    begin(group, Tag::erase_group);
    last_group_.reset();
}

void GroupEdits::add_consumer(std::string_view group, std::string_view name, uint32_t number) {
    begin(group, Tag::add_consumer);
    append_text(edits_, name);
    append_varint(edits_, number);
}

void GroupEdits::erase_consumer(std::string_view group, uint32_t number) {
    begin(group, Tag::erase_consumer);
    append_varint(edits_, number);
}

void GroupEdits::set_times(std::string_view group, const StreamConsumer& consumer) {
    begin(group, Tag::times);
    append_varint(edits_, consumer.number);
    append_varint(edits_, static_cast<uint64_t>(consumer.seen_ms));
    append_varint(edits_, static_cast<uint64_t>(consumer.active_ms) + 1);
}

void GroupEdits::give(std::string_view group, const PendingEntry& entry) {
    begin(group, Tag::give);
    group_edits_cc::append_id(edits_, entry.id);
    append_varint(edits_, static_cast<uint64_t>(entry.delivered_ms));
    append_varint(edits_, entry.deliveries);
    append_varint(edits_, entry.consumer);
}

void GroupEdits::acknowledge(std::string_view group, StreamId id) {
    begin(group, Tag::acknowledge);
    group_edits_cc::append_id(edits_, id);
}

void GroupEdits::clear() {
    edits_.clear();
    release_if_large(edits_);
    last_group_.reset();
}

bool replay_group_edits(StreamGroups& groups, std::string_view edits) {
    using Tag = GroupEdits::Tag;
    std::optional<StreamGroup> group;
    ByteReader from(edits);
    while (!from.at_end()) {
        const auto tag = static_cast<Tag>(from.fixed<uint8_t>());
        if (tag == Tag::group) {
            if (group) groups.put(*group);
            const std::string_view name = from.text();
            group = groups.find(name);
            if (!group) group.emplace(name);
        } else if (group && tag == Tag::erase_group) {
            groups.put(*group);  // erase() frees the pages that the stored group names
            groups.erase(group->name());
            group.reset();
        } else if (!group || !group_edits_cc::replay_edit(*group, tag, from)) {
            return false;
        }
    }
    if (group) groups.put(*group);
    return from.ok();
}

bool read_group_edits(std::string_view edits, GroupJournal& journal) {
    std::string_view group;
    ByteReader from(edits);
    while (!from.at_end()) {
        const auto tag = static_cast<GroupEdits::Tag>(from.fixed<uint8_t>());
        if (tag == GroupEdits::Tag::group)
            group = from.text();
        else
            group_edits_cc::tell_edit(journal, group, tag, from);
    }
    return from.ok();
}

}  // namespace torc
