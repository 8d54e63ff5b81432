// A large value as the commands that build it, a piece at a time. Neither sender nor receiver needs it in
// memory, as both do with DUMP and RESTORE. Redis takes the same commands.
//
// A piece is a run of commands in RESP without their key, which belongs behind each command's name. Equal
// pieces build equal values. Any thread that may read the value; the exceptions of its pages pass through.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "types/common/page_set.h"

namespace torc {

/// A piece ends with the elements that take it beyond this size. The groups of a stream are one element.
inline constexpr size_t kValuePieceBytes = 128 << 10;

struct PieceSource {
    ValueType type = ValueType::string;
    std::string_view record;
    PageSet* pages = nullptr;  // null if the record names none
    int64_t now_ms = 0;        // hash fields that have expired by then are left out
};

struct ValuePiece {
    std::string bytes;
    uint64_t next_cursor = 0;  // 0 after the last piece
};

/// True for a module type without a cheap cursor, such as JSON. Its pieces are parts of its stored form,
/// which send_value_pieces() takes once they are joined.
bool has_stored_pieces(ValueType type);
/// The first cursor is 0, and any number is safe to pass.
ValuePiece value_piece(const PieceSource& value, uint64_t cursor);

using PieceSink = std::function<Result<void>(std::string_view commands)>;
/// Passes on all commands for the value, and stops at the sink's first error.
Result<void> send_value_pieces(const PieceSource& value, const PieceSink& sink);

}  // namespace torc
