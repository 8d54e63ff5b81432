#include "commands/keys/value_encoding.h"

#include "commands/list/list_argument.h"
#include "commands/string/string_encoding.h"
#include "types/hash/hash_value.h"
#include "types/hash/set_value.h"
#include "types/table/type_table.h"
#include "types/zset/zset_value.h"

namespace torc {

std::string_view value_encoding(Call& call, std::string_view key, const Value& value) {
    // With pages these have outgrown every compact encoding.
    const bool has_names =
        value.type == ValueType::hash || value.type == ValueType::set || value.type == ValueType::zset;
    if (has_names && names_pages(value.bytes))
        return value.type == ValueType::zset ? "skiplist" : "hashtable";
    switch (value.type) {
        case ValueType::string:
            return call.keys.is_edited(key) ? "raw" : string_encoding(value.bytes);
        case ValueType::zset:
            return ZsetValue(value.bytes).encoding();
        case ValueType::list:
            return is_quicklist(call, key, value.bytes) ? "quicklist" : "listpack";
        case ValueType::hash:
            return HashValue(value.bytes).encoding();
        case ValueType::set:
            return SetValue(value.bytes).encoding();
        default:
            return type_row(value.type).encoding;
    }
}

}  // namespace torc
