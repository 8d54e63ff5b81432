// Chooses the size of a Bloom filter's layers.
//
// The textbook size, which Redis uses, meets the error rate only on average and with ideal hashes. Torc adds
// bits for three effects, so that the rate measured on a single filter stays within the one asked for:
//
// - The number of hashes is rounded up, and items that were false positives don't count toward the capacity.
// - The share of set bits varies between filters, the more the smaller they are.
// - Redis' format derives all positions from two hashes, so some items get only a few different ones. That
//   dominates the rate of a small filter with a low rate. A layer is enlarged for this up to 128 KB.
//
// A scaling filter needs no padding at first, because its first layer is meant for half of the rate. That
// layer has Redis' size wherever it can, and so gives Redis' answers. The later layers make up for its
// excess.
//
// Pure functions; thread-safe.
#pragma once

#include <cstdint>
#include <optional>

#include "types/bloom/bloom_shape.h"

namespace torc {

uint32_t bloom_hashes(double bits_per_item);

/// `capacity` is from 1 to 2^40, and `error_rate` above 0 and below 1.
BloomLayer first_bloom_layer(uint64_t capacity, double error_rate);
/// As first_bloom_layer(), where `error_rate` is half of the filter's and next_bloom_layer() makes the
/// others.
BloomLayer first_scaling_bloom_layer(uint64_t capacity, double error_rate);
/// The layer that Redis makes of these numbers.
BloomLayer textbook_bloom_layer(uint64_t capacity, double error_rate);

/// The layer to add to a full filter. It gets less than its usual capacity if the value would otherwise
/// exceed `max_value_bytes`. Returns nothing if no useful layer fits, or the error rate can't be halved
/// again.
std::optional<BloomLayer> next_bloom_layer(const BloomShape& shape, uint64_t max_value_bytes);

}  // namespace torc
