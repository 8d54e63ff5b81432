// Writes Prometheus' text exposition format, version 0.0.4: for each metric two comment lines, then a line
// for each value, told apart by labels.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace torc {

class MetricText {
  public:
    static constexpr std::string_view kContentType = "text/plain; version=0.0.4; charset=utf-8";
    enum class Kind : uint8_t { counter, gauge, histogram };
    /// Values may be any bytes.
    using Labels = std::vector<std::pair<std::string_view, std::string_view>>;

    /// Begins a metric, to which the following values belong. Each name may be used once.
    void begin(std::string_view name, Kind kind, std::string_view help);
    void value(double value, const Labels& labels = {}) { line("", labels, value); }
    /// Writes a histogram: its cumulative buckets in ascending order, its count and its sum.
    void histogram(const std::vector<std::pair<double, uint64_t>>& buckets, uint64_t count, double sum,
                   const Labels& labels);

    const std::string& text() const { return text_; }

  private:
    void line(std::string_view suffix, const Labels& labels, double value);

    std::string text_;
    std::string name_;
};

}  // namespace torc
