// The fast path of write_collection(), for a change at one place of a large collection. The dots before and
// after it are copied as bytes.
//
// A pure function of bytes; thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "repl/collection/collection.h"

namespace torc {

/// Appends the same bytes as write_collection(). Returns false and appends nothing if the change is large,
/// involves atoms beside the record, or renumbers the writers.
bool edit_collection(std::string& out, const CollectionHead& old, std::string_view record, const Dot& dot,
                     const WriteStamp& stamp = {});

}  // namespace torc
