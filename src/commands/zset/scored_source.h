// What ZUNION and its like read: a sorted set, a set, whose members all have the score 1, or no key.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/errors.h"
#include "commands/large_values.h"
#include "commands/zset/stored_zset.h"
#include "types/common/page_stream.h"
#include "types/hash/set_value.h"
#include "types/member_numbers.h"

namespace torc {

class ScoredSource {
  public:
    double weight = 1;

    /// Null when the key holds another type: the error has been replied.
    static std::optional<ScoredSource> find(Call& call, std::string_view key, unsigned traces) {
        ScoredSource source;
        const auto value = call.keys.look(key, traces);
        if (!value) return source;
        PageSet* const pages = named_pages(call.keys, key, value->bytes);
        if (value->type == ValueType::zset) {
            source.zset_ = ZsetValue(value->bytes, pages);
        } else if (value->type == ValueType::set) {
            source.set_ = std::make_unique<SetValue>(value->bytes, pages);
        } else {
            call.reply.error(errors::kWrongType);
            return std::nullopt;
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
        // A set shows its members for a moment only: integers are printed as they are visited.
        if (members_.empty()) set_->walk([this](std::string_view member) { members_.emplace_back(member); });
        for (const std::string& member : members_)
            if (!visit(member, 1)) return;
    }

    /// Makes score() fast when it will be asked often. Not while a PageStream is on.
    void expect_lookups(size_t count) {
        constexpr size_t kSmall = 512;
        constexpr size_t kFew = 256;
        constexpr size_t kManyInPages = 8;  // of so many elements one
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
    std::vector<std::string> members_;      // of the set, once they were asked for
    std::optional<MemberNumbers> numbers_;  // when many will be looked up, with
    std::vector<double> scores_;
};

}  // namespace torc
