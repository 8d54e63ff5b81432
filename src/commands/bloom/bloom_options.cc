#include "commands/bloom/bloom_options.h"

#include <algorithm>
#include <limits>
#include <string_view>

#include "base/config/config.h"
#include "commands/bloom/bloom_access.h"
#include "commands/connection/import_connection.h"
#include "commands/errors.h"
#include "commands/node_view.h"
#include "resp/number.h"
#include "types/bloom/bloom_sizing.h"

namespace torc {
namespace {
namespace bloom_options_cc {

constexpr int64_t kMaxCapacity = int64_t{1} << 30, kMaxExpansion = 32768;
/// As in Redis, a higher rate counts as this one.
constexpr double kMaxErrorRate = 0.25;

/// The errors for a word that is no number, and for a number out of range.
struct NumberErrors {
    std::string_view malformed, out_of_range;
};

/// Each of these returns the error, or an empty view.
std::string_view take_error_rate(std::string_view word, BloomOptions& options, const NumberErrors& errors) {
    options.error_rate = parse_double(word);
    if (!options.error_rate) return errors.malformed;
    return *options.error_rate > 0 && *options.error_rate < 1 ? "" : errors.out_of_range;
}

std::string_view take_capacity(std::string_view word, BloomOptions& options, const NumberErrors& errors) {
    const auto capacity = parse_integer(word);
    if (!capacity) return errors.malformed;
    if (*capacity < 1 || *capacity > kMaxCapacity) return errors.out_of_range;
    options.capacity = static_cast<uint64_t>(*capacity);
    return {};
}

std::string_view take_expansion(std::string_view word, BloomOptions& options, const NumberErrors& errors) {
    const auto expansion = parse_integer(word);
    if (!expansion) return errors.malformed;
    if (*expansion < 0 || *expansion > kMaxExpansion) return errors.out_of_range;
    options.expansion = static_cast<uint32_t>(*expansion);
    return {};
}

std::string_view take_reserve_arguments(Args args, BloomOptions& options) {
    std::string_view error = take_error_rate(
        args[2], options, {"ERR bad error rate", "ERR error rate must be in the range (0.000000, 1.000000)"});
    if (error.empty())
        error = take_capacity(args[3], options,
                              {"ERR bad capacity", "ERR capacity must be in the range [1, 1073741824]"});
    for (size_t i = 4; i < args.size() && error.empty(); ++i) {
        if (word_is(args[i], "nonscaling"))
            options.scales = false;
        else if (!word_is(args[i], "expansion"))
            error = errors::kSyntax;
        else if (++i == args.size())
            error = "ERR no expansion";
        else
            error = take_expansion(args[i], options,
                                   {"ERR bad expansion", "ERR expansion must be in the range [0, 32768]"});
    }
    const bool contradicts = !options.scales && options.expansion.value_or(0) != 0;
    return error.empty() && contradicts ? "Nonscaling filters cannot expand" : error;
}

struct InsertOption {
    std::string_view name, error;
    std::string_view (*take)(std::string_view word, BloomOptions& options, const NumberErrors& errors);
};
constexpr InsertOption kInsertOptions[] = {
    {"error", "Bad error rate", take_error_rate},
    {"capacity", "Bad capacity", take_capacity},
    {"expansion", "Bad expansion", take_expansion},
};

/// Leaves `first_item` behind the arguments if there are no items.
std::string_view take_insert_arguments(Args args, BloomOptions& options) {
    size_t at = 2;
    for (; at < args.size() && !word_is(args[at], "items"); ++at) {
        const std::string_view word = args[at];
        const auto* const option = std::ranges::find_if(
            kInsertOptions, [word](const InsertOption& known) { return word_is(word, known.name); });
        if (word_is(word, "nocreate")) {
            options.creates = false;
        } else if (word_is(word, "nonscaling")) {
            options.scales = false;
        } else if (option == std::end(kInsertOptions)) {
            return "Unknown argument received";
        } else if (++at < args.size()) {
            const std::string_view error = option->take(args[at], options, {option->error, option->error});
            if (!error.empty()) return error;
        }
    }
    options.first_item = at + 1;
    return {};
}

template <class Number>
Number given_or_configured(const Call& call, std::optional<Number> given, std::string_view directive) {
    return given ? *given : static_cast<Number>(parse_double(call.node.config().text(directive)).value_or(0));
}

}  // namespace bloom_options_cc
}  // namespace

std::optional<BloomOptions> parse_bloom_reserve(Call& call) {
    constexpr size_t kMaxArguments = 7;
    BloomOptions options;
    if (call.args.size() > kMaxArguments) return call.refuse(errors::wrong_arity(call.spec.name));
    if (const auto error = bloom_options_cc::take_reserve_arguments(call.args, options); !error.empty())
        return call.refuse(error);
    return options;
}

std::optional<BloomOptions> parse_bloom_insert(Call& call) {
    BloomOptions options;
    if (const auto error = bloom_options_cc::take_insert_arguments(call.args, options); !error.empty())
        return call.refuse(error);
    if (options.first_item >= call.args.size()) return call.refuse(errors::wrong_arity(call.spec.name));
    return options;
}

BloomShape bloom_shape_of(const Call& call, const BloomOptions& options) {
    using bloom_options_cc::given_or_configured;
    BloomShape shape;
    shape.expansion = given_or_configured(call, options.expansion, "bf-expansion-factor");
    shape.scales = options.scales && shape.expansion != 0;
    const uint64_t capacity = given_or_configured(call, options.capacity, "bf-initial-size");
    const double error_rate = std::clamp(given_or_configured(call, options.error_rate, "bf-error-rate"),
                                         std::numeric_limits<double>::min(), bloom_options_cc::kMaxErrorRate);
    // With the same bits as in Redis, a filter that doesn't scale is full at the same item.
    const auto own_layer = shape.scales ? first_scaling_bloom_layer : first_bloom_layer;
    const auto make_layer = repeats_another_server(call.client) ? textbook_bloom_layer : own_layer;
    shape.layers.push_back(make_layer(capacity, shape.scales ? error_rate / 2 : error_rate));
    return shape;
}

}  // namespace torc
