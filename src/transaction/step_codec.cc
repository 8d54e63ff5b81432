#include "transaction/step_codec.h"

#include <algorithm>

#include "cluster/wire/wire.h"

namespace torc {
namespace {

template <class Item, class Write>
void write_list(WireWriter& out, const std::vector<Item>& items, const Write& write) {
    out.varint(items.size());
    for (const Item& item : items) write(item);
}

template <class Item, class Read>
void read_list(WireReader& in, std::vector<Item>& items, const Read& read) {
    for (uint64_t left = in.varint(in.left()); left != 0 && in.ok(); --left) read(items.emplace_back());
}

void write_optional(WireWriter& out, const std::optional<std::string>& text) {
    out.u8(text ? 1 : 0);
    if (text) out.string(*text);
}

std::optional<std::string> read_optional(WireReader& in) {
    return in.flag() ? std::optional<std::string>(in.string(in.left())) : std::nullopt;
}

void write_version(WireWriter& out, const KeyVersion& version) {
    out.u64(version.digest);
    out.varint(version.actor);
    out.varint(version.deletions);
}

KeyVersion read_version(WireReader& in) {
    return {in.u64(), in.varint(), in.varint()};
}

ShardId read_shard(WireReader& in) {
    return static_cast<ShardId>(in.varint(kShards - 1));
}

constexpr uint8_t kUnderLocks = 1, kTakesGate = 2, kHasDots = 4;

/// A step without options ends before them, as older nodes expect.
void write_options(WireWriter& out, const ShardStep& step) {
    const auto options =
        static_cast<uint8_t>((step.is_under_locks ? kUnderLocks : 0) | (step.takes_gate ? kTakesGate : 0) |
                             (step.has_dots ? kHasDots : 0));
    if (options != 0) out.u8(options);
    if (!step.is_under_locks) return;
    out.i64(step.age.began_ms);
    out.u64(step.age.tie_breaker);
}

void read_options(WireReader& in, ShardStep& step) {
    const uint64_t options = in.left() != 0 ? in.varint(kUnderLocks | kTakesGate | kHasDots) : 0;
    step.is_under_locks = (options & kUnderLocks) != 0;
    step.takes_gate = (options & kTakesGate) != 0;
    step.has_dots = (options & kHasDots) != 0;
    if (step.is_under_locks) step.age = {in.i64(), in.u64()};
}

}  // namespace

std::string encode_step(const ShardStep& step) {
    WireWriter out;
    out.u8(static_cast<uint8_t>(step.kind));
    out.varint(step.shard);
    out.u8(step.is_linearizable ? 1 : 0);
    out.u64(step.attempt.node);
    out.u64(step.attempt.number);
    out.u8(step.moves_keys ? 1 : 0);
    out.varint(step.ring_epoch);
    if (step.kind == StepKind::lock) {
        out.i64(step.age.began_ms);
        out.u64(step.age.tie_breaker);
        out.varint(step.primary);
        out.u8(step.extends ? 1 : 0);
        out.u8(step.yields_to_waiters ? 1 : 0);
        out.u8(step.is_first_lock ? 1 : 0);
    }
    if (step.kind >= StepKind::read_part) out.varint(step.cursor);
    for (const StepKey& key : step.keys) {
        out.u8(key.wants_cell ? 1 : 0);
        write_list(out, key.pages, [&](uint32_t page) { out.varint(page); });
        out.u8(key.expected ? 1 : 0);
        if (key.expected) write_version(out, *key.expected);
    }
    write_list(out, step.listings, [&](const ListingRequest& request) {
        out.u8(request.db);
        write_optional(out, request.pattern);
    });
    out.string(step.payload);
    write_options(out, step);
    return out.take();
}

std::optional<ShardStep> decode_step(std::string_view bytes, std::span<const std::string_view> names) {
    WireReader in(bytes);
    ShardStep step{
        static_cast<StepKind>(in.varint(kStepKinds - 1)), read_shard(in), in.flag(), {in.u64(), in.u64()}};
    step.moves_keys = in.flag();
    step.ring_epoch = in.varint();
    if (step.kind == StepKind::lock) {
        step.age = {in.i64(), in.u64()};
        step.primary = read_shard(in);
        step.extends = in.flag();
        step.yields_to_waiters = in.flag();
        step.is_first_lock = in.flag();
    }
    if (step.kind >= StepKind::read_part) {
        step.cursor = in.varint();
        if (names.size() != 1) in.fail();
    }
    for (const std::string_view name : names) {
        StepKey& key = step.keys.emplace_back(std::string(name), in.flag());
        read_list(in, key.pages, [&](uint32_t& page) { page = static_cast<uint32_t>(in.varint(INT32_MAX)); });
        if (in.flag()) key.expected = read_version(in);
    }
    read_list(in, step.listings, [&](ListingRequest& request) { request = {in.u8(), read_optional(in)}; });
    step.payload = in.string(in.left());
    read_options(in, step);
    return in.finish(std::move(step));
}

bool may_meet_locks(std::string_view bytes) {
    return static_cast<StepKind>(WireReader(bytes).u8()) <= StepKind::lock;
}

std::string encode_step_reply(const StepReply& reply) {
    WireWriter out;
    out.u8(static_cast<uint8_t>(reply.status));
    out.string(reply.text);
    write_list(out, reply.cells, [&](const FetchedCell& fetched) {
        write_version(out, fetched.version);
        out.string(fetched.cell);
        write_list(out, fetched.pages, [&](const FetchedPage& page) {
            out.varint(page.number);
            write_optional(out, page.bytes);
        });
    });
    write_list(out, reply.listings, [&](const ShardListing& listing) {
        out.varint(listing.count);
        write_list(out, listing.keys, [&](const KeyInListing& listed) {
            out.string(listed.name);
            out.u8(static_cast<uint8_t>(listed.type));
        });
    });
    out.varint(reply.least_sequence);
    out.u8(reply.was_recovered ? 1 : 0);
    if (std::ranges::any_of(reply.cells, [](const FetchedCell& fetched) { return !fetched.dot.empty(); }))
        for (const FetchedCell& fetched : reply.cells) out.string(fetched.dot);
    if (reply.cursor != 0) out.varint(reply.cursor);  // such a reply has no cells
    return out.take();
}

std::optional<StepReply> decode_step_reply(std::string_view bytes) {
    WireReader in(bytes);
    StepReply reply{static_cast<StepStatus>(in.varint(static_cast<uint64_t>(StepStatus::in_doubt))),
                    std::string(in.string(in.left()))};
    read_list(in, reply.cells, [&](FetchedCell& fetched) {
        fetched = {read_version(in), std::string(in.string(in.left()))};
        read_list(in, fetched.pages, [&](FetchedPage& page) {
            page = {static_cast<uint32_t>(in.varint(INT32_MAX)), read_optional(in)};
        });
    });
    read_list(in, reply.listings, [&](ShardListing& listing) {
        listing.count = in.varint();
        read_list(in, listing.keys, [&](KeyInListing& listed) {
            listed = {std::string(in.string(in.left())), static_cast<ValueType>(in.u8())};
        });
    });
    reply.least_sequence = in.varint();
    reply.was_recovered = in.flag();
    if (in.left() != 0)
        for (FetchedCell& fetched : reply.cells) fetched.dot = in.string(in.left());
    if (in.left() != 0) reply.cursor = in.varint();
    return in.finish(std::move(reply));
}

std::string encode_commit_record(const CommitRecord& record) {
    WireWriter out;
    write_list(out, record, [&](const ShardChanges& changes) {
        out.varint(changes.shard);
        write_list(out, changes.keys, [&](const std::string& name) { out.string(name); });
        out.string(changes.payload);
    });
    return out.take();
}

std::optional<CommitRecord> decode_commit_record(std::string_view bytes) {
    WireReader in(bytes);
    CommitRecord record;
    read_list(in, record, [&](ShardChanges& changes) {
        changes.shard = read_shard(in);
        read_list(in, changes.keys, [&](std::string& name) { name = in.string(in.left()); });
        changes.payload = in.string(in.left());
    });
    return in.finish(std::move(record));
}

}  // namespace torc
