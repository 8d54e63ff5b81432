#include "search/index/number_index.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "base/check.h"
#include "search/index/dense_numbers.h"

namespace torc {
namespace {
namespace number_index_cc {

constexpr size_t kMaxBucketEntries = 512;
constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr double kNone = std::numeric_limits<double>::quiet_NaN();

bool lies_in(const NumberRange& range, double value) {
    return (range.has_low ? value >= range.low : value > range.low) &&
           (range.has_high ? value <= range.high : value < range.high);
}

}  // namespace number_index_cc
}  // namespace

uint64_t NumberIndex::Bucket::bytes() const {
    constexpr uint64_t kNodeBytes = 96;
    return kNodeBytes + bytes_of_column(values) + bytes_of_column(documents);
}

uint64_t NumberIndex::bytes() const {
    return bytes_of_column(first_) + bytes_of_tree(others_) + bucket_bytes_;
}

void NumberIndex::set(DocumentNumber document, std::span<const double> values) {
    using namespace number_index_cc;
    for (auto other = others_.lower_bound({document, -kInfinity});
         other != others_.end() && other->first == document; other = others_.erase(other))
        erase({other->second, document});

    const std::optional<double> old = first_value(document);
    if (old != (values.empty() ? std::nullopt : std::optional(values[0])) && is_searched_) {
        if (old) erase({*old, document});
        if (!values.empty()) insert({values[0], document});
    }
    if (values.empty()) {
        if (old) first_[document] = kNone;
        return;
    }
    if (document >= first_.size()) resize_column(first_, size_t{document} + 1, kNone);
    first_[document] = values[0];
    if (!is_searched_) return;
    for (const double value : values)
        if (value != values[0] && others_.emplace(document, value).second) insert({value, document});
}

void NumberIndex::trim(DocumentNumber end) {
    if (end < first_.size()) resize_column(first_, end);
}

void NumberIndex::insert(Entry entry) {
    using namespace number_index_cc;
    if (buckets_.empty()) bucket_bytes_ = buckets_[{-kInfinity, 0}].bytes();
    Bucket& bucket = std::prev(buckets_.upper_bound(entry))->second;
    bucket_bytes_ -= bucket.bytes();
    const size_t size = bucket.values.size() + 1;
    resize_column(bucket.values, size, entry.first);
    resize_column(bucket.documents, size, entry.second);
    if (size >= kMaxBucketEntries) split(bucket);
    bucket_bytes_ += bucket.bytes();
}

void NumberIndex::split(Bucket& bucket) {
    std::vector<Entry> entries(bucket.values.size());
    for (size_t i = 0; i < entries.size(); ++i) entries[i] = {bucket.values[i], bucket.documents[i]};
    const auto middle = entries.begin() + std::ssize(entries) / 2;
    std::nth_element(entries.begin(), middle, entries.end());
    const auto bucket_of = [](std::span<const Entry> half) {
        Bucket made{std::vector<double>(half.size()), std::vector<DocumentNumber>(half.size())};
        for (size_t i = 0; i < half.size(); ++i) std::tie(made.values[i], made.documents[i]) = half[i];
        return made;
    };
    bucket = bucket_of({entries.begin(), middle});
    bucket_bytes_ += buckets_.emplace(*middle, bucket_of({middle, entries.end()})).first->second.bytes();
}

void NumberIndex::erase(Entry entry) {
    using number_index_cc::kMaxBucketEntries;
    const auto place = std::prev(buckets_.upper_bound(entry));
    Bucket& bucket = place->second;
    bucket_bytes_ -= bucket.bytes();
    const size_t last = bucket.values.size() - 1;
    size_t at = 0;
    while (at <= last && (bucket.documents[at] != entry.second || bucket.values[at] != entry.first)) ++at;
    TORC_CHECK(at <= last);
    bucket.values[at] = bucket.values[last];
    bucket.documents[at] = bucket.documents[last];
    resize_column(bucket.values, last);
    resize_column(bucket.documents, last);

    Bucket* const before = place == buckets_.begin() ? nullptr : &std::prev(place)->second;
    if (before == nullptr || (last > 0 && last + before->values.size() > kMaxBucketEntries / 2)) {
        bucket_bytes_ += bucket.bytes();
        return;
    }
    bucket_bytes_ -= before->bytes();
    before->values.insert(before->values.end(), bucket.values.begin(), bucket.values.end());
    before->documents.insert(before->documents.end(), bucket.documents.begin(), bucket.documents.end());
    bucket_bytes_ += before->bytes();
    buckets_.erase(place);
}

NumberIndex::Buckets::const_iterator NumberIndex::first_bucket_of(const NumberRange& range) const {
    if (buckets_.empty()) return buckets_.end();
    return std::prev(buckets_.upper_bound({range.low, range.has_low ? 0 : UINT32_MAX}));
}

bool NumberIndex::has_more_entries(std::span<const NumberRange> ranges, uint64_t count) const {
    uint64_t entries = 0;
    for (const NumberRange& range : ranges) {
        for (auto at = first_bucket_of(range); at != buckets_.end() && at->first.first <= range.high; ++at) {
            entries += at->second.values.size();
            if (entries > count) return true;
        }
    }
    return false;
}

void NumberIndex::collect(const NumberRange& range, const Test& test, DocumentSetBuilder& found) const {
    using namespace number_index_cc;
    std::array<DocumentNumber, kMaxBucketEntries> passed;
    for (auto next = first_bucket_of(range); next != buckets_.end() && next->first.first <= range.high;) {
        const auto& [lowest, bucket] = *next++;
        const double highest = next == buckets_.end() ? kInfinity : next->first.first;
        if (!test && lies_in(range, lowest.first) && lies_in(range, highest)) {
            found.add(bucket.documents);
            continue;
        }
        size_t count = 0;
        for (size_t i = 0; i < bucket.values.size(); ++i)
            if (lies_in(range, bucket.values[i]) && (!test || test(bucket.values[i])))
                passed[count++] = bucket.documents[i];
        found.add(std::span(passed).first(count));
    }
}

DocumentSet NumberIndex::find(std::span<const NumberRange> ranges, const DocumentSet& within,
                              const Test& test) const {
    using namespace number_index_cc;
    if (!is_searched_) return {};
    // Looking up a document's values costs about as much as collecting so many entries.
    const uint64_t entries_per_lookup = others_.empty() ? 8 : 64;
    const uint64_t lookup_cost = within.size() * entries_per_lookup;
    if (lookup_cost >= first_.size() + others_.size() || !has_more_entries(ranges, lookup_cost)) {
        DocumentSetBuilder found(static_cast<DocumentNumber>(first_.size()));
        for (const NumberRange& range : ranges) collect(range, test, found);
        return found.finish();
    }
    const auto passes = [&](double value) {
        return std::ranges::any_of(ranges, [&](const NumberRange& range) { return lies_in(range, value); }) &&
               (!test || test(value));
    };
    return within.filtered([&](DocumentNumber document) {
        if (document >= first_.size()) return false;
        if (passes(first_[document])) return true;
        for (auto other = others_.lower_bound({document, -kInfinity});
             other != others_.end() && other->first == document; ++other)
            if (passes(other->second)) return true;
        return false;
    });
}

}  // namespace torc
