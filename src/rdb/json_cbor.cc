#include "rdb/json_cbor.h"

#include <bit>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <utility>

#include "rdb/payload_codec.h"
#include "types/json/json_number.h"
#include "types/json/json_text.h"

namespace torc {
namespace {
namespace json_cbor_cc {

enum class Major : uint8_t { positive, negative, bytes, text, array, map, tag, simple };

/// The low five bits of an item's first byte.
constexpr unsigned kFalse = 20, kTrue = 21, kNull = 22, kOneByte = 24, kHalf = 25, kSingle = 26, kDouble = 27;

struct Head {
    Major major;
    unsigned detail;
    uint64_t argument;
};

struct TypedArray {
    uint64_t tag;
    size_t bytes;
    bool is_signed;
    const JsonFloatFormat* floats;  // null for integers
};
constexpr TypedArray kTypedArrays[] = {
    {64, 1, false, nullptr},      {69, 2, false, nullptr},      {70, 4, false, nullptr},
    {71, 8, false, nullptr},      {72, 1, true, nullptr},       {77, 2, true, nullptr},
    {78, 4, true, nullptr},       {79, 8, true, nullptr},       {84, 2, true, &kJsonFloat16},
    {85, 4, true, &kJsonFloat32}, {86, 8, true, &kJsonFloat64}, {65536, 2, true, &kJsonBrainFloat16},
};

double half_value(uint64_t bits) {
    const auto exponent = static_cast<int>(bits >> 10 & 31);
    const auto fraction = static_cast<double>(bits & 1023);
    const double magnitude = exponent == 31  ? HUGE_VAL
                             : exponent == 0 ? std::ldexp(fraction, -24)
                                             : std::ldexp(fraction + 1024, exponent - 25);
    return (bits & 0x8000) != 0 ? -magnitude : magnitude;
}

double float_value(uint64_t bits, const JsonFloatFormat& format) {
    if (&format == &kJsonFloat64) return std::bit_cast<double>(bits);
    if (&format == &kJsonFloat16) return half_value(bits);
    return std::bit_cast<float>(static_cast<uint32_t>(&format == &kJsonFloat32 ? bits : bits << 16));
}

class CborReader {
  public:
    explicit CborReader(std::string_view bytes) : in_(bytes) {}

    std::optional<std::string> whole() && {
        if (!value(0) || in_.failed() || !in_.at_end()) return std::nullopt;
        return std::move(out_);
    }

  private:
    /// Redis writes no indefinite lengths.
    std::optional<Head> head() {
        const unsigned first = in_.byte(), detail = first & 31;
        if (detail > kDouble) return std::nullopt;
        const uint64_t argument = detail < kOneByte ? detail : in_.big(size_t{1} << (detail - kOneByte));
        if (in_.failed()) return std::nullopt;
        return Head{static_cast<Major>(first >> 5), detail, argument};
    }

    bool value(size_t depth) {
        const auto item = head();
        if (!item || depth > kMaxStoredJsonDepth) return false;
        switch (item->major) {
            case Major::positive:
                out_ += std::to_string(item->argument);
                return true;
            case Major::negative:
                out_ += std::to_string(static_cast<int64_t>(~item->argument));
                return item->argument <= INT64_MAX;
            case Major::text:
                out_ += json_quoted(in_.take(item->argument));
                return true;
            case Major::array:
            case Major::map:
                return container(*item, depth);
            case Major::tag:
                return typed_array(item->argument);
            case Major::simple:
                return simple(*item);
            case Major::bytes:
                break;
        }
        return false;
    }

    bool container(const Head& item, size_t depth) {
        const bool is_map = item.major == Major::map;
        out_ += is_map ? '{' : '[';
        for (uint64_t i = 0; i < item.argument; ++i) {
            if (i != 0) out_ += ',';
            if (is_map && !value(depth + 1)) return false;
            if (is_map) out_ += ':';
            if (!value(depth + 1)) return false;
        }
        out_ += is_map ? '}' : ']';
        return true;
    }

    bool simple(const Head& item) {
        if (item.detail >= kHalf) {
            const JsonFloatFormat& format = item.detail == kHalf     ? kJsonFloat16
                                            : item.detail == kSingle ? kJsonFloat32
                                                                     : kJsonFloat64;
            return real(float_value(item.argument, format),
                        kJsonFloat64);  // a double that lost nothing there
        }
        out_ += item.detail == kFalse ? "false" : item.detail == kTrue ? "true" : "null";
        return item.detail >= kFalse && item.detail <= kNull;
    }

    bool real(double number, const JsonFloatFormat& format) {
        const auto shown = std::isfinite(number) ? narrow_json_double(number, format) : std::nullopt;
        if (shown) append_json_double(out_, *shown);
        return shown.has_value();
    }

    bool typed_array(uint64_t tag) {
        const auto* const type = std::ranges::find(kTypedArrays, tag, &TypedArray::tag);
        const auto item = head();
        if (type == std::end(kTypedArrays) || !item || item->major != Major::bytes ||
            item->argument % type->bytes != 0)
            return false;
        const std::string_view bytes = in_.take(item->argument);
        const size_t unused_bits = 64 - 8 * type->bytes;
        out_ += '[';
        for (size_t at = 0; at < bytes.size(); at += type->bytes) {
            if (at != 0) out_ += ',';
            uint64_t bits = 0;
            std::memcpy(&bits, &bytes[at], type->bytes);
            if (type->floats != nullptr) {
                if (!real(float_value(bits, *type->floats), *type->floats)) return false;
            } else {
                out_ += type->is_signed
                            ? std::to_string(static_cast<int64_t>(bits << unused_bits) >> unused_bits)
                            : std::to_string(bits);
            }
        }
        out_ += ']';
        return true;
    }

    PayloadReader in_;
    std::string out_;
};

}  // namespace json_cbor_cc
}  // namespace

std::optional<std::string> json_of_cbor(std::string_view bytes) {
    return json_cbor_cc::CborReader(bytes).whole();
}

}  // namespace torc
