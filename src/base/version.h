// The versions that the server names itself by.
#pragma once

namespace torc {

extern const char* const kTorcVersion;
/// The first eight hex digits of the commit that was built, or zeros if the sources came without it.
extern const char* const kTorcCommit;
/// Whether the sources differed from that commit.
extern const bool kTorcIsDirty;
/// The Redis whose commands and replies Torc gives; client libraries decide by it.
inline constexpr const char* kRedisVersion = "7.4.0";
inline constexpr int kRedisVersionNumber = 0x070400;

}  // namespace torc
