// What FT.CREATE and FT.ALTER accept at most.
#pragma once

#include <cstddef>
#include <cstdint>

namespace torc {

inline constexpr size_t kMaxDefinitionBytes = 1 << 20;  // of all its words
inline constexpr size_t kMaxSchemaNameBytes = 1024;     // of an index's name, a field's name or a path
inline constexpr size_t kMaxSchemaFields = 1024;
inline constexpr size_t kMaxSchemaTextFields = 128;
inline constexpr size_t kMaxIndexPrefixes = 1024;
inline constexpr size_t kMaxIndexStopWords = 1024;
inline constexpr double kMaxTextWeight = 1e9;  // also in queries

inline constexpr uint32_t kMaxVectorDimensions = 32'768;
inline constexpr uint32_t kMinVectorLinks = 2, kMaxVectorLinks = 512;  // M
inline constexpr uint32_t kMaxVectorEfConstruction = 4096;
inline constexpr uint32_t kMaxVectorEfRuntime = 65'536;  // also in queries
inline constexpr double kMaxVectorEpsilon = 1000;        // also in queries

}  // namespace torc
