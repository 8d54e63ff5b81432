#include "rdb/json_nodes.h"

#include <cmath>
#include <cstdint>

#include "rdb/module_data.h"
#include "types/json/json_number.h"
#include "types/json/json_text.h"

namespace torc {
namespace {
namespace json_nodes_cc {

constexpr uint64_t kNull = 1, kString = 2, kNumber = 4, kInteger = 8, kBoolean = 16, kObject = 32,
                   kArray = 64, kMember = 128;

/// Each method appends what it reads, and returns false if that is malformed.
class NodeReader {
  public:
    NodeReader(PayloadReader& in, std::string& out) : in_(in), out_(out) {}

    bool node(size_t depth) {
        const uint64_t kind = read_module_unsigned(in_).value_or(0);
        if (kind == kString) return string();
        if (kind == kNumber) return number();
        if (kind == kInteger) return integer();
        if (kind == kBoolean) return boolean();
        if (kind == kObject || kind == kArray) return container(kind == kObject, depth);
        out_ += "null";
        return kind == kNull;
    }

  private:
    bool string() {
        const auto bytes = read_module_string(in_);
        if (bytes) out_ += json_quoted(*bytes);
        return bytes.has_value();
    }

    bool number() {
        const auto value = read_module_double(in_);
        if (!value || !std::isfinite(*value)) return false;
        append_json_double(out_, *value);
        return true;
    }

    bool integer() {
        const auto value = read_module_signed(in_);
        if (value) out_ += std::to_string(*value);
        return value.has_value();
    }

    bool boolean() {
        const auto digit = read_module_string(in_);
        out_ += digit == "1" ? "true" : "false";
        return digit == "1" || digit == "0";
    }

    bool container(bool is_object, size_t depth) {
        const auto count = read_module_unsigned(in_);
        if (!count || depth >= kMostStoredJsonDepth) return false;
        out_ += is_object ? '{' : '[';
        for (uint64_t i = 0; i < *count; ++i) {
            if (i != 0) out_ += ',';
            if (is_object && (read_module_unsigned(in_) != kMember || !string())) return false;
            if (is_object) out_ += ':';
            if (!node(depth + 1)) return false;
        }
        out_ += is_object ? '}' : ']';
        return true;
    }

    PayloadReader& in_;
    std::string& out_;
};

}  // namespace json_nodes_cc
}  // namespace

std::optional<std::string> json_of_nodes(PayloadReader& in) {
    std::string text;
    if (!json_nodes_cc::NodeReader(in, text).node(0)) return std::nullopt;
    return text;
}

}  // namespace torc
