#include "tools/backup/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "base/bytes/coding.h"
#include "base/bytes/varint.h"
#include "engine/archive/envelope.h"
#include "engine/format/segment_file.h"

namespace torc {
namespace {

constexpr std::string_view kCatalogMagic = "TORCCTLG", kCatalogPrefix = "catalog-";

std::string catalog_name(uint64_t number) {
    return fmt::format("{}{:010}", kCatalogPrefix, number);
}

/// Ascending.
Result<std::vector<uint64_t>> catalog_numbers(Disk& disk, const std::string& directory) {
    const auto names = disk.list(directory);
    if (!names) return fail(names.error());
    std::vector<uint64_t> numbers;
    for (const std::string& name : *names) {
        if (!name.starts_with(kCatalogPrefix)) continue;
        uint64_t number = 0;
        std::from_chars(name.data() + kCatalogPrefix.size(), name.data() + name.size(), number);
        if (name == catalog_name(number)) numbers.push_back(number);
    }
    std::ranges::sort(numbers);
    return numbers;
}

std::optional<CatalogChain> read_catalog_chain(ByteReader& from) {
    CatalogChain entry;
    entry.node = from.fixed<uint64_t>();
    entry.run_id = from.fixed<uint64_t>();
    entry.address = from.text();
    const std::string_view factors = from.text();
    entry.prefix_factors.assign(factors.begin(), factors.end());
    auto chain = read_chain(from);
    if (!chain || chain->bases.empty()) return std::nullopt;
    entry.chain = std::move(*chain);
    for (const ChainFile& file : entry.chain.files()) {
        const FileChecksum checksum{from.fixed<uint64_t>(), from.fixed<uint8_t>() != 0};
        if (!entry.checksums.emplace(file.name, checksum).second) return std::nullopt;
    }
    return entry;
}

}  // namespace

std::string encode_catalog(const Catalog& catalog) {
    std::string body;
    append_le(body, catalog.number);
    append_le(body, static_cast<uint8_t>(catalog.is_cluster));
    append_le(body, catalog.source_id);
    append_varint(body, catalog.chains.size());
    for (const CatalogChain& entry : catalog.chains) {
        append_le(body, entry.node);
        append_le(body, entry.run_id);
        append_text(body, entry.address);
        append_text(body, std::string(entry.prefix_factors.begin(), entry.prefix_factors.end()));
        append_chain(body, entry.chain);
        for (const ChainFile& file : entry.chain.files()) {
            const FileChecksum& checksum = entry.checksums.at(file.name);
            append_le(body, checksum.value);
            append_le(body, static_cast<uint8_t>(checksum.has_damage));
        }
    }
    return wrap_in_envelope(kCatalogMagic, body);
}

Result<Catalog> decode_catalog(std::string_view bytes, const std::string& path) {
    const auto body = open_envelope(kCatalogMagic, bytes, path);
    if (!body) return fail(body.error());
    ByteReader from(*body);
    Catalog catalog;
    catalog.number = from.fixed<uint64_t>();
    catalog.is_cluster = from.fixed<uint8_t>() != 0;
    catalog.source_id = from.fixed<uint64_t>();
    for (uint64_t left = from.varint(); left != 0 && from.ok(); --left) {
        if (auto entry = read_catalog_chain(from))
            catalog.chains.push_back(std::move(*entry));
        else
            from.fail();
    }
    if (!from.ok() || !from.at_end()) return fail(ErrorKind::corrupt, path + ": malformed");
    return catalog;
}

Result<Catalog> load_catalog(Disk& disk, const std::string& directory) {
    const auto numbers = catalog_numbers(disk, directory);
    if (!numbers) return fail(numbers.error());
    if (numbers->empty())
        return fail(ErrorKind::not_found, directory + " has no catalog: no backup has been completed there");
    const std::string path = path_in(directory, catalog_name(numbers->back()));
    const auto bytes = read_file(disk, path);
    if (!bytes) return fail(bytes.error());
    auto catalog = decode_catalog(*bytes, path);
    if (catalog)
        catalog->number = numbers->back();
    else if (catalog.error().kind == ErrorKind::corrupt && numbers->size() > 1)
        catalog.error().message += ". Move it away to use the backup before it";
    return catalog;
}

Result<void> store_catalog(Disk& disk, const std::string& directory, Catalog& catalog, bool keeps_previous) {
    auto older = catalog_numbers(disk, directory);
    if (!older) return fail(older.error());
    catalog.number = older->empty() ? 1 : older->back() + 1;
    const std::string path = path_in(directory, catalog_name(catalog.number));
    if (auto stored = replace_file(disk, path, encode_catalog(catalog)); !stored) return stored;
    if (keeps_previous && !older->empty()) older->pop_back();
    for (const uint64_t number : *older)
        if (auto removed = disk.remove(path_in(directory, catalog_name(number))); !removed) return removed;
    return disk.sync_directory(directory);
}

}  // namespace torc
