#include "rdb/module_payload.h"

#include <algorithm>

#include "rdb/json_payload.h"
#include "rdb/module_data.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

constexpr unsigned kJsonVersions[] = {kJsonNodeEncoding, kJsonIndexedEncoding, kJsonTextEncoding,
                                      kJsonCborEncoding};
constexpr unsigned kBloomVersions[] = {kOldestBloomVersion, kNewestBloomVersion};

constexpr ModuleFormat kModuleFormats[] = {
    {.type = ValueType::json,
     .versions = kJsonVersions,
     .written_version = kJsonTextEncoding,
     .read = read_json_fields,
     .append = append_json_fields,
     .send_pieces = send_json_pieces},
    {.type = ValueType::bloom,
     .versions = kBloomVersions,
     .written_version = kNewestBloomVersion,
     .read = read_bloom_fields,
     .append = append_bloom_fields,
     .piece = bloom_piece,
     .is_unsupported = has_narrow_bloom_hashes},
};

/// Reads up to the type's fields. Returns 0 if the payload has no module value.
uint64_t read_module_id(PayloadReader& in, std::string_view payload) {
    return read_payload_type(in, dialect_of_payload(payload)) == kModuleType ? in.length() : 0;
}

}  // namespace

const ModuleFormat* module_format_of(ValueType type) {
    const auto* const format = std::ranges::find(kModuleFormats, type, &ModuleFormat::type);
    return format == std::ranges::end(kModuleFormats) ? nullptr : format;
}

const ModuleFormat* module_format(uint64_t id) {
    for (const ModuleFormat& format : kModuleFormats)
        for (const unsigned version : format.versions)
            if (id == module_type_id(type_row(format.type).name, version)) return &format;
    return nullptr;
}

const ModuleFormat* module_format_in(std::string_view payload) {
    if (payload.size() <= kPayloadFooterBytes) return nullptr;
    PayloadReader in(payload);
    return module_format(read_module_id(in, payload));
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
    const uint64_t id = read_module_id(in, payload);
    const ModuleFormat* const format = module_format(id);
    if (format == nullptr || format->type != ValueType::bloom) return std::nullopt;
    auto packed = PackedBloom::read(in, module_type_version(id));
    if (!read_module_end(in)) return std::nullopt;
    return packed;
}

std::string dump_module_value(std::string_view record, bool compress, PageSet* pages) {
    std::string out(1, static_cast<char>(kModuleType));
    if (const ModuleFormat* const format = module_format_of(type_by_layout(record))) {
        append_length(out, module_type_id(type_row(format->type).name, format->written_version));
        format->append(out, record, compress, pages);
    } else {
        append_length(out, module_type_id("unknown--", 0));
    }
    append_module_end(out);
    append_payload_footer(out);
    return out;
}

}  // namespace torc
