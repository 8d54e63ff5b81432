// Strings as arrays of bits. BITFIELD is in bitfield.cc.
#include <algorithm>
#include <string>
#include <vector>

#include "base/bytes/vector_loops.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/string/bit_arguments.h"
#include "commands/string/bit_string.h"
#include "commands/string/string_parts.h"
#include "commands/string/string_value.h"
#include "types/common/page_stream.h"

namespace torc {
namespace {
namespace bitmap_cc {

/// The byte with the bit; 0 behind the end.
char byte_at(const LargeString& text, uint64_t at) {
    char byte = 0;
    if (at < text.size())
        text.visit(at, at + 1, [&](std::string_view part) {
            byte = part[0];
            return true;
        });
    return byte;
}

/// The same of any string, for bits first .. last inside it: visit(part, its first bit, first and last one in it).
template <class Visit>
void visit_bits(const LargeString& text, uint64_t first, uint64_t last, const Visit& visit) {
    const PageStream stream(text.pages());
    uint64_t begin = first / 8 * 8;
    text.visit(first / 8, last / 8 + 1, [&](std::string_view part) {
        const uint64_t end = begin + part.size() * 8;
        const bool goes_on = visit(part, begin, std::max(first, begin) - begin, std::min(last + 1, end) - 1 - begin);
        begin = end;
        return goes_on;
    });
}

void setbit_in_parts(Call& call, StringInParts& large, uint64_t offset, uint64_t wanted) {
    if (!entry_fits(call, (offset / 8) + 1, large.text.size())) return;
    char byte = byte_at(large.text, offset / 8);
    const uint64_t old = bits::read({&byte, 1}, offset % 8, 1);
    if (old != wanted || offset / 8 >= large.text.size()) {
        bits::write({&byte, 1}, offset % 8, 1, wanted);
        large.text.reserve(call.args[1], offset / 8);
        large.text.write(offset / 8, {&byte, 1});
        store_in_parts(call, call.args[1], large);
    }
    call.reply.integer(static_cast<int64_t>(old));
}

void setbit(Call& call) {
    const std::string_view key = call.args[1];
    const auto offset = bit_offset_argument(call, call.args[2]);
    if (!offset) return;
    const auto bit = parse_integer(call.args[3]);
    if (!bit || (*bit != 0 && *bit != 1))
        return call.reply.error("ERR bit is not an integer or out of range");
    const auto wanted = static_cast<uint64_t>(*bit);
    if (auto large = find_in_parts(call, key, Keyspace::kUsed))
        return setbit_in_parts(call, *large, *offset, wanted);
    const auto value = find_string_to_change(call, key);
    if (!value) return;

    const uint64_t old = bits::read(value->bytes, *offset, 1);
    const size_t needed = *offset / 8 + 1;
    if (!entry_fits(call, needed, value->bytes.size())) return;
    if (old != wanted || needed > value->bytes.size()) {
        char byte = needed > value->bytes.size() ? '\0' : value->bytes[needed - 1];
        bits::write({&byte, 1}, *offset % 8, 1, wanted);
        if (write_in_parts(call, key, value->bytes, value->expire_at_ms, needed - 1, {&byte, 1}))
            return call.reply.integer(static_cast<int64_t>(old));
    }
    if (needed > value->bytes.size()) {
        std::string grown;
        grown.reserve(needed);
        grown.append(value->bytes);
        grown.resize(needed, '\0');
        bits::write(grown, *offset, 1, wanted);
        store_edited(call, key, grown, value->expire_at_ms);
    } else if (old != wanted) {
        bits::write(edit_string(call, key, *value), *offset, 1, wanted);
    } else if (value->bytes.size() <= kMostEmbedded) {
        call.keys.mark_edited(key);
    }
    call.reply.integer(static_cast<int64_t>(old));
}

void getbit(Call& call) {
    const auto offset = bit_offset_argument(call, call.args[2]);
    if (!offset) return;
    if (const auto large = find_in_parts(call, call.args[1], Keyspace::kCounted | Keyspace::kUsed)) {
        const char byte = byte_at(large->text, *offset / 8);
        return call.reply.integer(static_cast<int64_t>(bits::read({&byte, 1}, *offset % 8, 1)));
    }
    const auto value = find_string(call, call.args[1]);
    if (value) call.reply.integer(static_cast<int64_t>(bits::read(value->bytes, *offset, 1)));
}

// Null, with the error replied, when it's neither BYTE nor BIT.
std::optional<bool> counts_bits(Call& call, std::string_view word) {
    if (word_is(word, "bit")) return true;
    if (word_is(word, "byte")) return false;
    return call.refuse(errors::kSyntax);
}

// The bits that a range of bits or bytes means in a string; null when there are none.
struct BitRange {
    uint64_t first, last;
};

std::optional<BitRange> resolve_range(int64_t first, int64_t last, bool in_bits, size_t bytes) {
    const auto size = static_cast<int64_t>(in_bits ? bytes * 8 : bytes);
    const auto from_start = [size](int64_t index) {
        return std::max<int64_t>(index < 0 ? index + size : index, 0);
    };
    const int64_t begin = from_start(first);
    const int64_t end = std::min(from_start(last), size - 1);
    if (begin > end) return std::nullopt;
    const auto b = static_cast<uint64_t>(begin);
    const auto e = static_cast<uint64_t>(end);
    return in_bits ? BitRange{b, e} : BitRange{b * 8, e * 8 + 7};
}

void bitcount(Call& call) {
    const auto large = find_in_parts(call, call.args[1], Keyspace::kCounted | Keyspace::kUsed);
    const auto value = large ? FoundString{true, {}, kNoExpiry} : find_string(call, call.args[1]);
    if (!value) return;
    if (!value->exists) return call.reply.integer(0);
    int64_t first = 0;
    int64_t last = -1;
    bool in_bits = false;
    if (call.args.size() == 4 || call.args.size() == 5) {
        const auto from = integer_argument(call, call.args[2]);
        if (!from) return;
        const auto to = integer_argument(call, call.args[3]);
        if (!to) return;
        if (call.args.size() == 5) {
            // An upside-down range is seen before a wrong unit.
            if (*from < 0 && *to < 0 && *from > *to) return call.reply.integer(0);
            const auto unit = counts_bits(call, call.args[4]);
            if (!unit) return;
            in_bits = *unit;
        }
        first = *from;
        last = *to;
    } else if (call.args.size() != 2) {
        return call.reply.error(errors::kSyntax);
    }
    const bool backwards = first < 0 && last < 0 && first > last;
    const auto range = resolve_range(first, last, in_bits, large ? large->text.size() : value->bytes.size());
    if (!range || backwards) return call.reply.integer(0);
    if (large) {
        uint64_t count = 0;
        visit_bits(large->text, range->first, range->last, [&](std::string_view part, uint64_t, uint64_t from, uint64_t to) {
            count += bits::count(part, from, to);
            return true;
        });
        return call.reply.integer(static_cast<int64_t>(count));
    }
    call.reply.integer(static_cast<int64_t>(bits::count(value->bytes, range->first, range->last)));
}

void bitpos(Call& call) {
    const auto wanted = integer_argument(call, call.args[2]);
    if (!wanted) return;
    if (*wanted != 0 && *wanted != 1) return call.reply.error("ERR The bit argument must be 1 or 0.");
    const auto large = find_in_parts(call, call.args[1], Keyspace::kCounted | Keyspace::kUsed);
    const auto value = large ? FoundString{true, {}, kNoExpiry} : find_string(call, call.args[1]);
    if (!value) return;
    if (!value->exists) return call.reply.integer(*wanted == 0 ? 0 : -1);
    if (call.args.size() > 6) return call.reply.error(errors::kSyntax);
    int64_t first = 0;
    int64_t last = -1;
    bool in_bits = false;
    if (call.args.size() > 3) {
        const auto from = integer_argument(call, call.args[3]);
        if (!from) return;
        first = *from;
    }
    if (call.args.size() == 6) {
        const auto unit = counts_bits(call, call.args[5]);
        if (!unit) return;
        in_bits = *unit;
    }
    const bool end_given = call.args.size() > 4;
    if (end_given) {
        const auto to = integer_argument(call, call.args[4]);
        if (!to) return;
        last = *to;
    }
    const auto range = resolve_range(first, last, in_bits, large ? large->text.size() : value->bytes.size());
    if (!range) return call.reply.integer(-1);
    std::optional<uint64_t> found;
    if (large)
        visit_bits(large->text, range->first, range->last,
                   [&](std::string_view part, uint64_t begin, uint64_t from, uint64_t to) {
                       found = bits::find(part, *wanted == 1, from, to);
                       if (found) *found += begin;
                       return !found;
                   });
    else
        found = bits::find(value->bytes, *wanted == 1, range->first, range->last);
    if (found) return call.reply.integer(static_cast<int64_t>(*found));
    // Without an end the string goes on with zeros for ever.
    const bool endless = *wanted == 0 && !end_given;
    call.reply.integer(endless ? static_cast<int64_t>(range->last + 1) : -1);
}

enum class BitOp : uint8_t { and_, or_, xor_, not_, diff, diff1, andor, one };

std::optional<BitOp> bit_op(std::string_view word) {
    if (word_is(word, "and")) return BitOp::and_;
    if (word_is(word, "or")) return BitOp::or_;
    if (word_is(word, "xor")) return BitOp::xor_;
    if (word_is(word, "not")) return BitOp::not_;
    if (word_is(word, "diff")) return BitOp::diff;
    if (word_is(word, "diff1")) return BitOp::diff1;
    if (word_is(word, "andor")) return BitOp::andor;
    if (word_is(word, "one")) return BitOp::one;
    return std::nullopt;
}

using Sources = std::span<const std::string_view>;

/// A source is all zeros from its end on, up to `size`.
std::string fold(Sources sources, size_t size, BitRule rule) {
    std::string result(sources[0]);
    result.resize(size, '\0');
    for (const std::string_view source : sources.subspan(1)) {
        combine_bits(result, source, rule);
        if (rule == BitRule::both) result.replace(source.size(), size, size - source.size(), '\0');
    }
    return result;
}

/// Of the union of all sources but the first, and the first.
std::string others_with_first(Sources sources, size_t size, BitRule rule) {
    const std::string others = fold(sources.subspan(1), size, BitRule::either);
    const std::string_view both[] = {others, sources[0]};
    return fold(both, size, rule);
}

std::string bits_set_once(Sources sources, size_t size) {
    std::string seen(size, '\0'), seen_again(size, '\0');
    for (const std::string_view source : sources) {
        std::string again = seen.substr(0, source.size());
        combine_bits(again, source, BitRule::both);
        combine_bits(seen_again, again, BitRule::either);
        combine_bits(seen, source, BitRule::either);
    }
    combine_bits(seen, seen_again, BitRule::first_only);
    return seen;
}

std::string outcome_of(BitOp operation, Sources sources, size_t size) {
    switch (operation) {
        case BitOp::and_:
            return fold(sources, size, BitRule::both);
        case BitOp::or_:
            return fold(sources, size, BitRule::either);
        case BitOp::xor_:
            return fold(sources, size, BitRule::exactly_one);
        case BitOp::diff:
            return fold(sources, size, BitRule::first_only);
        case BitOp::diff1:
            return others_with_first(sources, size, BitRule::first_only);
        case BitOp::andor:
            return others_with_first(sources, size, BitRule::both);
        case BitOp::one:
            return bits_set_once(sources, size);
        case BitOp::not_:
            break;
    }
    std::string inverse(size, '\xff');
    combine_bits(inverse, sources[0], BitRule::first_only);
    return inverse;
}

void bitop(Call& call) {
    const auto operation = bit_op(call.args[1]);
    if (!operation) return call.reply.error(errors::kSyntax);
    if (*operation == BitOp::not_ && call.args.size() != 4)
        return call.reply.error("ERR BITOP NOT must be called with a single source key.");
    const bool compares = *operation == BitOp::diff || *operation == BitOp::diff1 || *operation == BitOp::andor;
    if (compares && call.args.size() == 4)
        return call.reply.error("ERR BITOP " + upper_case(call.args[1]) + " must be called with at least two source keys.");
    const std::string_view target = call.args[2];
    std::vector<std::string_view> sources;
    size_t longest = 0;
    for (const std::string_view key : call.args.subspan(3)) {
        const auto value = find_string(call, key);
        if (!value) return;
        sources.push_back(value->bytes);
        longest = std::max(longest, value->bytes.size());
    }
    if (longest == 0) {
        call.keys.erase(target);
        return call.reply.integer(0);
    }
    if (!entry_fits(call, longest)) return;
    store_edited(call, target, outcome_of(*operation, sources, longest), kNoExpiry);
    call.reply.integer(static_cast<int64_t>(longest));
}

constexpr KeySpec kTargetAndSources[] = {
    {.flags = kKeyOW | kKeyUpdate, .begin_index = 2},
    {.flags = kKeyRO | kKeyAccess, .begin_index = 3, .last_key = -1},
};

constexpr uint64_t kReadSlow = kCatRead | kCatBitmap | kCatSlow;
constexpr uint64_t kWriteSlow = kCatWrite | kCatBitmap | kCatSlow;

constexpr CommandSpec kCommands[] = {
    {"bitcount", -2, kReadonly, kReadSlow, kReads, bitcount},
    on_write({"bitop", -4, kWrite | kDenyOom, kWriteSlow, kTargetAndSources, bitop},
             overwriting({'$', "set"}), replicate_values),
    {"bitpos", -3, kReadonly, kReadSlow, kReads, bitpos},
    {"getbit", 3, kReadonly | kFast, kCatRead | kCatBitmap | kCatFast, kReads, getbit},
    on_write({"setbit", 4, kWrite | kDenyOom, kWriteSlow, kReadsAndUpdates, setbit}, {'$', "setbit"},
             replicate_verbatim),
};

}  // namespace bitmap_cc
}  // namespace

std::span<const CommandSpec> bitmap_commands() {
    return bitmap_cc::kCommands;
}

}  // namespace torc
