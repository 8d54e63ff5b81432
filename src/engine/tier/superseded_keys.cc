#include "engine/tier/superseded_keys.h"

#include <utility>

#include "engine/format/hint_file.h"

namespace torc {

KeyId KeyId::of(SpaceId space, const KeyRef& key, uint64_t hash_seed) {
    const uint64_t hash2 = second_hash(key.bytes, hash_seed) ^ (holds_pages(space) ? format::kPageHash : 0);
    return {space, key.slot, key.hash, hash2};
}

size_t SupersededKeys::place_of(const KeyId& key) const {
    // The size is mixed in, because keys often come in the order of their hashes or of another such set.
    const uint64_t mixed = key.hash() * (0x9e3779b97f4a7c15ULL * (2 * places_.size() + 1));
    auto place = static_cast<size_t>(static_cast<__uint128_t>(mixed) * places_.size() >> 64);
    while (!places_[place].is_null() && places_[place] != key)
        place = place + 1 == places_.size() ? 0 : place + 1;
    return place;
}

void SupersededKeys::reserve(size_t keys) {
    if (keys * 5 <= places_.size() * 4) return;
    const std::vector<KeyId> old = std::exchange(places_, std::vector<KeyId>(keys * 15 / 8 + 3));
    for (const KeyId& key : old)
        if (!key.is_null()) places_[place_of(key)] = key;
}

void SupersededKeys::insert(const KeyId& key) {
    if (contains(key)) return;
    reserve(size_ + 1);
    places_[place_of(key)] = key;
    ++size_;
}

void SupersededKeys::insert_all(const SupersededKeys& others) {
    for (const KeyId& key : others.places_)
        if (!key.is_null()) insert(key);
}

std::vector<KeyId> SupersededKeys::list() const {
    std::vector<KeyId> keys;
    keys.reserve(size_);
    for (const KeyId& key : places_)
        if (!key.is_null()) keys.push_back(key);
    return keys;
}

}  // namespace torc
