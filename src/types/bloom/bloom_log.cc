#include "types/bloom/bloom_log.h"

#include "base/bytes/coding.h"
#include "types/bloom/bloom_sizing.h"
#include "types/bloom/bloom_union.h"

namespace torc {

std::string logged_bloom_hash(std::string_view item) {
    const BloomFilter::Hashes hashes = BloomFilter::Hashes::of(item);
    std::string hash;
    append_le(hash, hashes.first);
    append_le(hash, hashes.step);
    return hash;
}

std::string bloom_filter_of_log(std::string_view model, std::span<const std::string_view> hashes) {
    const auto before = BloomFilter::open(BloomBytes(model, nullptr));
    if (!before) return std::string(model);
    BloomLayer first = before->shape().layers.front();
    first.items = 0;
    BloomFilter filter(before->shape().expansion, before->shape().scales);
    filter.add_layers({&first, 1});
    for (const std::string_view hash : hashes) {
        const BloomFilter::Hashes item{load_le<uint64_t>(hash.data()),
                                       load_le<uint64_t>(hash.data() + sizeof(uint64_t))};
        if (filter.add(item) != BloomFilter::Added::full) continue;
        const auto larger =
            filter.shape().scales ? next_bloom_layer(filter.shape(), kMaxUnitedBloomBytes) : std::nullopt;
        filter.add_layers({larger ? &*larger : &first, 1});
        filter.add(item);
    }
    return std::string(filter.finish());
}

}  // namespace torc
