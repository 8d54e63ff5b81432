#include "search/index/document_set.h"

#include <roaring/roaring.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/memory/allocation.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {
namespace document_set_cc {

// A bitmap has a container for each run of 65,536 numbers: a list of up to 4096 of them, or else their bits.
constexpr size_t kContainerWords = 1024, kContainerBytes = 8192, kMaxListedInContainer = 4096;

void for_each_bit(std::span<const uint64_t> words, auto&& visit) {
    for (size_t i = 0; i < words.size(); ++i)
        for (uint64_t rest = words[i]; rest != 0; rest &= rest - 1)
            visit(static_cast<uint32_t>(i * 64 + static_cast<size_t>(std::countr_zero(rest))));
}

uint32_t count_bits(std::span<const uint64_t> words) {
    uint32_t count = 0;
    for (const uint64_t word : words)
        if (word != 0) count += static_cast<uint32_t>(std::popcount(word));
    return count;
}

/// CRoaring has no call that takes plain bits, but its portable format (RoaringFormatSpec) holds them as they
/// are. That is several times as fast as adding the numbers.
roaring_bitmap_t* bitmap_of_bits(std::span<const uint64_t> bits) {
    static_assert(std::endian::native == std::endian::little);
    constexpr uint32_t kCookieWithoutRuns = 12346;
    WireWriter counts, containers;
    std::vector<size_t> offsets;
    for (size_t first = 0; first < bits.size(); first += kContainerWords) {
        const std::span<const uint64_t> words = bits.subspan(first, kContainerWords);
        const uint32_t count = count_bits(words);
        if (count == 0) continue;
        counts.u16(static_cast<uint16_t>(first / kContainerWords));
        counts.u16(static_cast<uint16_t>(count - 1));
        offsets.push_back(containers.size());
        if (count > kMaxListedInContainer) {
            containers.raw({reinterpret_cast<const char*>(words.data()), kContainerBytes});
            continue;
        }
        std::array<uint16_t, kMaxListedInContainer> list;
        size_t size = 0;
        for_each_bit(words, [&](uint32_t bit) { list[size++] = static_cast<uint16_t>(bit); });
        containers.raw({reinterpret_cast<const char*>(list.data()), size * sizeof(uint16_t)});
    }
    WireWriter out;
    out.u32(kCookieWithoutRuns);
    out.u32(static_cast<uint32_t>(offsets.size()));
    out.raw(counts.bytes());
    const size_t header_bytes = out.size() + sizeof(uint32_t) * offsets.size();
    for (const size_t offset : offsets) out.u32(static_cast<uint32_t>(header_bytes + offset));
    out.raw(containers.bytes());
    return roaring_bitmap_portable_deserialize_safe(out.bytes().data(), out.size());
}

/// The first place from `at` on whose number is at least `number`. It is quick if that is near.
size_t gallop(std::span<const DocumentNumber> numbers, size_t at, DocumentNumber number) {
    size_t step = 1;
    for (; at + step <= numbers.size() && numbers[at + step - 1] < number; step *= 2) at += step;
    if (step == 1) return at;
    const auto rest = numbers.subspan(at, std::min(step - 1, numbers.size() - at));
    return at + static_cast<size_t>(std::ranges::lower_bound(rest, number) - rest.begin());
}

}  // namespace document_set_cc
}  // namespace

DocumentSet::DocumentSet(std::span<const DocumentNumber> numbers) {
    const auto count = static_cast<uint32_t>(numbers.size());
    if (count > kMaxListed) {
        storage_.bitmap = roaring_bitmap_of_ptr(count, numbers.data());
        room_ = count;
    } else {
        resize_list(count);
        std::ranges::copy(numbers, listed());
    }
    size_ = count;
}

DocumentSet::DocumentSet(roaring_bitmap_t* bitmap) {
    TORC_CHECK(bitmap != nullptr);
    const auto count = static_cast<uint32_t>(roaring_bitmap_get_cardinality(bitmap));
    if (count > kMaxListed) {
        storage_.bitmap = bitmap;
        room_ = count;
    } else {
        resize_list(count);
        roaring_bitmap_to_uint32_array(bitmap, listed());
        roaring_bitmap_free(bitmap);
    }
    size_ = count;
}

DocumentSet::~DocumentSet() {
    if (is_bitmap())
        roaring_bitmap_free(storage_.bitmap);
    else if (room_ > kInline)
        delete[] storage_.list;
}

void DocumentSet::swap(DocumentSet& other) noexcept {
    std::swap(storage_, other.storage_);
    std::swap(size_, other.size_);
    std::swap(room_, other.room_);
}

void DocumentSet::resize_list(uint32_t room) {
    DocumentSet resized;
    if (room > kInline) {
        resized.storage_.list = new DocumentNumber[room];
        resized.room_ = room;
    }
    resized.size_ = size_;
    std::copy_n(listed(), size_, resized.listed());
    swap(resized);
}

bool DocumentSet::contains(DocumentNumber number) const {
    if (is_bitmap()) return roaring_bitmap_contains(storage_.bitmap, number);
    return std::binary_search(listed(), listed() + size_, number);
}

uint64_t DocumentSet::bytes() const {
    if (!is_bitmap()) return room_ > kInline ? allocation_size(room_ * sizeof(DocumentNumber)) : 0;
    // A listed number takes two bytes, and the lists have some spare room.
    constexpr uint64_t kBitmapBytes = 64, kContainerHeadBytes = 48;
    const auto containers = static_cast<uint64_t>(storage_.bitmap->high_low_container.size);
    return kBitmapBytes + containers * kContainerHeadBytes +
           std::min(uint64_t{room_} * 5 / 2, containers * document_set_cc::kContainerBytes);
}

void DocumentSet::add(DocumentNumber number) {
    if (is_bitmap()) {
        if (roaring_bitmap_add_checked(storage_.bitmap, number)) room_ = std::max(room_, ++size_);
        return;
    }
    size_t at = size_;
    if (size_ > 0 && listed()[size_ - 1] >= number) {
        at = static_cast<size_t>(std::lower_bound(listed(), listed() + size_, number) - listed());
        if (listed()[at] == number) return;
    }
    if (size_ == kMaxListed) {
        roaring_bitmap_t* const bitmap = roaring_bitmap_of_ptr(size_, listed());
        roaring_bitmap_add(bitmap, number);
        *this = DocumentSet(bitmap);
        return;
    }
    if (size_ == room_) {
        const size_t bytes = allocation_size((room_ + room_ / 2) * sizeof(DocumentNumber));
        resize_list(std::min(kMaxListed, static_cast<uint32_t>(bytes / sizeof(DocumentNumber))));
    }
    std::copy_backward(listed() + at, listed() + size_, listed() + size_ + 1);
    listed()[at] = number;
    ++size_;
}

void DocumentSet::remove(DocumentNumber number) {
    if (is_bitmap()) {
        if (!roaring_bitmap_remove_checked(storage_.bitmap, number)) return;
        // CRoaring doesn't shrink a container's list, but a copy has no spare room.
        if (--size_ < room_ / 2) *this = DocumentSet(list());
        return;
    }
    DocumentNumber* const end = listed() + size_;
    DocumentNumber* const place = std::lower_bound(listed(), end, number);
    if (place == end || *place != number) return;
    std::copy(place + 1, end, place);
    if (--size_ <= room_ / 3 && room_ > kInline) resize_list(size_);
}

size_t DocumentSet::list_from(DocumentNumber first, std::span<DocumentNumber> into) const {
    if (is_bitmap()) {
        roaring_uint32_iterator_t members;
        roaring_init_iterator(storage_.bitmap, &members);
        if (into.empty() || !roaring_move_uint32_iterator_equalorlarger(&members, first)) return 0;
        return roaring_read_uint32_iterator(&members, into.data(), static_cast<uint32_t>(into.size()));
    }
    const DocumentNumber* const from = std::lower_bound(listed(), listed() + size_, first);
    const size_t count = std::min(into.size(), static_cast<size_t>(listed() + size_ - from));
    std::copy_n(from, count, into.begin());
    return count;
}

std::vector<DocumentNumber> DocumentSet::list() const {
    if (!is_bitmap()) return {listed(), listed() + size_};
    std::vector<DocumentNumber> numbers(size_);
    roaring_bitmap_to_uint32_array(storage_.bitmap, numbers.data());
    return numbers;
}

void DocumentSet::find_in(std::span<const DocumentNumber> numbers, std::vector<uint32_t>& places) const {
    constexpr size_t kStepsPerLookup = 4;
    places.clear();
    places.reserve(std::min<size_t>(size_, numbers.size()));
    if (numbers.size() * kStepsPerLookup < size_) {
        for (uint32_t i = 0; i < numbers.size(); ++i)
            if (contains(numbers[i])) places.push_back(i);
        return;
    }
    size_t at = 0;
    visit_while([&](DocumentNumber member) {
        at = document_set_cc::gallop(numbers, at, member);
        if (at < numbers.size() && numbers[at] == member) places.push_back(static_cast<uint32_t>(at++));
        return at < numbers.size();
    });
}

DocumentSet DocumentSet::intersection(const DocumentSet& other) const {
    if (is_bitmap() && other.is_bitmap())
        return DocumentSet(roaring_bitmap_and(storage_.bitmap, other.storage_.bitmap));
    const DocumentSet &fewer = size_ < other.size_ ? *this : other,
                      &more = size_ < other.size_ ? other : *this;
    return fewer.filtered([&](DocumentNumber number) { return more.contains(number); });
}

DocumentSet DocumentSet::without(const DocumentSet& other) const {
    if (!is_bitmap()) return filtered([&](DocumentNumber number) { return !other.contains(number); });
    if (other.is_bitmap()) return DocumentSet(roaring_bitmap_andnot(storage_.bitmap, other.storage_.bitmap));
    roaring_bitmap_t* const rest = roaring_bitmap_copy(storage_.bitmap);
    for (const DocumentNumber number : std::span(other.listed(), other.size_))
        roaring_bitmap_remove(rest, number);
    return DocumentSet(rest);
}

DocumentSetBuilder::~DocumentSetBuilder() {
    if (bitmaps_ != nullptr) roaring_bitmap_free(bitmaps_);
}

void DocumentSetBuilder::add(std::span<const DocumentNumber> numbers) {
    using document_set_cc::kContainerWords;
    const auto set_bits = [this](std::span<const DocumentNumber> added) {
        uint64_t* const words = bits_.data();
        for (const DocumentNumber number : added) words[number / 64] |= uint64_t{1} << (number % 64);
    };
    if (bits_.empty()) {
        if (numbers_.size() + numbers.size() <= 128 + end_ / 1024) {
            numbers_.insert(numbers_.end(), numbers.begin(), numbers.end());
            return;
        }
        bits_.resize((end_ / 64 / kContainerWords + 1) * kContainerWords);
        set_bits(numbers_);
    }
    set_bits(numbers);
}

void DocumentSetBuilder::add(const DocumentSet& set) {
    if (!set.is_bitmap())
        add(std::span(set.listed(), set.size()));
    else if (bitmaps_ == nullptr)
        bitmaps_ = roaring_bitmap_copy(set.storage_.bitmap);
    else
        roaring_bitmap_lazy_or_inplace(bitmaps_, set.storage_.bitmap, true);
}

DocumentSet DocumentSetBuilder::finish_numbers() {
    if (!bits_.empty()) return DocumentSet(document_set_cc::bitmap_of_bits(bits_));
    std::ranges::sort(numbers_);
    numbers_.erase(std::ranges::unique(numbers_).begin(), numbers_.end());
    return DocumentSet(numbers_);
}

DocumentSet DocumentSetBuilder::finish() {
    DocumentSet numbers = finish_numbers();
    if (bitmaps_ == nullptr) return numbers;
    if (numbers.is_bitmap()) add(numbers);
    roaring_bitmap_repair_after_lazy(bitmaps_);
    if (!numbers.is_bitmap()) roaring_bitmap_add_many(bitmaps_, numbers.size(), numbers.listed());
    return DocumentSet(std::exchange(bitmaps_, nullptr));
}

}  // namespace torc
