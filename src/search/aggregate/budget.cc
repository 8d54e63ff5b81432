#include "search/aggregate/budget.h"

namespace torc::aggregate {

bool Budget::stop(Error error) {
    if (ok()) status_ = std::unexpected(std::move(error));
    return false;
}

bool Budget::stop(const std::string& reason) {
    return stop(Error{ErrorKind::invalid, "ERR " + reason});
}

bool Budget::poll() {
    work_ = 0;
    if (ok() && watch_) status_ = watch_();
    return ok();
}

bool Budget::exceed() {
    return stop(Error{ErrorKind::refused, "ERR The aggregation needs more than " +
                                              std::to_string(max_bytes_) +
                                              " bytes of memory. Narrow the query, or add a LIMIT"});
}

}  // namespace torc::aggregate
