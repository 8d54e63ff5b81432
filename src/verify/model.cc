#include "verify/model.h"

#include <algorithm>

namespace torc::verify {

const RequestKind* DataModel::find(std::string_view kind) const {
    const auto found = std::ranges::find(kinds, kind, &RequestKind::name);
    return found == kinds.end() ? nullptr : &*found;
}

std::span<const DataModel* const> all_models() {
    static const std::array kModels = {&kRegisterModel, &kLockModel,      &kCounterModel,
                                       &kQueueModel,    &kLongQueueModel, &kHashModel,
                                       &kStreamModel,   &kAccountsModel,  &kListsModel};
    return kModels;
}

Numbers delete_only_key(const ClientRequest& /*request*/, Numbers& state) {
    const int64_t deleted = state.empty() ? 0 : 1;
    state.clear();
    return {deleted};
}

}  // namespace torc::verify
