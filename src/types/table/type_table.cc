#include "types/table/type_table.h"

#include <iterator>

#include "types/bloom/bloom_log.h"
#include "types/json/json_type.h"
#include "types/large_string.h"

namespace torc {
namespace {
namespace type_table_cc {

constexpr TextForm kJsonText{json_to_text, json_from_text, "json.set", "$"};
constexpr AdditionLog kBloomAdditions{kLoggedBloomHashBytes, logged_bloom_hash, bloom_filter_of_log};

constexpr TypeRow kRows[] = {
    {ValueType::string, "string"},
    {ValueType::list, "list"},
    {ValueType::set, "set"},
    {ValueType::zset, "zset"},
    {ValueType::hash, "hash"},
    {ValueType::stream, "stream", "stream"},
    {ValueType::cell, "cell", "cell"},
    {kLargeString, "string", "raw"},
    {.type = ValueType::json,
     .name = "ReJSON-RL",
     .encoding = "raw",
     .plural = "JSON documents",
     .acl_category = "json",
     .command_prefix = "json",
     .first_bus_version = 9,
     .paging_percent = 400,  // a document is mostly read whole
     .pages_fit = json_pages_fit,
     .text = &kJsonText},
    {.type = ValueType::bloom,
     .name = "MBbloom--",
     .encoding = "raw",
     .plural = "Bloom filters",
     .acl_category = "bloom",
     .command_prefix = "bf",
     .first_bus_version = 9,
     .paging_percent = 50,  // each addition would log the whole cell
     .unites = true,
     .additions = &kBloomAdditions},
};
constexpr TypeRow kUnknownRow{kNoType, "unknown", "unknown"};

constexpr bool rows_are_in_order() {
    for (size_t number = 0; number < std::size(kRows); ++number)
        if (kRows[number].type != static_cast<ValueType>(number)) return false;
    return true;
}
static_assert(rows_are_in_order() && std::size(kRows) <= kMaxTypeNumber + 1);

}  // namespace type_table_cc
}  // namespace

std::span<const TypeRow> type_rows() {
    return type_table_cc::kRows;
}

std::span<const TypeRow> module_type_rows() {
    return type_rows().subspan(kFirstModuleType);
}

bool has_type_row(ValueType type) {
    return static_cast<size_t>(type) < type_rows().size();
}

const TypeRow& type_row(ValueType type) {
    return has_type_row(type) ? type_rows()[static_cast<size_t>(type)] : type_table_cc::kUnknownRow;
}

}  // namespace torc
