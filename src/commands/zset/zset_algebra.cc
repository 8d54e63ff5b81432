// Unions, intersections and differences of sorted sets and sets; a member of a set has the score 1.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/large_values.h"
#include "commands/zset/stored_zset.h"
#include "resp/number.h"
#include "types/common/page_stream.h"
#include "types/hash/set_value.h"
#include "types/member_numbers.h"

namespace torc {
namespace {
namespace zset_algebra_cc {

/// An input of ZUNION, ZINTER or ZDIFF: a sorted set, a set whose members score 1, or a missing key.
class ScoredSource {
  public:
    double weight = 1;

    /// Returns nothing after replying with WRONGTYPE.
    static std::optional<ScoredSource> find(Call& call, std::string_view key) {
        ScoredSource source;
        const auto value = call.keys.find(key);
        if (!value) return source;
        PageSet* const pages = named_pages(call.keys, key, value->bytes);
        if (value->type == ValueType::zset) {
            source.zset_ = ZsetValue(value->bytes, pages);
        } else if (value->type == ValueType::set) {
            source.set_ = std::make_unique<SetValue>(value->bytes, pages);
        } else {
            return call.refuse(errors::kWrongType);
        }
        return source;
    }

    size_t size() const { return set_ ? set_->size() : zset_.size(); }
    /// Null unless it is in pages.
    PageSet* pages() const { return set_ ? set_->pages() : zset_.pages(); }

    /// Calls visit(member, score) for each element until it returns false. The members live as long as this,
    /// unless the stream is on.
    template <class Visit>
    void walk(const PageStream& stream, const Visit& visit) {
        if (!set_) return zset_.walk_while(0, zset_.size(), false, visit);
        if (stream.is_on())
            return set_->walk_while([&](std::string_view member) { return visit(member, 1); });
        // A set's members are copied, since it formats integers into a temporary buffer.
        if (members_.empty()) set_->walk([this](std::string_view member) { members_.emplace_back(member); });
        for (const std::string& member : members_)
            if (!visit(member, 1)) return;
    }

    /// Makes score() fast when it will be asked often. Not while a PageStream is on.
    void expect_lookups(size_t count) {
        constexpr size_t kSmall = 512;
        constexpr size_t kFew = 256;
        constexpr size_t kManyInPages = 8;  // elements per lookup
        if (set_ || zset_.size() <= kSmall || count <= kFew) return;
        if (zset_.is_paged() && count < zset_.size() / kManyInPages) return;
        numbers_.emplace(zset_.size());
        scores_.reserve(zset_.size());
        zset_.walk(0, zset_.size(), false, [this](std::string_view member, double score) {
            numbers_->add(member);
            scores_.push_back(score);
        });
    }
    std::optional<double> score(std::string_view member) {
        if (set_) return set_->contains(member) ? std::optional(1.0) : std::nullopt;
        if (!numbers_) return zset_.score(member);
        const auto number = numbers_->find(member);
        if (!number) return std::nullopt;
        return scores_[*number];
    }

  private:
    ScoredSource() = default;

    ZsetValue zset_;
    std::unique_ptr<SetValue> set_;
    std::vector<std::string> members_;      // copied from set_ on demand
    std::optional<MemberNumbers> numbers_;  // indexes into scores_, for many lookups
    std::vector<double> scores_;
};

enum class Operation : uint8_t { union_, inter, diff };
enum class Aggregate : uint8_t { sum, min, max, count };

constexpr uint64_t kTriedForLimit = 1000;

struct AlgebraOptions {
    Aggregate aggregate = Aggregate::sum;
    bool with_scores = false;
    uint64_t limit = 0;  // of ZINTERCARD; 0: none
};

/// Distinguishes the variants of an operation, such as ZINTER, ZINTERSTORE and ZINTERCARD.
struct AlgebraForm {
    Operation operation;
    bool stores = false;
    bool counts = false;
};

/// COUNT adds up the weights, whatever the scores are.
double weighted(Aggregate how, double score, double weight) {
    if (how == Aggregate::count) return weight;
    const double product = score * weight;
    return std::isnan(product) ? 0 : product;
}

double aggregated(Aggregate how, double a, double b) {
    if (how == Aggregate::min) return std::min(a, b);
    if (how == Aggregate::max) return std::max(a, b);
    const double sum = a + b;
    return std::isnan(sum) ? 0 : sum;  // opposite infinities give NaN
}

/// Finds the keys that follow numkeys at args[at]. Returns nothing after replying with an error.
std::optional<std::vector<ScoredSource>> find_sources(Call& call, size_t at) {
    const auto number = parse_integer(call.args[at]);
    if (!number) return call.refuse(errors::kNotInteger);
    if (*number < 1)
        return call.refuse(
            fmt::format("ERR at least 1 input key is needed for '{}' command", call.spec.name));
    if (static_cast<uint64_t>(*number) > call.args.size() - at - 1) return call.refuse(errors::kSyntax);
    std::vector<ScoredSource> sources;
    sources.reserve(static_cast<size_t>(*number));
    for (const std::string_view key : call.args.subspan(at + 1, static_cast<size_t>(*number))) {
        auto source = ScoredSource::find(call, key);
        if (!source) return std::nullopt;
        sources.push_back(std::move(*source));
    }
    return sources;
}

/// Parses the options, and stores the weights in the sources. Returns nothing after replying with an error.
std::optional<AlgebraOptions> algebra_options(Call& call, size_t at, const AlgebraForm& form,
                                              std::vector<ScoredSource>& sources) {
    AlgebraOptions options;
    const bool combines = form.operation != Operation::diff && !form.counts;
    while (at < call.args.size()) {
        const std::string_view word = call.args[at];
        const size_t behind = call.args.size() - at - 1;
        if (combines && behind >= sources.size() && word_is(word, "weights")) {
            for (ScoredSource& source : sources) {
                const auto weight = parse_score(call.args[++at]);
                if (!weight) return call.refuse("ERR weight value is not a float");
                source.weight = *weight;
            }
        } else if (combines && behind >= 1 && word_is(word, "aggregate")) {
            const std::string_view how = call.args[++at];
            if (word_is(how, "sum"))
                options.aggregate = Aggregate::sum;
            else if (word_is(how, "min"))
                options.aggregate = Aggregate::min;
            else if (word_is(how, "max"))
                options.aggregate = Aggregate::max;
            else if (word_is(how, "count"))
                options.aggregate = Aggregate::count;
            else
                return call.refuse(errors::kSyntax);
        } else if (!form.stores && !form.counts && word_is(word, "withscores")) {
            options.with_scores = true;
        } else if (form.counts && behind >= 1 && word_is(word, "limit")) {
            const auto limit = parse_integer(call.args[++at]);
            if (!limit || *limit < 0) return call.refuse("ERR LIMIT can't be negative");
            options.limit = static_cast<uint64_t>(*limit);
        } else {
            return call.refuse(errors::kSyntax);
        }
        ++at;
    }
    return options;
}

std::vector<ZsetElement> unite(std::vector<ScoredSource>& sources, Aggregate aggregate, PageStream& stream) {
    size_t max_count = 0;
    for (const ScoredSource& source : sources) max_count += stream.is_on() ? 0 : source.size();
    MemberNumbers members(max_count);
    std::vector<ZsetElement> elements;
    elements.reserve(max_count);
    for (ScoredSource& source : sources) {
        source.walk(stream, [&](std::string_view member, double score) {
            score = weighted(aggregate, score, source.weight);
            if (stream.is_on() && !members.find(member)) member = stream.keep(member);
            const auto [number, is_new] = members.add(member);
            if (is_new)
                elements.push_back({member, score});
            else
                elements[number].score = aggregated(aggregate, elements[number].score, score);
            return true;
        });
    }
    return elements;
}

/// Calls found(member, score) for each common element until it returns false. The smallest source comes
/// first.
template <class Found>
void intersect(std::vector<ScoredSource>& sources, const AlgebraOptions& options, const PageStream& stream,
               const Found& found) {
    const Aggregate aggregate = options.aggregate;
    ScoredSource& smallest = sources[0];
    // A limit is often reached before an index would pay off.
    const uint64_t unprepared = options.limit != 0 ? kTriedForLimit : 0;
    uint64_t tried = 0;
    smallest.walk(stream, [&](std::string_view member, double first_score) {
        if (tried++ == unprepared && !stream.is_on())
            for (size_t i = 1; i < sources.size(); ++i) sources[i].expect_lookups(smallest.size());
        double score = weighted(aggregate, first_score, smallest.weight);
        for (size_t i = 1; i < sources.size(); ++i) {
            const auto other = sources[i].score(member);
            if (!other) return true;
            score = aggregated(aggregate, score, weighted(aggregate, *other, sources[i].weight));
        }
        return found(member, score);
    });
}

template <class Found>
void subtract(std::vector<ScoredSource>& sources, const PageStream& stream, const Found& found) {
    for (size_t i = 1; i < sources.size() && !stream.is_on(); ++i)
        sources[i].expect_lookups(sources[0].size());
    sources[0].walk(stream, [&](std::string_view member, double score) {
        const auto has = [member](ScoredSource& source) { return source.score(member).has_value(); };
        return std::any_of(sources.begin() + 1, sources.end(), has) || found(member, score);
    });
}

/// Sums of floating point numbers depend on their order; this one is redis-server's.
void sort_by_size(std::vector<ScoredSource>& sources) {
    std::ranges::stable_sort(sources, {}, &ScoredSource::size);
}

int64_t count_common(std::vector<ScoredSource>& sources, const AlgebraOptions& options) {
    sort_by_size(sources);
    PageStream stream;
    for (const ScoredSource& source : sources) stream.include(source.pages());
    uint64_t count = 0;
    intersect(sources, options, stream, [&](std::string_view, double) { return ++count != options.limit; });
    return static_cast<int64_t>(count);
}

/// The members live as long as the sources and the stream do.
std::vector<ZsetElement> calculate(Operation operation, std::vector<ScoredSource>& sources,
                                   const AlgebraOptions& options, PageStream& stream) {
    if (operation != Operation::diff) sort_by_size(sources);
    for (const ScoredSource& source : sources) stream.include(source.pages());
    std::vector<ZsetElement> elements;
    const auto add = [&](std::string_view member, double score) {
        elements.push_back({stream.keep(member), score});
        return true;
    };
    if (operation == Operation::union_)
        elements = unite(sources, options.aggregate, stream);
    else if (operation == Operation::diff)
        subtract(sources, stream, add);
    else
        intersect(sources, options, stream, add);
    stream.end();
    return elements;
}

void reply_elements(Call& call, std::vector<ZsetElement>& elements, bool with_scores) {
    std::sort(elements.begin(), elements.end());
    const bool pairs = with_scores && call.reply.resp3();
    call.reply.array(with_scores && !pairs ? elements.size() * 2 : elements.size());
    for (const ZsetElement& element : elements) {
        if (pairs) call.reply.array(2);
        call.reply.bulk(element.member);
        if (with_scores) call.reply.double_(element.score);
    }
}

void combine(Call& call, const AlgebraForm& form) {
    const size_t numkeys_at = form.stores ? 2 : 1;
    auto sources = find_sources(call, numkeys_at);
    if (!sources) return;
    const auto options = algebra_options(call, numkeys_at + 1 + sources->size(), form, *sources);
    if (!options) return;
    if (form.counts) return call.reply.integer(count_common(*sources, *options));
    PageStream stream;
    std::vector<ZsetElement> elements = calculate(form.operation, *sources, *options, stream);
    const auto count = static_cast<int64_t>(elements.size());
    if (!form.stores) return reply_elements(call, elements, options->with_scores);
    ZsetValue result;
    result.assign(std::move(elements));
    if (store_zset(call, call.args[1], result, kNoExpiry)) call.reply.integer(count);
}

template <Operation kOperation>
void reply_combined(Call& call) {
    combine(call, {kOperation});
}
template <Operation kOperation>
void store_combined(Call& call) {
    combine(call, {.operation = kOperation, .stores = true});
}
void zintercard(Call& call) {
    combine(call, {.operation = Operation::inter, .counts = true});
}

constexpr KeySpec kSources[] = {
    {.flags = kKeyRO | kKeyAccess, .find = KeySpec::Find::keynum, .keynum_index = 0, .keynum_first = 1}};
constexpr KeySpec kTargetAndSources[] = {
    {.flags = kKeyOW | kKeyUpdate},
    {.flags = kKeyRO | kKeyAccess,
     .begin_index = 2,
     .find = KeySpec::Find::keynum,
     .keynum_index = 0,
     .keynum_first = 1},
};
constexpr uint64_t kReadFlags = kReadonly | kMovableKeys;
constexpr uint64_t kStores = kWrite | kDenyOom | kMovableKeys;
constexpr uint64_t kReadSlow = kCatRead | kCatSortedSet | kCatSlow;
constexpr uint64_t kWriteSlow = kCatWrite | kCatSortedSet | kCatSlow;

constexpr CommandSpec kCommands[] = {
    {"zdiff", -3, kReadFlags, kReadSlow, kSources, reply_combined<Operation::diff>},
    on_write({"zdiffstore", -4, kStores, kWriteSlow, kTargetAndSources, store_combined<Operation::diff>},
             overwriting({'z', "zdiffstore"}), replicate_values),
    {"zinter", -3, kReadFlags, kReadSlow, kSources, reply_combined<Operation::inter>},
    {"zintercard", -3, kReadFlags, kReadSlow, kSources, zintercard},
    on_write({"zinterstore", -4, kStores, kWriteSlow, kTargetAndSources, store_combined<Operation::inter>},
             overwriting({'z', "zinterstore"}), replicate_values),
    {"zunion", -3, kReadFlags, kReadSlow, kSources, reply_combined<Operation::union_>},
    on_write({"zunionstore", -4, kStores, kWriteSlow, kTargetAndSources, store_combined<Operation::union_>},
             overwriting({'z', "zunionstore"}), replicate_values),
};

}  // namespace zset_algebra_cc
}  // namespace

std::span<const CommandSpec> zset_algebra_commands() {
    return zset_algebra_cc::kCommands;
}

}  // namespace torc
