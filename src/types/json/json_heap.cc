#include "types/json/json_heap.h"

#include <algorithm>
#include <array>
#include <bit>

#include "base/bytes/coding.h"
#include "base/types.h"

namespace torc {
namespace {

constexpr uint64_t kLargestJsonHeap = uint64_t{1} << 31;
constexpr size_t kJsonSizeClasses = 107;  // up to the largest block that fits into a heap

struct JsonSizeClass {
    size_t number;
    uint64_t bytes;
};

/// Classes are 8 bytes apart up to 64, and a quarter of a power of two from there on.
JsonSizeClass json_size_class(uint64_t length) {
    const uint64_t last = length + sizeof(uint32_t) - 1;
    if (last >= kLargestJsonHeap) throw_json_damaged();
    const auto step_bits = static_cast<unsigned>(std::bit_width(last | 32)) - 3;
    const uint64_t steps = last >> step_bits;
    return {4 * (step_bits - uint64_t{3}) + steps, (steps + 1) << step_bits};
}

}  // namespace

std::string json_reference(JsonKind kind, JsonAddress address) {
    std::string reference(1, static_cast<char>(kind));
    append_le(reference, address);
    return reference;
}

JsonAddress json_address(JsonItem reference) {
    if (reference.size() != kJsonReferenceBytes) throw_json_damaged();
    return load_le<JsonAddress>(reference.data() + 1);
}

JsonHeap::JsonHeap(std::string_view record, PageSet* pages, uint64_t max_bytes, JsonBudget& budget)
    : bytes_(record, pages), max_bytes_(std::min(max_bytes, kLargestJsonHeap)), budget_(budget) {
    if (!record.empty()) return;
    static_assert(kGarbageAt == kFreeListsAt + kNumberBytes * kJsonSizeClasses);
    bytes_.grow(kGarbageAt + kNumberBytes);
    bytes_.write(0, {&kJsonLayout, 1});
}

uint32_t JsonHeap::load(uint64_t at) {
    std::array<char, kNumberBytes> number{};
    bytes_.copy(at, number.size(), number.data());
    return load_le<uint32_t>(number.data());
}

void JsonHeap::store(uint64_t at, uint64_t value) {
    std::array<char, kNumberBytes> number{};
    store_le(number.data(), static_cast<uint32_t>(value));
    bytes_.write(at, {number.data(), number.size()});
}

JsonItem JsonHeap::root() {
    const JsonItem reference = bytes_.read(kRootAt, kJsonReferenceBytes);
    if (!is_json_reference(reference)) throw_json_damaged();
    return reference;
}

void JsonHeap::set_root(JsonItem reference) {
    bytes_.write(kRootAt, reference);
}

bool JsonHeap::has_consistent_free_lists() {
    const uint64_t expected = free_bytes();
    uint64_t found = 0;
    for (uint64_t number = 0, bytes = kNumberBytes; number < kJsonSizeClasses; ++number) {
        bytes = json_size_class(bytes + 1 - kNumberBytes).bytes;
        JsonAddress block = load(kFreeListsAt + kNumberBytes * number);
        for (; block != 0 && found <= expected; block = load(block)) found += bytes;
    }
    return found == expected;
}

JsonAddress JsonHeap::add(std::string_view contents) {
    if (contents.size() + kNumberBytes > kLargestJsonHeap) throw_json_too_large();
    const JsonSizeClass size = json_size_class(contents.size());
    if (size.number >= kJsonSizeClasses) throw_json_too_large();
    const size_t free_list = kFreeListsAt + kNumberBytes * size.number;
    JsonAddress block = load(free_list);
    if (block != 0) {
        store(free_list, load(block));
        store(kFreeBytesAt, load(kFreeBytesAt) - size.bytes);
    } else {
        if (bytes_.size() + size.bytes > max_bytes_) throw_json_too_large();
        block = static_cast<JsonAddress>(bytes_.size());
        bytes_.grow(size.bytes);
    }
    store(block, contents.size());
    bytes_.write(block + kNumberBytes, contents);
    return block;
}

std::string_view JsonHeap::get(JsonAddress block) {
    const size_t size = length(block);
    budget_.spend_on_scan(size);
    return bytes_.read(block + kNumberBytes, size);
}

JsonAddress JsonHeap::replace(JsonAddress block, std::string_view contents) {
    if (block == 0) return add(contents);
    const size_t old_size = length(block);
    if (json_size_class(old_size).number != json_size_class(contents.size()).number) {
        free(block);
        return add(contents);
    }
    store(block, contents.size());
    bytes_.write(block + kNumberBytes, contents);
    return block;
}

JsonAddress JsonHeap::append(JsonAddress block, std::string_view more) {
    const size_t old_size = length(block);
    if (old_size + more.size() + kNumberBytes > json_size_class(old_size).bytes)
        return replace(block, std::string(get(block)).append(more));
    store(block, old_size + more.size());
    bytes_.write(block + kNumberBytes + old_size, more);
    return block;
}

void JsonHeap::free(JsonAddress block) {
    if (block == 0) return;
    budget_.spend(1);
    const JsonSizeClass size = json_size_class(length(block));
    const size_t free_list = kFreeListsAt + kNumberBytes * size.number;
    store(block, load(free_list));
    store(free_list, block);
    store(kFreeBytesAt, load(kFreeBytesAt) + size.bytes);
}

void JsonHeap::discard(JsonItem item) {
    if (is_json_reference(item)) garbage_.emplace_back(item);
}

void JsonHeap::load_garbage() {
    const JsonAddress block = load(kGarbageAt);
    if (block == 0) return;
    const std::string_view references = get(block);
    for (size_t at = 0; at < references.size(); at += kJsonReferenceBytes)
        discard(references.substr(at, kJsonReferenceBytes));
    free(block);
    store(kGarbageAt, 0);
}

void JsonHeap::store_garbage() {
    if (garbage_.empty()) return;
    std::string references;
    for (const std::string& reference : garbage_) references += reference;
    garbage_.clear();
    store(kGarbageAt, add(references));
}

}  // namespace torc
