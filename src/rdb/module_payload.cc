#include "rdb/module_payload.h"

#include <algorithm>
#include <span>

#include "base/check.h"
#include "rdb/json_payload.h"
#include "rdb/module_data.h"

namespace torc {
namespace {

struct ModuleFormat {
    ValueType type;
    std::string_view name;
    std::span<const unsigned> versions;  // of the encodings that are read
    unsigned written_version;
    /// Reads the fields before the end mark, and makes the whole value of them.
    bool (*read)(PayloadReader& in, unsigned version, std::string& bytes);
    void (*append)(std::string& out, std::string_view record, bool compress, PageSet* pages);
};

constexpr unsigned kJsonVersions[] = {kJsonNodeEncoding, kJsonIndexedEncoding, kJsonTextEncoding,
                                      kJsonCborEncoding};
constexpr unsigned kBloomVersions[] = {kOldestBloomVersion, kNewestBloomVersion};

constexpr ModuleFormat kModuleFormats[] = {
    {ValueType::json, "ReJSON-RL", kJsonVersions, kJsonTextEncoding, read_json_fields, append_json_fields},
    {ValueType::bloom, "MBbloom--", kBloomVersions, kNewestBloomVersion, read_bloom_fields,
     append_bloom_fields},
};

const ModuleFormat* module_format(uint64_t id) {
    for (const ModuleFormat& format : kModuleFormats)
        for (const unsigned version : format.versions)
            if (id == module_type_id(format.name, version)) return &format;
    return nullptr;
}

}  // namespace

bool can_read_module(uint64_t id) {
    return module_format(id) != nullptr;
}

bool read_module_value(PayloadReader& in, RestoredValue& value) {
    const uint64_t id = in.length();
    const ModuleFormat* const format = module_format(id);
    if (format == nullptr) return false;
    value.type = format->type;
    return format->read(in, module_type_version(id), value.bytes) && read_module_end(in);
}

std::optional<PackedBloom> packed_bloom_in(std::string_view payload) {
    PayloadReader in(payload.substr(0, payload.size() - kPayloadFooterBytes));
    if (read_payload_type(in, dialect_of_payload(payload)) != kModuleType) return std::nullopt;
    const uint64_t id = in.length();
    const ModuleFormat* const format = module_format(id);
    if (format == nullptr || format->type != ValueType::bloom) return std::nullopt;
    auto packed = PackedBloom::read(in, module_type_version(id));
    if (!read_module_end(in)) return std::nullopt;
    return packed;
}

std::string dump_module_value(std::string_view record, bool compress, PageSet* pages) {
    const auto* const format = std::ranges::find(kModuleFormats, type_by_layout(record), &ModuleFormat::type);
    TORC_CHECK(format != std::ranges::end(kModuleFormats));
    std::string out(1, static_cast<char>(kModuleType));
    append_length(out, module_type_id(format->name, format->written_version));
    format->append(out, record, compress, pages);
    append_module_end(out);
    append_payload_footer(out);
    return out;
}

}  // namespace torc
