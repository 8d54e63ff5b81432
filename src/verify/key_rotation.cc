#include "verify/key_rotation.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace torc::verify {
namespace {

/// Keys are retired at this many writes with an unknown outcome, counting those in flight.
constexpr ptrdiff_t kMaxWritesInDoubt = 6;
constexpr uint64_t kMaxPipeline = 4;
constexpr unsigned kMaxDeletions = 8;
constexpr int64_t kRetryUs = 100'000;

bool is_final_read(const KeysInUse& keys) {
    if (!keys.is_closing) return false;
    const RecordedOperation& last = keys.history.operations().back();
    return last.request.kind->name == "read-all" && last.result.effect == Effect::applied;
}

/// Later commands wait for a script, or a transaction on several slots (docs/cluster/clients.md#pipelines).
bool holds_up_pipeline(const RequestKind& kind) {
    return !kind.script.empty() || kind.commands.starts_with("MULTI");
}

bool found_nothing(const RecordedOperation& read) {
    Numbers no_keys;
    return read.request.kind->apply(read.request, no_keys) == read.result.reply;
}

}  // namespace

KeyRotation::KeyRotation(Options options, uint64_t seed)
    : options_(std::move(options)), rng_(seed), active_(options_.models.size() * options_.sets_per_model) {}

KeyAssignment KeyRotation::assign(int64_t now_us) {
    const bool only_closes = is_winding_down_ || closing_.size() >= 2 * options_.max_resting;
    const bool is_due = !closing_.empty() && (is_winding_down_ || closing_.begin()->first <= now_us);
    if (is_due && (only_closes || rng_.one_in(2))) return assign_closing_step();
    return only_closes ? KeyAssignment() : assign_work(now_us);
}

KeyAssignment KeyRotation::assign_read() {
    const std::shared_ptr<KeysInUse>& keys =
        active_[rng_.one_in(2) ? last_place_ : rng_.below(active_.size())];
    if (keys == nullptr || keys->history.operations().size() >= 2 * options_.operations_per_set) return {};
    ++keys->clients;
    return {keys, {make_request(*keys, *keys->history.model().find("read-all"))}};
}

KeyAssignment KeyRotation::assign_closing_step() {
    const std::shared_ptr<KeysInUse> keys = std::move(closing_.extract(closing_.begin()).mapped());
    const RequestKind& kind = *keys->history.model().find(is_final_read(*keys) ? "delete" : "read-all");
    keys->is_closing = true;
    ++keys->clients;
    return {keys, {make_request(*keys, kind)}};
}

KeyAssignment KeyRotation::assign_work(int64_t now_us) {
    // Clients often follow each other to the same keys, so that their requests overlap.
    if (rng_.one_in(2)) last_place_ = rng_.below(active_.size());
    std::shared_ptr<KeysInUse>& keys = active_[last_place_];
    const DataModel& model = *options_.models[last_place_ % options_.models.size()];
    if (keys != nullptr && is_worn_out(keys->history)) retire(keys, now_us);
    std::vector<ClientRequest> requests;
    if (keys == nullptr) {
        const std::string name = fmt::format("{}:{}", model.name, ++sets_made_);
        keys = std::make_shared<KeysInUse>(
            KeyHistory(model, options_.prefix + (options_.hash_tags ? "{" + name + "}" : name)));
        ++unfinished_;
        if (const RequestKind* fill = model.find("fill")) requests.push_back(make_request(*keys, *fill));
    }
    const uint64_t count = rng_.one_in(4) ? 2 + rng_.below(kMaxPipeline - 1) : 1;
    const bool spans_shards = options_.is_sharded && !options_.hash_tags && model.keys > 1;
    while (requests.size() < count) {
        requests.push_back(make_request(*keys, choose_kind(model)));
        const RequestKind& kind = *requests.back().kind;
        if (!kind.followed_by.empty() || (spans_shards && !holds_up_pipeline(kind))) break;
    }
    ++keys->clients;
    return {keys, std::move(requests)};
}

const RequestKind& KeyRotation::choose_kind(const DataModel& model) {
    const auto weight_of = [this](const RequestKind& kind) {
        return std::ranges::count(options_.skipped_kinds, kind.name) == 0 ? kind.weight : 0;
    };
    uint64_t total = 0;
    for (const RequestKind& kind : model.kinds) total += weight_of(kind);
    auto kind = model.kinds.begin();
    for (uint64_t dice = rng_.below(total); dice >= weight_of(*kind); ++kind) dice -= weight_of(*kind);
    return *kind;
}

ClientRequest KeyRotation::make_request(KeysInUse& keys, const RequestKind& kind) {
    const unsigned places = keys.history.model().places;
    ClientRequest request{.kind = &kind, .value = keys.next_value, .expected = {keys.last_value, 0}};
    keys.next_value += kind.name == "fill" ? kFillCount : 1;
    if (places > 1) {
        request.first = static_cast<unsigned>(rng_.below(places));
        request.second = static_cast<unsigned>((request.first + 1 + rng_.below(places - 1)) % places);
    }
    return request;
}

bool KeyRotation::is_worn_out(const KeyHistory& history) const {
    const auto is_in_doubt = [](const RecordedOperation& operation) {
        return operation.result.effect == Effect::unknown && operation.request.kind->writes;
    };
    return history.operations().size() >= options_.operations_per_set ||
           std::ranges::count_if(history.operations(), is_in_doubt) >= kMaxWritesInDoubt;
}

void KeyRotation::retire(std::shared_ptr<KeysInUse>& place, int64_t now_us) {
    const std::shared_ptr<KeysInUse> keys = std::exchange(place, nullptr);
    keys->is_retired = true;
    if (keys->clients == 0) rest(keys, now_us);
}

void KeyRotation::rest(const std::shared_ptr<KeysInUse>& keys, int64_t now_us) {
    closing_.emplace(now_us + (closing_.size() < options_.max_resting ? options_.rest_us : 0), keys);
}

void KeyRotation::release(const std::shared_ptr<KeysInUse>& keys, int64_t now_us) {
    if (--keys->clients != 0 || !keys->is_retired) return;
    if (keys->is_closing)
        after_closing_step(keys, now_us);
    else
        rest(keys, now_us);
}

void KeyRotation::after_closing_step(const std::shared_ptr<KeysInUse>& keys, int64_t now_us) {
    const RecordedOperation& last = keys->history.operations().back();
    if (last.request.kind->writes) {
        ++keys->deletions;
        rest(keys, now_us);
    } else if (last.result.effect != Effect::applied) {
        keys->history.drop_last();
        keys->is_closing = false;
        closing_.emplace(now_us + kRetryUs, keys);
    } else if (found_nothing(last) || keys->deletions == kMaxDeletions) {
        finish(*keys, found_nothing(last));
    } else {
        closing_.emplace(now_us, keys);
    }
}

void KeyRotation::finish(KeysInUse& keys, bool is_deleted) {
    finished_.push_back(std::move(keys.history));
    --unfinished_;
    left_behind_ += is_deleted ? 0 : 1;
}

void KeyRotation::wind_down(int64_t now_us) {
    is_winding_down_ = true;
    for (std::shared_ptr<KeysInUse>& keys : active_)
        if (keys != nullptr) retire(keys, now_us);
}

std::vector<KeyHistory> KeyRotation::take_finished() {
    return std::exchange(finished_, {});
}

std::vector<const KeyHistory*> KeyRotation::open_histories() const {
    std::vector<const KeyHistory*> histories;
    for (const std::shared_ptr<KeysInUse>& keys : active_)
        if (keys != nullptr) histories.push_back(&keys->history);
    for (const auto& [due_us, keys] : closing_) histories.push_back(&keys->history);
    return histories;
}

void KeyRotation::abandon() {
    wind_down(0);
    for (const auto& [due_us, keys] : std::exchange(closing_, {})) finish(*keys, false);
}

}  // namespace torc::verify
