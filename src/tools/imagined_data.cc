#include "tools/imagined_data.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

namespace torc {
namespace {

constexpr uint64_t kBytesMade = 16 << 20, kMaxMade = 1000, kElementsAtOnce = 500;
constexpr uint64_t kLongest = 64 << 20, kMaxElements = 10'000'000;
constexpr std::string_view kExpected =
    "COUNT:TYPE, then :key=BYTES,value=BYTES,field=BYTES,elements=NUMBER,expires=1 as needed; TYPE is "
    "string, hash, "
    "list, set, zset or stream";

bool read_number(std::string_view text, uint64_t max, uint64_t& into) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), into);
    return error == std::errc() && end == text.data() + text.size() && into <= max;
}

bool set_figure(ImaginedKeys& keys, std::string_view name, std::string_view value) {
    uint64_t expires = 0;
    if (name == "key") return read_number(value, kLongest, keys.key) && keys.key != 0;
    if (name == "value") return read_number(value, kLongest, keys.value);
    if (name == "field") return read_number(value, kLongest, keys.field) && keys.field != 0;
    if (name == "elements") return read_number(value, kMaxElements, keys.elements) && keys.elements != 0;
    if (name != "expires" || !read_number(value, 1, expires)) return false;
    keys.expires = expires == 1;
    return true;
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
    const auto wrong = fail(ErrorKind::invalid, fmt::format("'{}' is invalid: {}", text, kExpected));
    ImaginedKeys keys;
    const size_t colon = text.find(':');
    if (colon == std::string_view::npos || !read_number(text.substr(0, colon), uint64_t{1} << 50, keys.count))
        return wrong;
    text.remove_prefix(colon + 1);
    keys.type = text.substr(0, text.find(':'));
    constexpr std::string_view kTypes[] = {"string", "hash", "list", "set", "zset", "stream"};
    if (std::ranges::find(kTypes, keys.type) == std::end(kTypes)) return wrong;
    text.remove_prefix(std::min(text.size(), keys.type.size() + 1));
    while (!text.empty()) {
        const std::string_view figure = text.substr(0, text.find(','));
        const size_t equals = figure.find('=');
        if (equals == std::string_view::npos ||
            !set_figure(keys, figure.substr(0, equals), figure.substr(equals + 1)))
            return wrong;
        text.remove_prefix(std::min(text.size(), figure.size() + 1));
    }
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
