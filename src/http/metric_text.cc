#include "http/metric_text.h"

#include <fmt/format.h>

#include <cmath>

#include "base/text/readable.h"

namespace torc {
namespace {

std::string number(double value) {
    if (value == std::floor(value) && std::abs(value) < 1e15) return fmt::format("{:.0f}", value);
    return fmt::format("{}", value);
}

}  // namespace

void MetricText::begin(std::string_view name, Kind kind, std::string_view help) {
    constexpr std::string_view kKinds[] = {"counter", "gauge", "histogram"};
    name_ = name;
    text_ += fmt::format("# HELP {} {}\n# TYPE {} {}\n", name, help, name, kKinds[static_cast<size_t>(kind)]);
}

void MetricText::line(std::string_view suffix, const Labels& labels, double value) {
    text_ += name_;
    text_ += suffix;
    char before = '{';
    for (const auto& [name, of] : labels) {
        text_ += fmt::format("{}{}=\"{}\"", before, name, readable_for_quotes(of));
        before = ',';
    }
    if (!labels.empty()) text_ += '}';
    text_ += fmt::format(" {}\n", number(value));
}

void MetricText::histogram(const std::vector<std::pair<double, uint64_t>>& buckets, uint64_t count,
                           double sum, const Labels& labels) {
    const auto bucket = [&](std::string_view upto, uint64_t at_most) {
        Labels all = labels;
        all.emplace_back("le", upto);
        line("_bucket", all, static_cast<double>(at_most));
    };
    for (const auto& [upto, at_most] : buckets) bucket(number(upto), at_most);
    bucket("+Inf", count);
    line("_sum", labels, sum);
    line("_count", labels, static_cast<double>(count));
}

}  // namespace torc
