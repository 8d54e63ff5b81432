#include "rdb/expiring_fields.h"

#include <utility>

#include "rdb/dump_payload.h"

namespace torc {

SplitHash split_field_expiry(std::string_view payload) {
    auto hash = read_payload(payload);
    if (!hash) return {std::string(payload), {}};
    CollectionView view;
    view.type = hash->type;
    view.elements.assign(hash->elements.begin(), hash->elements.end());
    SplitHash split{dump_collection(view, false), {}};
    for (size_t i = 0; i < hash->fields_expire_at.size(); ++i)
        if (const int64_t at_ms = hash->fields_expire_at[i]; at_ms != kNoExpiry)
            split.expiring.push_back({std::move(hash->elements[2 * i]), at_ms});
    return split;
}

}  // namespace torc
