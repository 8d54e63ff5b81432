#include "keyspace/workspace/fetched_data.h"

#include <algorithm>
#include <utility>

#include "cluster/wire/slots.h"
#include "engine/format/pages.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

/// The coordinator may have to read them from disk, under the shard's lock.
constexpr size_t kMaxPagesPerStep = 512;
/// For the containers here and in the workspace.
constexpr size_t kBytesPerFetchedKey = 512;

}  // namespace

FetchedData::WantedKey& FetchedData::want(std::string_view name) {
    const auto [wanted, is_new] = wants_[shard_of(key_slot(name))].keys.try_emplace(std::string(name));
    wanted_count_ += is_new ? 1 : 0;
    return wanted->second;
}

const FetchedData::Key* FetchedData::find_or_want(std::string_view name) {
    if (const auto found = keys_.find(name); found != keys_.end()) return &found->second;
    want(name).wants_cell = true;
    return nullptr;
}

const ShardListing* FetchedData::find_or_want(ShardId shard, const ListingRequest& request) {
    if (const auto found = listings_.find({shard, request}); found != listings_.end()) return &found->second;
    wanted_count_ += wants_[shard].listings.insert(request).second ? 1 : 0;
    return nullptr;
}

void FetchedData::want_page(std::string_view name, uint32_t page) {
    WantedKey& wanted = want(name);
    wanted.wants_cell = true;  // its head shows whether the pages belong to the same copy
    wanted_count_ += wanted.pages.insert(page).second ? 1 : 0;
}

void FetchedData::want_unchanged(std::string_view name, const KeyVersion& version) {
    want(name).expected = version;
}

void FetchedData::want_listed_versions(DbId db) {
    if (!dbs_with_versions_.insert(db).second) return;
    for (const auto& [asked, listing] : listings_)
        if (asked.second.db == db) want_versions(listing);
}

void FetchedData::want_versions(const ShardListing& listing) {
    for (const KeyInListing& listed : listing.keys)
        if (!keys_.contains(listed.name) && !versions_.contains(listed.name)) want(listed.name);
}

uint64_t FetchedData::digest_of(std::string_view name) const {
    if (const auto key = keys_.find(name); key != keys_.end()) return key->second.version.digest;
    const auto version = versions_.find(name);
    return version == versions_.end() ? 0 : version->second.digest;
}

std::string_view FetchedData::dot_of(std::string_view name) const {
    const auto key = keys_.find(name);
    return key == keys_.end() ? std::string_view() : key->second.dot;
}

std::optional<std::string_view> FetchedData::first_wanted_key() const {
    for (const auto& [shard, wants] : wants_)
        if (!wants.keys.empty()) return wants.keys.begin()->first;
    return std::nullopt;
}

std::vector<ShardStep> FetchedData::take_steps(StepKind kind) {
    const auto is_fetched = [this](const std::string& name) { return keys_.contains(name); };
    if (std::vector<ShardStep> steps = take_steps(kind, false); !steps.empty()) {
        needs_validation_ = std::ranges::any_of(unlocked_, is_fetched);
        return steps;
    }
    if (std::vector<ShardStep> steps = take_steps(StepKind::read, true); !steps.empty()) {
        needs_validation_ = steps.front().keys.size() != unlocked_.size();  // one step reads at one moment
        return steps;
    }
    needs_validation_ = false;
    return validation_of_unlocked_keys();
}

std::vector<ShardStep> FetchedData::take_steps(StepKind kind, bool of_unlocked_keys) {
    std::vector<ShardStep> steps;
    steps.reserve(wants_.size());
    for (auto& [shard, wants] : wants_) {
        ShardStep step{kind, shard};
        step.listings.assign(wants.listings.begin(), wants.listings.end());
        wanted_count_ -= std::exchange(wants.listings, {}).size();
        size_t room = kMaxPagesPerStep;
        for (auto at = wants.keys.begin(); at != wants.keys.end();) {
            auto& [name, wanted] = *at;
            if (is_unlocked(name) == of_unlocked_keys) {
                StepKey& key = step.keys.emplace_back(name, wanted.wants_cell);
                key.expected = std::exchange(wanted.expected, std::nullopt);
                for (; room != 0 && !wanted.pages.empty(); --room)
                    key.pages.push_back(wanted.pages.extract(wanted.pages.begin()).value());
                wanted_count_ -= key.pages.size() + (wanted.pages.empty() ? 1 : 0);
                if (wanted.pages.empty()) {
                    at = wants.keys.erase(at);
                    continue;
                }
            }
            ++at;
        }
        if (!step.keys.empty() || !step.listings.empty()) steps.push_back(std::move(step));
    }
    std::erase_if(wants_, [](const auto& of_shard) { return of_shard.second.keys.empty(); });
    return steps;
}

std::vector<ShardStep> FetchedData::validation_of_unlocked_keys() const {
    std::vector<StepKey> keys;
    for (const std::string& name : unlocked_)
        if (const auto key = keys_.find(name); key != keys_.end())
            keys.push_back({.name = name, .expected = key->second.version});
    return steps_by_shard(StepKind::validate, std::move(keys));
}

bool FetchedData::add(const ShardStep& step, StepReply reply) {
    if (reply.cells.size() != step.keys.size() || reply.listings.size() != step.listings.size()) return false;
    for (size_t i = 0; i < step.keys.size(); ++i) {
        if (!step.keys[i].wants_cell)
            versions_.try_emplace(step.keys[i].name, reply.cells[i].version);
        else if (!add_cell(step.keys[i].name, std::move(reply.cells[i]), reply.least_sequence))
            return false;
    }
    for (size_t i = 0; i < step.listings.size(); ++i) {
        for (const KeyInListing& listed : reply.listings[i].keys)
            bytes_ += sizeof listed + listed.name.size();
        if (dbs_with_versions_.contains(step.listings[i].db)) want_versions(reply.listings[i]);
        listings_.try_emplace({step.shard, step.listings[i]}, std::move(reply.listings[i]));
    }
    return true;
}

bool FetchedData::add_cell(const std::string& name, FetchedCell fetched, uint64_t least_sequence) {
    if (!fetched.cell.empty() && !CellView::parse(fetched.cell)) return false;
    const auto [place, is_new] = keys_.try_emplace(name);
    Key& key = place->second;
    if (is_new) {
        bytes_ += kBytesPerFetchedKey + name.size() + fetched.cell.size();
        key = {.version = fetched.version, .cell = std::move(fetched.cell), .dot = std::move(fetched.dot)};
    } else if (key.cell != fetched.cell) {
        return false;
    }
    key.least_sequence = least_sequence;
    ++key.rounds;
    for (FetchedPage& page : fetched.pages) {
        bytes_ += sizeof page + (page.bytes ? page.bytes->size() : 0);
        key.pages.try_emplace(page.number, std::move(page.bytes));
    }
    return true;
}

std::vector<ShardStep> FetchedData::validation_steps() const {
    std::vector<StepKey> keys;
    keys.reserve(keys_.size() + versions_.size());
    for (const auto& [name, key] : keys_) keys.push_back({.name = name, .expected = key.version});
    for (const auto& [name, version] : versions_) keys.push_back({.name = name, .expected = version});
    return steps_by_shard(StepKind::validate, std::move(keys));
}

std::vector<ShardStep> steps_by_shard(StepKind kind, std::vector<StepKey> keys) {
    std::map<ShardId, std::vector<StepKey>> by_shard;
    for (StepKey& key : keys) {
        const ShardId shard = shard_of(key_slot(key.name));
        by_shard[shard].push_back(std::move(key));
    }
    std::vector<ShardStep> steps;
    steps.reserve(by_shard.size());
    for (auto& [shard, of_shard] : by_shard)
        steps.push_back({.kind = kind, .shard = shard, .keys = std::move(of_shard)});
    return steps;
}

}  // namespace torc
