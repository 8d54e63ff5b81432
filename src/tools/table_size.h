// How well some keys will compress in tables, found by packing them into blocks.
#pragma once

#include <span>

#include "tools/data_sample.h"

namespace torc {

/// Compressed size divided by plain size; 1 if there are no keys. The payloads stand in for Torc's own
/// encodings. Parts of a collection that DUMP has compressed make the result too high.
double table_compression_of(std::span<const SampleKey> keys);

}  // namespace torc
