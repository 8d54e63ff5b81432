// The modules of Redis whose commands Torc has built in. The command table and COMMAND DOCS take their
// rows from here. Clients look for the modules' names in MODULE LIST and INFO.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/types.h"
#include "commands/command.h"
#include "commands/docs/command_docs.h"

namespace torc {

/// The ACL category of a module type's commands.
constexpr uint64_t module_category(ValueType type) {
    return uint64_t{kCatFirstModule} << (static_cast<uint8_t>(type) - kFirstModuleType);
}
static_assert(module_category(ValueType{kMaxTypeNumber}) != 0);
inline constexpr uint64_t kCatJson = module_category(ValueType::json),
                          kCatBloom = module_category(ValueType::bloom);

std::span<const CommandSpec> bloom_commands();
std::span<const CommandSpec> bloom_chunk_commands();
std::span<const CommandSpec> json_read_commands();
std::span<const CommandSpec> json_write_commands();
std::span<const CommandSpec> json_edit_commands();
std::span<const CommandSpec> index_definition_commands();
std::span<const CommandSpec> index_query_commands();
inline constexpr std::span<const CommandSpec> (*kModuleFamilies[])() = {
    bloom_commands,     bloom_chunk_commands,      json_read_commands,  json_write_commands,
    json_edit_commands, index_definition_commands, index_query_commands};

std::span<const CommandDoc> bloom_docs();
std::span<const CommandDoc> json_docs();
std::span<const CommandDoc> search_docs();
inline constexpr DocGroup kModuleDocs[] = {{"bf", bloom_docs}, {"json", json_docs}, {"search", search_docs}};

struct BuiltInModule {
    std::string_view name;
    int64_t version;    // of the module whose commands Torc follows: 80800 is 8.8.0
    uint64_t category;  // of its commands; one bit for each of its types
};

inline constexpr BuiltInModule kBuiltInModules[] = {
    {"ReJSON", 80800, kCatJson}, {"bf", 80800, kCatBloom}, {"search", 80800, kCatSearch}};

/// 0 for any other name.
constexpr uint64_t category_of_module(std::string_view name) {
    for (const BuiltInModule& module : kBuiltInModules)
        if (module.name == name) return module.category;
    return 0;
}

}  // namespace torc
