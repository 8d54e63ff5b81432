#include "engine/check/table_check.h"

#include <fmt/format.h>

#include "engine/check/directory_tables.h"
#include "engine/table/table_verifier.h"

namespace torc {
namespace {

Result<std::vector<std::string>> damage_of_table(Disk& disk, const DirectoryFiles& files,
                                                 const DirectoryTable& table, CheckReport& report) {
    if (!table.problem.empty()) return std::vector{table.problem};
    TableFiles tables(disk, table_options_of(files));
    const auto opened = Table::open(tables, table.listed.id);
    if (!opened) return fail(opened.error());
    TableVerifier verifier(*opened);
    if (auto done = verifier.step(UINT64_MAX); !done) return fail(done.error());
    const TableFindings& findings = verifier.findings();
    report.records += findings.entries;
    report.bytes += (*opened)->file_bytes();

    std::vector<std::string> lines;
    lines.reserve(findings.damaged_blocks.size());
    for (const TableRange& range : findings.damaged_blocks)
        lines.push_back(fmt::format("{}: a block of {} is damaged", table.path, describe_table_range(range)));
    for (const TableRange& range : (*opened)->footer().damage)
        lines.push_back(
            fmt::format("{}: an earlier table lost a block of {}", table.path, describe_table_range(range)));
    if (findings.damaged_values != 0)
        lines.push_back(fmt::format("{}: {} values were already damaged in the log", table.path,
                                    findings.damaged_values));
    for (const std::string& flaw : findings.flaws)
        lines.push_back(fmt::format("{}: the {} is damaged; no data is lost by that", table.path, flaw));
    return lines;
}

}  // namespace

Result<void> check_table(Disk& disk, const DirectoryFiles& files, const DirectoryTable& table,
                         CheckReport& report) {
    auto lines = damage_of_table(disk, files, table, report);
    if (!lines) return fail(lines.error());
    ++report.tables;
    if (!lines->empty()) report.damaged_tables.push_back(table.listed.id);
    report.damages += lines->size();
    for (std::string& line : *lines) report.findings.push_back({true, std::move(line)});
    return {};
}

}  // namespace torc
