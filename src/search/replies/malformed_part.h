// The error for a part of a query's answer whose bytes can't be read.
#pragma once

#include "base/result.h"

namespace torc {

inline std::unexpected<Error> malformed_part_error() {
    return fail(ErrorKind::corrupt, "ERR A node sent a malformed part of the query's answer");
}

}  // namespace torc
