#include "node/local/core/shared_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/config/config.h"
#include "base/config/directive.h"
#include "base/hashing/sha.h"
#include "base/io/log.h"
#include "base/text/split.h"

namespace torc {
namespace {
namespace shared_settings_cc {

constexpr std::string_view kPrefix = "CONFIG ";

std::string command_entry(std::string_view name) {
    return fmt::format("{}{}", kPrefix, name);
}

std::string edit_entry(std::string_view name, std::string_view value) {
    return fmt::format("{}{} {}", kPrefix, name, sha256_hex(value));
}

}  // namespace shared_settings_cc
}  // namespace

SharedSettings::SharedSettings(Config& config, Map map) : config_(config), map_(std::move(map)) {
    for (const Directive& directive : all_directives())
        if (directive.is_shared) configured_.emplace(directive.name, Configured{config.text(directive.name)});
}

SharedSettings::Texts SharedSettings::gather() {
    Config::SharedChanges changes = config_.take_shared_changes();
    for (const auto& [name, value] : changes.set) {
        const std::string command = shared_settings_cc::command_entry(name), edits = command + ' ';
        for (auto at = map_.entries.lower_bound(edits);
             at != map_.entries.end() && at->first.starts_with(edits); ++at)
            if (at->second.text) map_.note(at->first, std::nullopt);
        map_.note(command, value);
        outdated_.insert(name);  // another thread may have applied an older value meanwhile
    }
    for (auto& [name, value] : changes.written) {
        Configured& configured = configured_.at(name);
        if (value == configured.value) continue;
        if (configured.digest_before_rewrite.empty())
            configured.digest_before_rewrite = sha256_hex(configured.value);
        configured.value = std::move(value);
    }
    return std::move(changes.set);
}

bool SharedSettings::adopt(std::string_view entry) {
    if (!entry.starts_with(shared_settings_cc::kPrefix)) return false;
    entry.remove_prefix(shared_settings_cc::kPrefix.size());
    const auto known = configured_.find(entry.substr(0, entry.find(' ')));
    if (known != configured_.end()) outdated_.insert(known->first);
    return known != configured_.end();
}

const std::string& SharedSettings::in_force(const std::string& name) const {
    const std::string& configured = configured_.at(name).value;
    const auto command = map_.entries.find(shared_settings_cc::command_entry(name));
    if (command == map_.entries.end() || !command->second.text) return configured;
    const auto edit = map_.entries.find(shared_settings_cc::edit_entry(name, configured));
    const bool is_edit_later =
        edit != map_.entries.end() && edit->second.text && edit->second.stamp > command->second.stamp;
    return is_edit_later ? configured : *command->second.text;
}

void SharedSettings::apply() {
    const std::lock_guard applying(apply_mutex_);
    Texts values;
    {
        const std::lock_guard guard(map_.mutex);
        for (const std::string& name : std::exchange(outdated_, {})) values.emplace(name, in_force(name));
    }
    for (auto& [name, value] : values) {
        // The passwords of `default` have an entry of their own, which an ACL command may have changed since.
        if (name == "requirepass")
            config_.note(name, std::move(value));
        else if (const auto adopted = config_.adopt(name, value); !adopted)
            log_warning("This node can't use the cluster's value of {}: {}", name, adopted.error().message);
    }
}

SharedSettings::Texts SharedSettings::fingerprints() const {
    Texts lines;
    for (const auto& [name, configured] : configured_)
        lines.emplace(shared_settings_cc::command_entry(name),
                      fmt::format("{} {}", sha256_hex(configured.value), configured.digest_before_rewrite));
    return lines;
}

/// A directive without a line, as in the directory of an earlier release, counts as unchanged.
void SharedSettings::notice_edits(Texts& stored) {
    for (auto& [name, configured] : configured_) {
        const auto line = stored.extract(shared_settings_cc::command_entry(name));
        if (!line) continue;
        const std::vector<std::string> digests = words_in(line.mapped());
        const auto known = std::ranges::find(digests, sha256_hex(configured.value));
        if (known == digests.end()) {
            map_.note(shared_settings_cc::edit_entry(name, configured.value), "");
            outdated_.insert(name);
        } else if (known != digests.end() - 1) {
            configured.digest_before_rewrite = digests.back();
        }
    }
}

void SharedSettings::warn_of_ignored_values() const {
    for (const auto& [name, configured] : configured_)
        if (in_force(name) != configured.value)
            log_warning(
                "{} is not as this node's configuration has it, because CONFIG SET has changed it for the "
                "cluster. CONFIG SET can change it back",
                name);
}

}  // namespace torc
