// BITFIELD: integers of any width at any bit of a string. All operations are read and checked first; then
// they run in order.
#include <algorithm>
#include <string>
#include <vector>

#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/string/bit_arguments.h"
#include "commands/string/bit_string.h"
#include "commands/string/string_parts.h"
#include "commands/string/string_value.h"

namespace torc {
namespace {
namespace bitfield_cc {

using Wide = __int128;

enum class Overflow : uint8_t { wrap, saturate, fail };

struct FieldType {
    bool is_signed = false;
    unsigned width = 0;

    Wide max() const { return (Wide{1} << (is_signed ? width - 1 : width)) - 1; }
    Wide min() const { return is_signed ? -max() - 1 : 0; }
    /// What the lowest `width` bits mean.
    Wide value_of(uint64_t low_bits) const {
        const Wide value = low_bits & (~uint64_t{0} >> (64 - width));
        return value > max() ? value - (Wide{1} << width) : value;
    }
};

struct Operation {
    enum class Kind : uint8_t { get, set, add } kind = Kind::get;
    FieldType type = {};
    uint64_t offset = 0;
    int64_t operand = 0;
    Overflow overflow = Overflow::wrap;
};

std::optional<FieldType> field_type(std::string_view word) {
    if (word.empty()) return std::nullopt;
    const bool is_signed = word[0] == 'i';
    if (!is_signed && word[0] != 'u') return std::nullopt;
    const auto width = parse_integer(word.substr(1));
    if (!width || *width < 1 || *width > (is_signed ? 64 : 63)) return std::nullopt;
    return FieldType{is_signed, static_cast<unsigned>(*width)};
}

std::optional<Overflow> overflow_type(std::string_view word) {
    if (word_is(word, "wrap")) return Overflow::wrap;
    if (word_is(word, "sat")) return Overflow::saturate;
    if (word_is(word, "fail")) return Overflow::fail;
    return std::nullopt;
}

// Reads operations from call.args[i] on; null, with the error replied, when one is wrong.
std::optional<std::vector<Operation>> parse_operations(Call& call) {
    std::vector<Operation> operations;
    Overflow overflow = Overflow::wrap;
    const Args args = call.args;
    for (size_t i = 2; i < args.size();) {
        const size_t following = args.size() - i - 1;
        Operation operation{.overflow = overflow};
        if (word_is(args[i], "get") && following >= 2) {
            operation.kind = Operation::Kind::get;
        } else if (word_is(args[i], "set") && following >= 3) {
            operation.kind = Operation::Kind::set;
        } else if (word_is(args[i], "incrby") && following >= 3) {
            operation.kind = Operation::Kind::add;
        } else if (word_is(args[i], "overflow") && following >= 1) {
            const auto type = overflow_type(args[i + 1]);
            if (!type) return call.refuse("ERR Invalid OVERFLOW type specified");
            overflow = *type;
            i += 2;
            continue;
        } else {
            return call.refuse(errors::kSyntax);
        }
        const auto type = field_type(args[i + 1]);
        if (!type)
            return call.refuse(
                "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
                "i64 is.");
        operation.type = *type;
        const auto offset = bit_offset_argument(call, args[i + 2], type->width);
        if (!offset) return std::nullopt;
        operation.offset = *offset;
        i += 3;
        if (operation.kind != Operation::Kind::get) {
            const auto operand = integer_argument(call, args[i]);
            if (!operand) return std::nullopt;
            operation.operand = *operand;
            ++i;
        }
        operations.push_back(operation);
    }
    return operations;
}

void reply_value(Call& call, Wide value) {
    call.reply.integer(static_cast<int64_t>(value));
}

void run_get(Call& call, const Operation& operation, std::string_view bytes) {
    reply_value(call, operation.type.value_of(bits::read(bytes, operation.offset, operation.type.width)));
}

/// `to_change` returns the bytes to write to. The result is true if Redis reports the operation as a change:
/// it hasn't failed, and the field has a new value or the command `grows` the string.
template <class ToChange>
bool run_write(Call& call, const Operation& operation, std::string_view bytes, bool grows,
               ToChange&& to_change) {
    const FieldType& type = operation.type;
    const Wide old = type.value_of(bits::read(bytes, operation.offset, type.width));
    // A negative operand of SET on an unsigned field is a huge number, not a negative one.
    const Wide exact = operation.kind == Operation::Kind::add ? old + operation.operand
                       : type.is_signed                       ? Wide{operation.operand}
                                        : Wide{static_cast<uint64_t>(operation.operand)};
    Wide value = exact;
    if (exact < type.min() || exact > type.max()) {
        switch (operation.overflow) {
            case Overflow::fail:
                call.reply.null();
                return false;
            case Overflow::saturate:
                value = exact < type.min() ? type.min() : type.max();
                break;
            case Overflow::wrap:
                value = type.value_of(static_cast<uint64_t>(exact));
                break;
        }
    }
    bits::write(to_change(), operation.offset, type.width, static_cast<uint64_t>(value));
    reply_value(call, operation.kind == Operation::Kind::add ? value : old);
    return grows || value != old;
}

size_t bytes_needed(const Operation& operation) {
    return (operation.offset + operation.type.width - 1) / 8 + 1;
}

/// Each operation runs on a copy of the few bytes that it concerns.
void run_in_parts(Call& call, StringInParts& large, const std::vector<Operation>& operations, bool grows) {
    bool changed = false, has_event = false;
    call.reply.array(operations.size());
    for (Operation operation : operations) {
        const uint64_t first = operation.offset / 8, end = bytes_needed(operation), size = large.text.size();
        std::string bytes = large.text.copy(std::min(first, size), std::min(end, size));
        bytes.resize(end - first, '\0');
        operation.offset %= 8;
        if (operation.kind == Operation::Kind::get) {
            run_get(call, operation, bytes);
            continue;
        }
        bool writes = end > size;  // the string grows even where the operation fails
        has_event |= run_write(call, operation, bytes, grows, [&] {
            writes = true;
            return std::span<char>(bytes);
        });
        if (writes) large.text.write(first, bytes);
        changed |= writes;
    }
    if (changed) store_in_parts(call, call.args[1], large);
    if (has_event) call.keys.add_event(call.args[1], "setbit");
}

void read_fields(Call& call, const std::vector<Operation>& operations) {
    if (auto large = find_in_parts(call, call.args[1], Keyspace::kCounted | Keyspace::kUsed))
        return run_in_parts(call, *large, operations, false);
    const auto value = find_string(call, call.args[1]);
    if (!value) return;
    call.reply.array(operations.size());
    for (const Operation& operation : operations) run_get(call, operation, value->bytes);
}

void change_fields(Call& call, const std::vector<Operation>& operations) {
    const std::string_view key = call.args[1];
    size_t needed = 0;
    for (const Operation& operation : operations)
        if (operation.kind != Operation::Kind::get) needed = std::max(needed, bytes_needed(operation));
    if (auto large = find_in_parts(call, key, Keyspace::kUsed)) {
        if (entry_fits(call, needed, large->text.size()))
            run_in_parts(call, *large, operations, needed > large->text.size());
        return;
    }
    const auto value = find_string_to_change(call, key);
    if (!value || !entry_fits(call, needed, value->bytes.size())) return;

    std::string copy;
    std::span<char> bytes;
    const bool grows = needed > value->bytes.size();
    bool has_event = false;
    if (grows) {
        copy.reserve(needed);
        copy.append(value->bytes);
        copy.resize(needed, '\0');
        bytes = copy;
    }
    const auto to_change = [&] {
        if (bytes.empty() && value->bytes.size() > LargeString::kMaxInRecord) bytes = copy = value->bytes;
        return bytes.empty() ? bytes = edit_string(call, key, *value) : bytes;
    };
    call.reply.array(operations.size());
    for (const Operation& operation : operations) {
        const std::string_view now =
            bytes.empty() ? value->bytes : std::string_view(bytes.data(), bytes.size());
        if (operation.kind == Operation::Kind::get)
            run_get(call, operation, now);
        else
            has_event |= run_write(call, operation, now, grows, to_change);
    }
    if (!copy.empty() && !write_in_parts(call, key, {}, value->expire_at_ms, 0, copy))
        store_edited(call, key, copy, value->expire_at_ms);
    if (has_event) call.keys.add_event(key, "setbit");
}

bool only_reads(const std::vector<Operation>& operations) {
    return std::all_of(operations.begin(), operations.end(),
                       [](const Operation& operation) { return operation.kind == Operation::Kind::get; });
}

void bitfield(Call& call) {
    const auto operations = parse_operations(call);
    if (!operations) return;
    only_reads(*operations) ? read_fields(call, *operations) : change_fields(call, *operations);
}

void bitfield_ro(Call& call) {
    const auto operations = parse_operations(call);
    if (!operations) return;
    if (!only_reads(*operations)) return call.reply.error("ERR BITFIELD_RO only supports the GET subcommand");
    read_fields(call, *operations);
}

// A BITFIELD of nothing but GETs only reads.
int bitfield_keys(Args args, KeyPosition* out, int room) {
    if (args.size() < 2 || room < 1) return -1;
    bool writes = false;
    for (size_t i = 2; i < args.size() && !writes;) {
        const size_t following = args.size() - i - 1;
        if (word_is(args[i], "get") && following >= 2)
            i += 3;
        else if (word_is(args[i], "overflow") && following >= 1)
            i += 2;
        else
            writes = true;
    }
    out[0] = {1, writes ? kKeyRW | kKeyAccess | kKeyUpdate : kKeyRO | kKeyAccess};
    return 1;
}

constexpr KeySpec kMayUpdate[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyUpdate | kKeyVariableFlags,
     .notes = "Reads or writes, depending on its operations"}};

constexpr CommandSpec kCommands[] = {
    on_write({"bitfield",
              -2,
              kWrite | kDenyOom,
              kCatWrite | kCatBitmap | kCatSlow,
              kMayUpdate,
              bitfield,
              {},
              bitfield_keys},
             {'$', kNoEvent}, replicate_verbatim),
    {"bitfield_ro", -2, kReadonly | kFast, kCatRead | kCatBitmap | kCatFast, kReads, bitfield_ro},
};

}  // namespace bitfield_cc
}  // namespace

std::span<const CommandSpec> bitfield_commands() {
    return bitfield_cc::kCommands;
}

}  // namespace torc
