#include "tools/restore/restore_report.h"

#include <fmt/format.h>

namespace torc {
namespace {

struct ReportLine {
    NamedCount RestoreReport::* count;
    std::string_view done, planned;
};
constexpr ReportLine kReportLines[] = {
    {&RestoreReport::written, "keys restored", "keys would be created"},
    {&RestoreReport::replaced, "keys overwritten", "keys would be overwritten"},
    {&RestoreReport::unchanged, "keys are the same in the target", "keys are the same in the target"},
    {&RestoreReport::kept, "keys exist in the target and were kept (--replace overwrites them)",
     "keys differ in the target and would be kept (--replace overwrites them)"},
    {&RestoreReport::deleted, "other keys deleted", "other keys would be deleted"},
    {&RestoreReport::expired, "keys have expired since and were skipped",
     "keys have expired since and would be skipped"},
    {&RestoreReport::damaged, "keys are damaged and were left out", "keys are damaged and would be left out"},
    {&RestoreReport::refused, "refused by the target", "refused by the target"},
    {&RestoreReport::libraries_written, "libraries of functions restored",
     "libraries of functions would be restored"},
    {&RestoreReport::libraries_kept,
     "libraries differ in the target and were kept (--replace overwrites them)",
     "libraries differ in the target and would be kept (--replace overwrites them)"},
    {&RestoreReport::libraries_deleted, "other libraries deleted", "other libraries would be deleted"},
    {&RestoreReport::indexes_written, "search indexes restored", "search indexes would be restored"},
    {&RestoreReport::indexes_kept,
     "search indexes or aliases differ in the target and were kept (--replace overwrites them)",
     "search indexes or aliases differ in the target and would be kept (--replace overwrites them)"},
    {&RestoreReport::indexes_deleted, "other search indexes or aliases deleted",
     "other search indexes or aliases would be deleted"},
    {&RestoreReport::users_written, "ACL users restored", "ACL users would be restored"},
    {&RestoreReport::prefixes_written, "prefixes made linearizable", "prefixes would be made linearizable"},
    {&RestoreReport::settings_written,
     "settings restored on all nodes until their next start (put them into the configuration files)",
     "settings would be restored on all nodes until their next start"},
    {&RestoreReport::rules_written, "co-location commands sent", "co-location commands would be sent"},
    {&RestoreReport::setup_missing,
     "parts of the setup are missing in the target (--setup add restores them)",
     "parts of the setup are missing in the target (--setup add restores them)"},
    {&RestoreReport::setup_kept,
     "parts of the setup differ in the target and were kept (--setup replace overwrites them)",
     "parts of the setup differ in the target and would be kept (--setup replace overwrites them)"},
    {&RestoreReport::setup_refused,
     "parts of the setup were refused by the target (--setup skip leaves them out)",
     "parts of the setup were refused by the target (--setup skip leaves them out)"},
};

}  // namespace

void NamedCount::add(unsigned db, std::string_view name, std::string_view remark) {
    constexpr size_t kMaxNameBytes = 100;
    ++count;
    if (examples.size() == kMaxExamples) return;
    std::string& text = examples.emplace_back(fmt::format("{:?}", name.substr(0, kMaxNameBytes)));
    if (db != 0) text += fmt::format(" in database {}", db);
    if (!remark.empty()) text += fmt::format(" ({})", remark);
}

void NamedCount::add(const NamedCount& other) {
    count += other.count;
    for (const std::string& example : other.examples)
        if (examples.size() < kMaxExamples) examples.push_back(example);
}

bool RestoreReport::admits(unsigned db, std::string_view key, const PastValue& value) {
    if (value.state == PastValue::State::expired) expired.add(db, key);
    if (value.state == PastValue::State::damaged) damaged.add(db, key);
    expired_fields += value.expired_fields;
    return value.state == PastValue::State::present;
}

void RestoreReport::add(const RestoreReport& other) {
    for (const ReportLine& line : kReportLines) (this->*line.count).add(other.*line.count);
    expired_fields += other.expired_fields;
    remarks.insert(remarks.end(), other.remarks.begin(), other.remarks.end());
}

std::vector<std::string> RestoreReport::lines(bool is_dry_run) const {
    std::vector<std::string> lines;
    for (const ReportLine& line : kReportLines) {
        const NamedCount& named = this->*line.count;
        if (named.count == 0 && &named != &written) continue;
        std::string& text =
            lines.emplace_back(fmt::format("{} {}", named.count, is_dry_run ? line.planned : line.done));
        if (named.examples.empty() || &named == &unchanged || (&named == &written && !is_dry_run)) continue;
        text += fmt::format(": {}{}", fmt::join(named.examples, ", "),
                            named.count > named.examples.size() ? ", ..." : "");
    }
    if (expired_fields != 0)
        lines.push_back(fmt::format("{} fields of hashes have expired since and {} skipped", expired_fields,
                                    is_dry_run ? "would be" : "were"));
    lines.insert(lines.end(), remarks.begin(), remarks.end());
    return lines;
}

}  // namespace torc
