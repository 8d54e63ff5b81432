#include "types/hash/field_expiries.h"

#include <algorithm>

#include "base/bytes/coding.h"

namespace torc {
namespace {

constexpr size_t kBoundAt = 9, kNoneBeforeAt = 29, kKeptAt = 37, kFieldsAt = 41;

int64_t time_of(const std::optional<double>& score) {
    return score ? static_cast<int64_t>(*score) : kNoExpiry;
}

}  // namespace

FieldExpiries::FieldExpiries(PageSet& pages, PageNumber field_pages)
    : kept_(field_pages), of_fields_(pages, kept_, kept_), of_times_(pages, kept_ + 1), times_(of_times_) {}

FieldExpiries::FieldExpiries(PageSet& pages, std::string_view record)
    : kept_(load_le<PageNumber>(record.data() + kKeptAt)),
      of_fields_(pages, kept_, kept_),
      of_times_(pages, kept_ + 1),
      times_(of_times_, times_record(record)),
      none_before_ms_(load_le<int64_t>(record.data() + kNoneBeforeAt)) {}

std::string_view FieldExpiries::fields_record(std::string_view record) {
    return record.substr(kFieldsAt, record.size() - kFieldsAt - PagedZset::kRecordBytes);
}

std::string_view FieldExpiries::record(const Fields& fields) {
    const size_t expiring = times_.size();
    const std::string_view times = times_.record(0);
    const PageNumber turns =
        std::max(fields.pages - std::min(fields.pages, kept_), load_le<PageNumber>(times.data() + kBoundAt));
    const bool all_expire = expiring != 0 && expiring == fields.count;
    record_ = fields.record.substr(0, kBoundAt);
    append_le<PageNumber>(record_, kept_ + 2 * turns);
    append_le<int64_t>(record_, all_expire ? time_of(at_rank(expiring - 1).score) : kNoExpiry);
    append_le<int64_t>(record_, kNoExpiry);
    append_le<int64_t>(record_, expiring != 0 ? time_of(at_rank(0).score) : INT64_MAX);
    append_le<PageNumber>(record_, kept_);
    record_ += fields.record;
    record_ += times;
    return record_;
}

ZsetElement FieldExpiries::at_rank(size_t rank) const {
    const PagedZset::Run run = times_.run_at(rank);
    return ZsetValue(run.elements).at(rank - run.first);
}

std::vector<std::string> FieldExpiries::names(size_t max_bytes) const {
    std::vector<std::string> found;
    for (size_t bytes = 0; found.size() < times_.size() && bytes < max_bytes;) {
        const ZsetValue run(times_.run_at(found.size()).elements);
        for (size_t i = 0; i < run.size(); ++i)
            bytes += sizeof(std::string) + found.emplace_back(run.at(i).member).size();
    }
    return found;
}

void FieldExpiries::read_ranks(size_t first, size_t end) const {
    while (first < std::min<size_t>(end, times_.size())) {
        const PagedZset::Run run = times_.run_at(first);
        first = std::max<size_t>(first + 1, run.first + ZsetValue(run.elements).size());
    }
}

int64_t FieldExpiries::of(std::string_view name) const {
    return time_of(times_.score(name));
}

size_t FieldExpiries::expired_by(int64_t now_ms) const {
    return now_ms < none_before_ms_ ? 0 : times_.up_to(static_cast<double>(now_ms));
}

int64_t FieldExpiries::set(std::string_view name, int64_t at_ms) {
    const int64_t before_ms = of(name);
    if (at_ms == before_ms) return before_ms;
    if (at_ms == kNoExpiry) {
        times_.erase(name);
    } else {
        constexpr int64_t kLatestExactMs = int64_t{1} << 53;  // RESTORE may bring any number
        times_.put(name, static_cast<double>(std::min(at_ms, kLatestExactMs)));
        none_before_ms_ = std::min(none_before_ms_, at_ms);
    }
    return before_ms;
}

}  // namespace torc
