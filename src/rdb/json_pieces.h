// A large JSON document as commands (value_pieces.h). A large array or object is created empty and then
// filled. A string stays whole, and so does an object with a name that servers may read differently in a
// path.
#pragma once

#include "rdb/value_pieces.h"

namespace torc {

/// Fails with the sink's first error, or if the document is damaged.
Result<void> send_json_pieces(const PieceSource& value, const PieceSink& sink);

}  // namespace torc
