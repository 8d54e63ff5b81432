// A command in a replication stream that only some replicas have, such as HPEXPIREAT. A replica doesn't say
// which release it runs, and an unknown command would abort its whole transaction. So the command travels in
// a script that ignores errors:
//
//   EVAL kOptionalCommandScript 1 key command key arguments...
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace torc {

inline constexpr std::string_view kOptionalCommandScript = "redis.pcall(unpack(ARGV))";
/// Begins a script that has no effect on a Torc replica.
inline constexpr std::string_view kNotForTorcMark = "-- not for Torc replicas\n";

/// words[1] is the command's only key. Lua can't unpack more than 8,000 words.
inline std::vector<std::string_view> as_optional_command(std::span<const std::string_view> words) {
    std::vector<std::string_view> script = {"EVAL", kOptionalCommandScript, "1", words[1]};
    script.insert(script.end(), words.begin(), words.end());
    return script;
}

/// Reverses as_optional_command(), and leaves other commands unchanged.
inline void unwrap_optional_command(std::vector<std::string_view>& words) {
    constexpr size_t kAddedWords = 4;
    if (words.size() > kAddedWords && words[0] == "EVAL" && words[1] == kOptionalCommandScript &&
        words[2] == "1")
        words.erase(words.begin(), words.begin() + kAddedWords);
}

inline bool is_not_for_torc(std::span<const std::string_view> words) {
    return words.size() > 1 && words[0] == "EVAL" && words[1].starts_with(kNotForTorcMark);
}

}  // namespace torc
