#include "verify/model.h"

#include <algorithm>

namespace torc::verify {

const RequestKind* DataModel::find(std::string_view kind) const {
    const auto found = std::ranges::find(kinds, kind, &RequestKind::name);
    return found == kinds.end() ? nullptr : &*found;
}

std::span<const DataModel* const> all_models() {
    static const std::array kModels = {&register_model(), &lock_model(),       &counter_model(),
                                       &queue_model(),    &long_queue_model(), &hash_model(),
                                       &stream_model(),   &accounts_model(),   &lists_model()};
    return kModels;
}

Numbers delete_only_key(const ClientRequest& /*request*/, Numbers& state) {
    const int64_t deleted = state.empty() ? 0 : 1;
    state.clear();
    return {deleted};
}

}  // namespace torc::verify
