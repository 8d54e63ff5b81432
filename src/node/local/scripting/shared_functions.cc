#include "node/local/scripting/shared_functions.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/io/log.h"
#include "node/local/scripting/function_runner.h"

namespace torc {
namespace {

constexpr uint64_t kJustUs = 10'000'000;

bool has(const Functions::Libraries& libraries, std::string_view name) {
    return std::ranges::any_of(libraries, [&](const auto& library) { return library->name == name; });
}

}  // namespace

void SharedFunctions::gather() {
    if (is_loading_) return;
    Functions::Libraries now = runner_.libraries();
    if (now == seen_) return;
    for (const auto& library : now) note(library->name, library->code);
    for (const auto& library : seen_)
        if (!has(now, library->name)) note(library->name, std::nullopt);
    seen_ = std::move(now);
}

void SharedFunctions::adopt(const std::string& name, const Entry& /*entry*/) {
    has_work_ = true;
    std::erase_if(told_us_, [&](const auto& told) { return told.second + kJustUs < now_us(); });
    told_us_.insert_or_assign(name, now_us());
}

/// A command stores the libraries before the shared map. So a library that differs from the map was changed
/// just before the process ended. One that only the map has is loaded now.
void SharedFunctions::read_from_disk() {
    is_loading_ = false;
    told_us_.clear();
    seen_ = runner_.libraries();
    for (const auto& library : seen_) note_older(library->name, library->code);
    has_work_ = std::ranges::any_of(
        entries(), [&](const auto& entry) { return entry.second.text && !has(seen_, entry.first); });
}

bool SharedFunctions::has_work() const {
    const std::lock_guard guard(mutex_);
    return has_work_;
}

void SharedFunctions::load() {
    std::vector<std::pair<uint64_t, std::string>> newest_first;
    {
        const std::lock_guard guard(mutex_);
        gather();
        for (const auto& [name, entry] : entries())
            if (entry.text) newest_first.emplace_back(entry.stamp, *entry.text);
        is_loading_ = true;
        has_work_ = false;
    }
    std::ranges::sort(newest_first, std::greater());
    std::vector<std::string> codes;
    codes.reserve(newest_first.size());
    for (auto& [stamp, code] : newest_first) codes.push_back(std::move(code));
    const auto left_out = runner_.adopt(codes);
    if (!left_out)
        log_warning("Loading the functions received from other nodes failed: {}", left_out.error().message);
    if (left_out)
        for (const std::string& why : *left_out)
            log_warning("A library received from other nodes can't be loaded: {}", why);
    const std::lock_guard guard(mutex_);
    seen_ = runner_.libraries();
    is_loading_ = false;
    has_work_ |= !left_out;
}

Result<void> SharedFunctions::commit_edit() {
    if (has_work()) load();  // the stored map must not be ahead of the stored libraries
    return commit();
}

bool SharedFunctions::changed_by_peer_lately(std::string_view library) const {
    const std::lock_guard guard(mutex_);
    const auto found = told_us_.find(library);
    return found != told_us_.end() && found->second + kJustUs >= now_us();
}

}  // namespace torc
