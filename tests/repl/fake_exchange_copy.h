// A replica's copy for the tests of exchanges: a map from key to cell, where a cell is a string and joining
// two takes the larger. Calls can be made to answer "later".
#pragma once

#include <array>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/hashing/hash.h"
#include "base/random/rng.h"
#include "cluster/wire/slots.h"
#include "repl/merkle/exchange_answer.h"
#include "repl/merkle/key_range.h"

namespace torc {

/// The reply after one step: nothing for a refusal, and an empty string for "later".
inline std::optional<std::string> answer_exchange(ExchangeCopy& copy, std::string_view request) {
    ExchangeAnswer answer(request);
    if (answer.step(copy) == ExchangeAnswer::State::refused) return std::nullopt;
    return answer.reply();
}

class FakeExchangeCopy : public ExchangeCopy {
  public:
    size_t item_limit = ExchangeCopy::max_item_bytes();
    size_t max_item_bytes() const override { return item_limit; }

    /// A local write.
    void set(const std::string& key, const std::string& cell) {
        std::string& present = place_of(key)[key];
        const uint64_t before = present.empty() ? 0 : entry_hash(key, digest_of(present));
        forest_.update(key_slot(key), key, before, cell.empty() ? 0 : entry_hash(key, digest_of(cell)));
        present = cell;
        in_table_.erase(key);
        if (cell.empty()) place_of(key).erase(key);
    }
    /// All present keys count as being in a table until they are written again.
    void make_table() {
        has_table_ = true;
        for (const auto& [key, cell] : all()) in_table_.insert(key);
    }
    /// The answer to a StreamRequest, in pages of a hundred keys. It leaves out the keys that end in 7.
    std::string stream(const StreamRequest& request) const {
        const auto cells = all();
        StreamReply reply{request.cursor + 100 < cells.size() ? request.cursor + 100 : 0, {}};
        for (const auto& [key, cell] : cells | std::views::drop(request.cursor) | std::views::take(100))
            if (!key.ends_with('7')) reply.cells.push_back({key, cell});
        return encode(reply);
    }
    /// Gone without a trace, as an evicted key.
    void drop(const std::string& key) { set(key, ""); }

    std::map<std::string, std::string> all() const {
        std::map<std::string, std::string> out;
        for (const auto& [place, keys] : places_) out.insert(keys.begin(), keys.end());
        return out;
    }
    std::string cell(const std::string& key) const {
        const auto place = places_.find({key_slot(key), merkle_key_hash(key)});
        if (place == places_.end()) return "";
        const auto found = place->second.find(key);
        return found == place->second.end() ? "" : found->second;
    }

    /// Of the calls that can answer "later" the n-th from now does (1: the next), and then each n-th again
    /// when `repeat`. 0: none.
    void later_at(size_t n, bool repeat = false) {
        later_at_ = n;
        calls_ = 0;
        repeat_ = repeat;
    }
    /// One call in ten, by chance: one in n could meet the same call for ever.
    void later_now_and_then(uint64_t seed) { luck_.emplace(seed); }
    void always_later(bool on) { always_later_ = on; }
    size_t calls() const { return calls_; }

    const MerkleForest& forest() const override { return forest_; }
    ShardSize size(ShardId) const override { return {places_.size() * 10, has_table_}; }
    bool has_time() override { return items_per_step == 0 || ++items_ % items_per_step != 0; }
    bool list(const KeyRange& range, std::vector<KeyDigest>& out) override {
        if (is_later()) return false;
        const auto end = places_.upper_bound({range.slot, range.highest_hash()});
        for (auto place = places_.lower_bound({range.slot, range.lowest_hash()}); place != end; ++place) {
            for (const auto& [key, cell] : place->second) {
                if (range.is_outside_tables && in_table_.contains(key)) continue;
                out.push_back({key, digest_of(cell)});
                ++listed;
            }
        }
        return true;
    }
    Read read(std::string_view key, std::string& cell) override {
        if (is_later()) return Read::later;
        cell = this->cell(std::string(key));
        return cell.empty() ? Read::absent : Read::found;
    }
    bool merge(std::string_view key, std::string_view cell) override {
        if (is_later()) return false;
        ++merges;
        shards_merged[shard_of(key_slot(key))] = true;
        if (cell > this->cell(std::string(key))) set(std::string(key), std::string(cell));
        return true;
    }

    size_t merges = 0, listed = 0;
    size_t items_per_step = 0;  // 0: no limit
    std::array<bool, kShards> shards_merged{};

  private:
    using Place = std::pair<SlotId, uint64_t>;

    static uint64_t digest_of(std::string_view cell) { return hash64(cell, 99); }
    std::map<std::string, std::string>& place_of(const std::string& key) {
        return places_[{key_slot(key), merkle_key_hash(key)}];
    }
    bool is_later() {
        if (always_later_) return true;
        if (luck_) return luck_->one_in(10);
        if (later_at_ == 0 || ++calls_ < later_at_) return false;
        if (calls_ == later_at_ && repeat_) calls_ = 0;
        return calls_ == later_at_ || repeat_;
    }

    MerkleForest forest_;
    std::map<Place, std::map<std::string, std::string>> places_;
    std::set<std::string> in_table_;
    bool has_table_ = false;
    size_t later_at_ = 0, calls_ = 0, items_ = 0;
    bool repeat_ = false, always_later_ = false;
    std::optional<Rng> luck_;
};

}  // namespace torc
