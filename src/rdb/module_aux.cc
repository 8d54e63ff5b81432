#include "rdb/module_aux.h"

#include <fmt/format.h>

#include "rdb/module_data.h"
#include "rdb/search_aux.h"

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

/// For a layout that Torc doesn't know, this looks for each place where an index may begin.
/// If it finds more places than there are indexes, only the first name is certain.
std::vector<std::string> describe_search_indexes(PayloadReader in, unsigned version) {
    const uint64_t count = read_module_unsigned(in).value_or(0);
    std::vector<std::string> indexes;
    do {
        if (const auto name = index_name_at(in))
            indexes.push_back(fmt::format("The search index {:?} (format version {})", *name, version));
    } while (pass_module_field(in));
    if (indexes.size() == count) return indexes;
    if (indexes.empty() || count == 0) return {};
    if (count == 1) return {indexes.front()};
    return {fmt::format("{}, with {} more,", indexes.front(), count - 1)};
}

ModuleAux search_indexes_in(PayloadReader fields, unsigned version) {
    auto read = read_search_aux(fields, version);
    if (!read) return {.skipped = describe_search_indexes(fields, version)};
    ModuleAux aux{.indexes = std::move(read->indexes)};
    for (const std::string& name : read->with_synonyms)
        aux.skipped.push_back(fmt::format("The list of synonyms of the search index {:?}", name));
    return aux;
}

}  // namespace

std::optional<ModuleAux> read_module_aux(PayloadReader& in) {
    const uint64_t id = in.length();
    const std::string module = module_type_name(id);
    PayloadReader fields = in;
    if (!pass_module_data(in)) return std::nullopt;
    ModuleAux aux;
    // The first field says whether the data comes before or after the keys.
    if (!pass_module_field(fields) || has_only_zeros(fields)) return aux;
    if (module == "ft_index0") aux = search_indexes_in(fields, module_type_version(id));
    if (!aux.indexes.empty() || !aux.skipped.empty()) return aux;
    const std::string_view what = module == "ft_index0" || module == "Vk-Search" ? "search indexes"
                                  : module == "scdtype00"                        ? "spelling dictionaries"
                                                                                 : "not part of any key";
    aux.skipped.push_back(fmt::format("The data of the module {:?} ({})", module, what));
    return aux;
}

}  // namespace torc
