#include "rdb/module_aux.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "rdb/module_data.h"

namespace torc {
namespace {

/// `fields` has numbers and strings, with spaces between them.
std::string module_aux(std::string_view module, std::string_view fields) {
    std::string bytes;
    append_length(bytes, module_type_id(module, 1));
    append_module_unsigned(bytes, 1);  // before the keys
    for (std::string_view rest = fields; !rest.empty();) {
        const std::string field(rest.substr(0, rest.find(' ')));
        rest.remove_prefix(std::min(field.size() + 1, rest.size()));
        if (std::isdigit(field[0]) != 0)
            append_module_unsigned(bytes, std::stoull(field));
        else
            append_module_string(bytes, field + '\0', false);
    }
    append_module_end(bytes);
    return bytes;
}

std::string described(std::string_view module, std::string_view fields) {
    const std::string bytes = module_aux(module, fields);
    PayloadReader in(bytes);
    const auto aux = read_module_aux(in);
    EXPECT_TRUE(in.at_end());
    return fmt::format("{}", fmt::join(aux.value().skipped, "; "));
}

TEST(ModuleAux, EmptyDataIsNoLoss) {
    EXPECT_EQ(described("scdtype00", ""), "");
    EXPECT_EQ(described("ft_index0", "0"), "");
}

TEST(ModuleAux, IndexesOfAnUnknownLayoutAreNamedAsFarAsThatIsCertain) {
    EXPECT_EQ(described("ft_index0", "2 a 9 1 title 0 1 0 b 9 1 title 0 1 0"),
              R"(The search index "a" (format version 1); The search index "b" (format version 1))");
    EXPECT_EQ(described("ft_index0", "2 a 9 1 title 0 1 0 prefix 0 1 language 0 b 9 1 title 0 1 0"),
              R"(The search index "a" (format version 1), with 1 more,)");
    EXPECT_EQ(described("ft_index0", "1 unknown layout"),
              R"(The data of the module "ft_index0" (search indexes))");
}

TEST(ModuleAux, CutDataIsMalformed) {
    const std::string bytes = module_aux("ft_index0", "1 a 9 1 title");
    for (size_t size = 0; size < bytes.size(); ++size) {
        PayloadReader in(std::string_view(bytes).substr(0, size));
        EXPECT_FALSE(read_module_aux(in)) << size;
    }
}

}  // namespace
}  // namespace torc
