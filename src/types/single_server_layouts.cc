#include "types/single_server_layouts.h"

#include "types/elements.h"
#include "types/list/list_value.h"
#include "types/zset/zset_columns.h"

namespace torc {

std::optional<std::string> in_cluster_layout(ValueType type, std::string_view record) {
    const bool is_dense = (type == ValueType::list && ListValue(record).begins_with_numbers()) ||
                          (type == ValueType::zset && ZsetColumns(record).end_bytes() == 1);
    if (!is_dense) return std::nullopt;
    return record_of_elements(type, Elements(type, record).all(), has_outgrown(type, record));
}

}  // namespace torc
