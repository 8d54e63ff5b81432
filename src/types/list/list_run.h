// The elements of a small list, or of one leaf of a large one. A run has one of two layouts:
//
//   any elements   packed_list.h
//   numbers        [0][1][varint]...     decimal numbers of up to 18 digits, without a sign or a leading zero
//
// No packed list begins with those two bytes. A run of numbers can be walked from either end too, because
// only the last byte of a varint is below 128. It becomes a packed list when it gets another kind of element.
// Only pack_numbers() makes one, and a cluster never calls it (types/single_server_layouts.h).
//
// The caller knows how many elements a run has. Indexes and offsets must be in range.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "types/common/value_bytes.h"

namespace torc::list_run {

inline constexpr std::string_view kNumbersMark{"\0\1", 2};

inline bool has_numbers(std::string_view run) {
    return run.size() >= 2 && run[0] == kNumbersMark[0] && run[1] == kNumbersMark[1];
}
/// Null if a run of numbers can't hold this element.
std::optional<uint64_t> as_number(std::string_view element);

/// Where the element with this index begins; index == count: the end.
size_t offset_of(std::string_view run, size_t count, size_t index);
/// Where the element ends that begins at `offset`.
size_t offset_after(std::string_view run, size_t offset);
/// Where the varint begins that ends here.
inline const char* number_before(const char* end) {
    const char* at = end - 1;
    while (static_cast<unsigned char>(at[-1]) >= 0x80) --at;
    return at;
}

/// Changes the run of `count` elements that fills `bytes` from `start` on. Each editor makes one change.
class Editor {
  public:
    Editor(ValueBytes& bytes, size_t start, size_t count) : bytes_(bytes), start_(start), count_(count) {}

    /// The element must not be a view of the run.
    void insert(size_t index, std::string_view element) { put(index, false, element); }
    void replace(size_t index, std::string_view element) { put(index, true, element); }
    void erase(size_t index, size_t count);
    /// Makes it a run of numbers, if all its elements are such.
    void pack_numbers();

  private:
    std::string_view run() const { return bytes_.view().substr(start_); }
    void put(size_t index, bool replaces, std::string_view element);
    void unpack_numbers();
    void assign(std::string_view run);

    ValueBytes& bytes_;
    size_t start_, count_;
};

}  // namespace torc::list_run
