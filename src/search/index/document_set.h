// A set of document numbers: a sorted list while it is small, and a Roaring bitmap (Lemire et al.) beyond.
// Most words and tags are rare, and a list of up to two numbers needs no allocation.
//
// Thread rule: a value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

struct roaring_bitmap_s;

namespace torc {

using DocumentNumber = uint32_t;

class DocumentSet {
  public:
    /// A larger set is a bitmap.
    static constexpr uint32_t kMaxListed = 1024;

    DocumentSet() = default;
    /// `numbers` must ascend.
    explicit DocumentSet(std::span<const DocumentNumber> numbers);
    DocumentSet(DocumentSet&& other) noexcept { swap(other); }
    DocumentSet& operator=(DocumentSet&& other) noexcept {
        swap(other);
        return *this;
    }
    ~DocumentSet();

    uint32_t size() const { return size_; }
    bool empty() const { return size_ == 0; }
    bool contains(DocumentNumber number) const;
    /// An estimate of the memory that it has allocated. It takes constant time.
    uint64_t bytes() const;

    void assign(DocumentNumber number, bool is_member) { is_member ? add(number) : remove(number); }
    void add(DocumentNumber number);
    void remove(DocumentNumber number);

    /// Fills `into` with the smallest members from `first` on, and returns how many.
    size_t list_from(DocumentNumber first, std::span<DocumentNumber> into) const;
    std::vector<DocumentNumber> list() const;
    /// Visits the members in ascending order until `visit` returns false.
    void visit_while(auto&& visit) const {
        std::array<DocumentNumber, 256> batch;
        size_t count = batch.size();
        for (DocumentNumber first = 0; count == batch.size(); first = batch[count - 1] + 1) {
            count = list_from(first, batch);
            if (count == 0) return;
            for (size_t i = 0; i < count; ++i)
                if (!visit(batch[i])) return;
        }
    }
    /// The members that pass `test`.
    DocumentSet filtered(auto&& test) const {
        std::vector<DocumentNumber> numbers = list();
        size_t kept = 0;
        for (const DocumentNumber number : numbers) {
            numbers[kept] = number;
            kept += test(number) ? 1 : 0;
        }
        return DocumentSet(std::span(numbers).first(kept));
    }
    /// Replaces `places` by the indexes at which the ascending `numbers` hold members.
    void find_in(std::span<const DocumentNumber> numbers, std::vector<uint32_t>& places) const;

    DocumentSet intersection(const DocumentSet& other) const;
    DocumentSet without(const DocumentSet& other) const;

  private:
    friend class DocumentSetBuilder;
    static constexpr uint32_t kInline = 2;

    /// Takes the bitmap over.
    explicit DocumentSet(roaring_bitmap_s* bitmap);
    void swap(DocumentSet& other) noexcept;
    DocumentNumber* listed() { return room_ > kInline ? storage_.list : storage_.few; }
    const DocumentNumber* listed() const { return room_ > kInline ? storage_.list : storage_.few; }
    void resize_list(uint32_t room);

    union {
        DocumentNumber few[kInline];
        DocumentNumber* list;
        roaring_bitmap_s* bitmap;
    } storage_ = {};
    uint32_t size_ = 0;
    bool is_bitmap() const { return room_ > kMaxListed; }
    /// A list's capacity, or the largest size that a bitmap has had since it last gave memory back.
    uint32_t room_ = kInline;
};

/// Makes the union of sets and of numbers that come in any order.
class DocumentSetBuilder {
  public:
    /// All numbers are below `end`.
    explicit DocumentSetBuilder(DocumentNumber end) : end_(end) {}
    DocumentSetBuilder(const DocumentSetBuilder&) = delete;
    DocumentSetBuilder& operator=(const DocumentSetBuilder&) = delete;
    ~DocumentSetBuilder();

    void add(std::span<const DocumentNumber> numbers);
    void add(const DocumentSet& set);
    /// Call it once.
    DocumentSet finish();

  private:
    DocumentSet finish_numbers();

    DocumentNumber end_;
    std::vector<DocumentNumber> numbers_;  // while sorting them is cheaper than a pass over `bits_`
    std::vector<uint64_t> bits_;
    roaring_bitmap_s* bitmaps_ = nullptr;
};

}  // namespace torc
