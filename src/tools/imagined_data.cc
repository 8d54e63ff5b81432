#include "tools/imagined_data.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/split.h"
#include "tools/quantity_arguments.h"

namespace torc {
namespace {

constexpr uint64_t kBytesMade = 16 << 20, kMaxMade = 1000, kElementsAtOnce = 500;
constexpr uint64_t kLongest = 64 << 20, kMaxElements = 10'000'000;
constexpr std::string_view kExpected =
    "COUNT:TYPE, then :key=BYTES,value=BYTES,field=BYTES,elements=NUMBER,expires=1 as needed; TYPE is "
    "string, hash, "
    "list, set, zset or stream";

Result<void> set_figure(ImaginedKeys& keys, std::string_view figure) {
    const size_t equals = figure.find('=');
    if (equals == std::string_view::npos) return fail(ErrorKind::invalid, std::string(kExpected));
    const std::string_view name = figure.substr(0, equals), value = figure.substr(equals + 1);
    if (name == "key") return set_argument(keys.key, size_argument(name, value, 1, kLongest));
    if (name == "value") return set_argument(keys.value, size_argument(name, value, 0, kLongest));
    if (name == "field") return set_argument(keys.field, size_argument(name, value, 1, kLongest));
    if (name == "elements") return set_argument(keys.elements, count_argument(name, value, 1, kMaxElements));
    if (name == "expires") return set_argument(keys.expires, count_argument(name, value, 0, 1));
    return fail(ErrorKind::invalid, std::string(kExpected));
}

/// Returns a text that is unique for `number`, if it is long enough for that.
std::string text_of(uint64_t number, uint64_t bytes, Rng& random) {
    std::string text(bytes, 'a');
    for (char& letter : text) letter = static_cast<char>('a' + random.below(26));
    for (size_t at = 0; at < text.size() && number != 0; ++at, number /= 26)
        text[at] = static_cast<char>('a' + number % 26);
    return text;
}

Result<void> make(CommandPipe& pipe, const ImaginedKeys& keys, const std::string& name, Rng& random) {
    if (keys.type == "string") return pipe.send({"SET", name, text_of(0, keys.value, random)});
    const bool stream = keys.type == "stream";
    for (uint64_t made = 0; made < keys.elements;) {
        std::vector<std::string> words;
        const uint64_t end = std::min(keys.elements, made + (stream ? 1 : kElementsAtOnce));
        for (; made < end; ++made) {
            if (stream) words.insert(words.end(), {"*", std::string(keys.field, 'f')});
            if (keys.type == "hash") words.push_back(text_of(made + 1, keys.field, random));
            // The scores resemble times in milliseconds.
            if (keys.type == "zset")
                words.push_back(std::to_string(1'700'000'000'000 + random.below(1ULL << 36)));
            words.push_back(text_of(made + 1, keys.value, random));
        }
        std::vector<std::string_view> command = {keys.type == "hash"   ? "HSET"
                                                 : keys.type == "list" ? "RPUSH"
                                                 : keys.type == "set"  ? "SADD"
                                                 : keys.type == "zset" ? "ZADD"
                                                                       : "XADD",
                                                 name};
        command.insert(command.end(), words.begin(), words.end());
        if (auto sent = pipe.send(command); !sent) return sent;
    }
    return {};
}

}  // namespace

Result<ImaginedKeys> parse_imagined(std::string_view text) {
    const auto wrong = [whole = text](std::string_view why) {
        return fail(ErrorKind::invalid, fmt::format("'{}' is invalid: {}", whole, why));
    };
    ImaginedKeys keys;
    const size_t colon = text.find(':');
    if (colon == std::string_view::npos) return wrong(kExpected);
    const auto count = count_argument("COUNT", text.substr(0, colon), 0, uint64_t{1} << 50);
    if (!count) return wrong(count.error().message);
    keys.count = *count;
    text.remove_prefix(colon + 1);
    keys.type = text.substr(0, text.find(':'));
    constexpr std::string_view kTypes[] = {"string", "hash", "list", "set", "zset", "stream"};
    if (std::ranges::find(kTypes, keys.type) == std::end(kTypes)) return wrong(kExpected);
    text.remove_prefix(std::min(text.size(), keys.type.size() + 1));
    for (const std::string_view figure : split_at(text, ","))
        if (const auto set = set_figure(keys, figure); !set) return wrong(set.error().message);
    return keys;
}

Result<DataSample> imagine(TrialServer& plain, const ImaginedKeys& keys, size_t number) {
    const uint64_t elements = keys.type == "string" ? 1 : keys.elements;
    const uint64_t bytes = keys.key + elements * (keys.value + keys.field + 16);
    const uint64_t count = std::min(keys.count, std::clamp(kBytesMade / bytes, uint64_t{1}, kMaxMade));
    DataSample sample;
    Rng random(number + 1);
    CommandPipe& pipe = plain.pipe();
    for (uint64_t i = 0; i < count; ++i) {
        const std::string name = text_of(i * 26 + number + 1, keys.key, random);
        if (auto made = make(pipe, keys, name, random); !made) return fail(made.error());
        if (auto flushed = pipe.flush(); !flushed) return fail(flushed.error());
        if (pipe.refused() != 0)
            return fail(ErrorKind::refused,
                        fmt::format("Torc would refuse such values: {}", pipe.first_refusal()));
        auto payload = pipe.call({"DUMP", name});
        if (!payload) return fail(payload.error());
        sample.offer({name, keys.expires, std::move(payload->text)});
        if (const auto gone = pipe.ask({"DEL", name}); !gone) return fail(gone.error());
    }
    sample.stands_for(static_cast<double>(keys.count));
    return sample;
}

}  // namespace torc
