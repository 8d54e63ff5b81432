#include <fmt/format.h>

#include <algorithm>
#include <boost/range/join.hpp>

#include "base/random/secure_random.h"
#include "engine/check/directory_check.h"
#include "engine/check/directory_files.h"
#include "engine/check/directory_repair.h"
#include "tools/command.h"
#include "tools/progress_bar.h"
#include "tools/state_files.h"

namespace torc {

namespace {

Result<CheckReport> check_with_bar(const DirectoryFiles& files) {
    ProgressBar bar("checking");
    return check_directory(posix_disk(), files, [&](double part) { bar.show(part); });
}

/// Prints the findings and their sum, and returns the exit code.
int report_findings(const CheckReport& report, const std::vector<CheckFinding>& of_state_files) {
    for (const auto& finding : boost::join(report.findings, of_state_files))
        fmt::print("{}: {}\n", finding.damage ? "DAMAGE" : "note", finding.text);
    const uint64_t damages =
        report.damages + static_cast<uint64_t>(std::ranges::count_if(of_state_files, &CheckFinding::damage));
    const std::string tables = report.tables == 0 ? "" : fmt::format("{} tables, ", report.tables);
    fmt::print("{} segments, {}{} records, {} bytes: {}\n", report.segments, tables, report.records, report.bytes,
               damages == 0 ? "all good" : fmt::format("{} damages", damages));
    return damages == 0 ? 0 : kExitDamaged;
}

}  // namespace

int run_check(const std::vector<std::string>& arguments) {
    const auto parsed = parse_directory_arguments(arguments, "--repair");
    if (!parsed) return report_failure("check", parsed.error());
    const bool repair = parsed->has_flag;
    const auto lock = lock_at_rest(parsed->directory, repair);
    if (!lock) return report_failure("check", lock.error());
    const auto files = read_directory(posix_disk(), parsed->directory);
    if (!files) return report_failure("check", files.error());
    const auto report = check_with_bar(*files);
    if (!report) return report_failure("check", report.error());
    const std::vector<CheckFinding> of_state_files = check_state_files(posix_disk(), *files);
    const int exit_code = report_findings(*report, of_state_files);
    if (report->clean()) return exit_code;
    if (!repair) {
        fmt::print("`torc check --repair {}` keeps every good record and sets the damaged files aside.\n",
                   parsed->directory);
        return kExitDamaged;
    }

    const uint64_t random = secure_random_seed();
    const auto repaired = repair_directory(posix_disk(), parsed->directory, *files, *report, random);
    if (!repaired) return report_failure("check", repaired.error());
    for (const auto& line : repaired->lines) fmt::print("{}\n", line);
    fmt::print("repaired: {} records lost{}; the originals are in {}\n", repaired->lost_records,
               repaired->may_have_lost_more ? ", besides any that were too damaged to count" : "",
               repaired->set_aside);

    const auto files_now = read_directory(posix_disk(), parsed->directory);
    if (!files_now) return report_failure("check", files_now.error());
    const auto report_now = check_with_bar(*files_now);
    if (!report_now) return report_failure("check", report_now.error());
    return report_findings(*report_now, of_state_files);
}

}  // namespace torc
