#include "rdb/module_aux.h"

#include <fmt/format.h>

#include "rdb/module_data.h"

namespace torc {
namespace {

/// Modules save a count of 0, or nothing, when they have no data.
bool has_only_zeros(PayloadReader in) {
    while (true) {
        if (PayloadReader ahead = in; read_module_end(ahead)) return true;
        if (read_module_signed(in) != 0) return false;
    }
}

/// A RediSearch index begins with its name, its flags, its number of fields and the first field's name.
std::optional<std::string> index_name_at(PayloadReader in) {
    auto name = read_module_string(in);
    const bool is_index = name && read_module_unsigned(in) && read_module_unsigned(in).value_or(0) != 0 &&
                          read_module_string_mark(in);
    if (!is_index) return std::nullopt;
    if (name->ends_with('\0')) name->pop_back();
    return name;
}

/// The rest of an index's layout differs between releases, so this looks for each place where one may begin.
/// If it finds more places than there are indexes, only the first name is certain.
std::vector<std::string> describe_search_indexes(PayloadReader in) {
    const uint64_t count = read_module_unsigned(in).value_or(0);
    std::vector<std::string> indexes;
    do {
        if (const auto name = index_name_at(in))
            indexes.push_back(fmt::format("The search index {:?}", *name));
    } while (pass_module_field(in));
    if (indexes.size() == count) return indexes;
    if (indexes.empty() || count == 0) return {};
    if (count == 1) return {indexes.front()};
    return {fmt::format("{}, with {} more,", indexes.front(), count - 1)};
}

}  // namespace

std::optional<std::vector<std::string>> describe_module_aux(PayloadReader& in) {
    const std::string module = module_type_name(in.length());
    PayloadReader fields = in;
    if (!pass_module_data(in)) return std::nullopt;
    std::vector<std::string> things;
    // The first field says whether the data comes before or after the keys.
    if (!pass_module_field(fields) || has_only_zeros(fields)) return things;
    if (module == "ft_index0") things = describe_search_indexes(fields);
    if (!things.empty()) return things;
    const std::string_view what = module == "ft_index0" || module == "Vk-Search" ? "search indexes"
                                  : module == "scdtype00"                        ? "spelling dictionaries"
                                                                                 : "not part of any key";
    things.push_back(fmt::format("The data of the module {:?} ({})", module, what));
    return things;
}

}  // namespace torc
