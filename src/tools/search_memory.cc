#include "tools/search_memory.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

namespace torc {
namespace {

/// Not every release of Redis reports a total, or includes the vectors in it.
double bytes_in_index_info(const ReplyTree& info) {
    const auto bytes = [&info](std::string_view name) {
        return std::strtod(info[name].text.c_str(), nullptr) * (1 << 20);
    };
    double parts = 0;
    for (const std::string_view name : {"inverted_sz_mb", "vector_index_sz_mb", "offset_vectors_sz_mb",
                                        "doc_table_size_mb", "sortable_values_size_mb", "key_table_size_mb"})
        parts += bytes(name);
    return std::max(parts, bytes("total_index_memory_sz_mb"));
}

}  // namespace

Result<double> search_memory_of(CommandPipe& pipe) {
    if (auto selected = pipe.select(0); !selected) return fail(selected.error());
    const auto node = pipe.call({"INFO", "search"});
    if (!node) return fail(node.error());
    const auto names = pipe.call({"FT._LIST"});
    if (!names && info_number(node->text, "search_number_of_indexes") == 0) return 0;
    if (!names) return fail(names.error());
    double bytes = 0, documents = 0;
    for (const ReplyTree& name : names->items) {
        const auto info = pipe.call({"FT.INFO", name.text});
        if (!info) return fail(info.error());
        if ((*info)["indexing"].number() != 0)
            return fail(
                ErrorKind::busy,
                fmt::format("the search index {:?} is still being built: wait, or give --search-memory",
                            name.text));
        if ((*info)["Index Errors"]["background indexing status"].text == "OOM failure")
            return fail(
                ErrorKind::refused,
                fmt::format("the search index {:?} doesn't fit into that server's memory, so its size is "
                            "unknown: give --search-memory",
                            name.text));
        bytes += bytes_in_index_info(*info);
        documents += static_cast<double>((*info)["num_docs"].number());
    }
    // On a cluster FT.INFO counts all documents, but the bytes of only one node.
    const auto own_documents = static_cast<double>(info_number(node->text, "search_documents"));
    const auto own_bytes = static_cast<double>(info_number(node->text, "search_used_memory_indexes"));
    return own_documents == 0 ? bytes : own_bytes * std::max(documents / own_documents, 1.0);
}

}  // namespace torc
