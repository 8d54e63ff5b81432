// Error replies that several commands share, in Redis' words: clients match on them.
#pragma once

#include <string>
#include <string_view>

namespace torc::errors {

inline constexpr std::string_view kSyntax = "ERR syntax error";
inline constexpr std::string_view kCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot";
inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kNotInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotFloat = "ERR value is not a valid float";
inline constexpr std::string_view kOverflow = "ERR increment or decrement would overflow";
inline constexpr std::string_view kNoSuchKey = "ERR no such key";
inline constexpr std::string_view kOutOfRange = "ERR index out of range";
inline constexpr std::string_view kSameObject = "ERR source and destination objects are the same";
inline constexpr std::string_view kDbIndex = "ERR DB index is out of range";
inline constexpr std::string_view kEntryTooLarge = "ERR entry is larger than max-entry-size";
inline constexpr std::string_view kReplyTooLarge = "ERR reply is larger than max-reply-size";
inline constexpr std::string_view kReplyOfWriteTooLarge =
    "ERR the command was carried out, but its reply is larger than max-reply-size";

inline std::string wrong_arity(std::string_view command) {
    return "ERR wrong number of arguments for '" + std::string(command) + "' command";
}

}  // namespace torc::errors
