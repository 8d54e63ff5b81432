#include "base/config/config.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <map>
#include <mutex>
#include <set>
#include <shared_mutex>
#include <span>

#include "base/check.h"
#include "base/config/config_file.h"
#include "base/config/config_rewrite.h"
#include "base/config/directive.h"
#include "base/config/directive_value.h"
#include "base/config/module_lines.h"
#include "base/config/plain_text.h"
#include "base/config/settings_file.h"
#include "base/config/unkept_promises.h"
#include "base/io/disk.h"
#include "base/io/log.h"
#include "base/memory/allocator.h"
#include "base/text/glob.h"

namespace torc {
namespace {

size_t index_of(const Directive& directive) {
    return static_cast<size_t>(&directive - all_directives().data());
}

std::string default_of(const Directive& directive) {
    if (directive.kind != Directive::Kind::path) return std::string(directive.default_text);
    const std::string word(directive.default_text);
    const auto path = accept_value(directive, std::span(&word, 1), "", false);
    return path ? *path : word;
}

std::unexpected<Error> refuse(std::string_view name, std::string_view why) {
    return fail(ErrorKind::invalid,
                fmt::format("ERR CONFIG SET failed (possibly related to argument '{}') - {}", name, why));
}

}  // namespace

struct Config::Impl {
    // One set() or rewrite() at a time; the hooks of set() run under it and may read values.
    std::mutex change_mutex;
    mutable std::shared_mutex values_mutex;
    std::vector<std::string> values;  // by index in all_directives()
    std::set<const Directive*> given;  // under values_mutex
    SharedChanges shared_changes;      // likewise
    std::map<std::string, std::function<Result<void>()>, std::less<>> hooks;
    std::string file_path;
    std::map<const Directive*, std::string> value_warnings;  // changed only by load()
    int64_t automatic_limit_bytes = 0;  // under values_mutex

    std::string value(const Directive& directive) const {
        std::shared_lock lock(values_mutex);
        return values[index_of(directive)];
    }
    void store(const Directive& directive, std::string value, LiveSettings& live) {
        publish_value(directive, value, live);
        std::unique_lock lock(values_mutex);
        values[index_of(directive)] = std::move(value);
        publish_memory_limits(live);
    }
    /// The caller holds values_mutex.
    void publish_memory_limits(LiveSettings& live) const {
        const int64_t configured = live.configured_maxmemory_bytes.load();
        live.maxmemory_bytes = configured != 0 ? configured : automatic_limit_bytes;
        if (automatic_limit_bytes == 0) return;
        const auto bounded = [&](std::string_view name, int64_t share) {
            const int64_t bytes = std::stoll(values[index_of(*find_directive(name))]);
            return configured != 0 ? bytes : std::min(bytes, automatic_limit_bytes / share);
        };
        // Under an rlimit the unused part of a buffer counts too, and each buffer needs one free range of addresses.
        const bool has_rlimit = heap_address_limit_bytes().has_value();
        live.client_query_buffer_limit_bytes = bounded("client-query-buffer-limit", has_rlimit ? 8 : 3);
        live.max_reply_bytes = bounded("max-reply-size", has_rlimit ? 6 : 3);
        if (has_rlimit) live.proto_max_bulk_bytes = bounded("proto-max-bulk-len", 1);
    }
    void note_given(const Directive& directive) {
        std::unique_lock lock(values_mutex);
        given.insert(&directive);
    }
    /// A directive of its own outweighs a module's argument, wherever in the source it stands.
    Result<void> take_module(const ConfigLine& line, std::set<const Directive*>& seen, LiveSettings& live) {
        const auto arguments = module_arguments(line);
        if (!arguments) return fail(arguments.error());
        for (const ConfigLine& argument : *arguments) {
            if (seen.contains(find_directive(argument.words[0]))) continue;
            if (auto taken = take(argument, seen, live); !taken) return taken;
        }
        return {};
    }
    /// One line of a source, of which `seen` are the directives so far.
    Result<void> take(const ConfigLine& line, std::set<const Directive*>& seen, LiveSettings& live) {
        if (is_forgotten(line.words[0])) return {};
        if (loads_built_in_module(line)) return take_module(line, seen, live);
        const Directive* directive = find_directive(line.words[0]);
        if (directive == nullptr && sets_search_module(line)) return check_search_setting(line);
        if (directive == nullptr) return fail(config_error(line, remedy_for_unknown(line.words[0])));
        // `--save "900 1"`: on a command line a value of several words may also come as one.
        std::vector<std::string> words(line.words.begin() + 1, line.words.end());
        if (words.size() == 1 && takes_many_words(*directive))
            if (auto split = split_config_words(words[0]); split && !split->empty())
                words = std::move(*split);
        auto accepted = accept_value(*directive, words, value(*directive), !seen.insert(directive).second);
        if (!accepted) {
            const std::string_view why = why_refused(directive->name);
            if (!why.empty()) return fail(config_error(line, why));
            return fail(
                config_error(line, fmt::format("{} (the default is: {} {})", accepted.error().message,
                                               directive->name, quote_config_word(directive->default_text))));
        }
        store(*directive, std::move(*accepted), live);
        note_given(*directive);
        value_warnings[directive] = warning_about_value(*directive, words);
        return {};
    }
};

Config::Config() : impl_(std::make_unique<Impl>()) {
    impl_->values.resize(all_directives().size());
    for (const Directive& directive : all_directives()) impl_->store(directive, default_of(directive), live);
}

Config::~Config() = default;

Result<void> Config::load(const std::vector<std::string>& argv) {
    std::span<const std::string> words = argv;
    std::vector<std::vector<ConfigLine>> sources;  // what a later one says replaces what an earlier one says
    const auto add = [&](Result<std::vector<ConfigLine>> read) -> Result<void> {
        if (!read) return fail(read.error());
        sources.push_back(std::move(*read));
        return {};
    };
    const bool from_stdin = !words.empty() && words.back() == "-";
    if (from_stdin) words = words.first(words.size() - 1);
    if (!words.empty() && !words[0].starts_with("--")) {
        if (auto added = add(read_config_file(words[0])); !added) return added;
        std::error_code ignored;
        impl_->file_path = std::filesystem::absolute(words[0], ignored).lexically_normal().string();
        words = words.subspan(1);
    }
    if (from_stdin)
        if (auto added = add(read_config_stream(std::cin, "standard input")); !added) return added;
    if (auto added = add(read_config_arguments({words.begin(), words.end()})); !added) return added;

    for (const std::vector<ConfigLine>& lines : sources) {
        std::set<const Directive*> seen;
        for (const ConfigLine& line : lines)
            if (auto taken = impl_->take(line, seen, live); !taken) return taken;
    }
    if (const auto unkept = find_unkept_promise(*this)) return fail(ErrorKind::invalid, unkept->why);
    return {};
}

std::string Config::text(std::string_view name) const {
    const Directive* directive = find_directive(name);
    return directive == nullptr ? std::string() : impl_->value(*directive);
}

bool Config::was_given(std::string_view name) const {
    std::shared_lock lock(impl_->values_mutex);
    return impl_->given.contains(find_directive(name));
}

std::vector<std::string> Config::value_warnings() const {
    std::vector<std::string> warnings;
    for (const auto& [directive, warning] : impl_->value_warnings)
        if (!warning.empty()) warnings.push_back(warning);
    return warnings;
}

std::vector<std::pair<std::string, std::string>> Config::get(const std::vector<std::string>& patterns) const {
    std::vector<std::pair<std::string, std::string>> found;
    const auto add_if_wanted = [&](std::string_view name, const Directive& directive) {
        const auto pattern = std::ranges::find_if(patterns, [name](const std::string& candidate) {
            return glob_matches(candidate, name, /*ignore_case=*/true);
        });
        if (pattern == patterns.end()) return;
        // A name without wildcards is answered as it was asked for, whatever its case.
        const bool exact = pattern->find_first_of("*?[") == std::string::npos;
        found.emplace_back(exact ? *pattern : std::string(name), impl_->value(directive));
    };
    for (const Directive& directive : all_directives()) {
        if (directive.is_hidden) continue;
        add_if_wanted(directive.name, directive);
        if (!directive.other_name.empty()) add_if_wanted(directive.other_name, directive);
    }
    return found;
}

Result<void> Config::set(const std::vector<std::pair<std::string, std::string>>& pairs, bool from_local) {
    std::lock_guard one_at_a_time(impl_->change_mutex);
    if (auto changed = change(pairs, from_local); !changed) return changed;
    std::unique_lock lock(impl_->values_mutex);
    // A text is canonical as it was given, and note() may have replaced it by now.
    for (const auto& [name, value] : pairs)
        if (const Directive& directive = *find_directive(name); directive.is_shared)
            impl_->shared_changes.set[std::string(directive.name)] =
                directive.kind == Directive::Kind::text ? value : impl_->values[index_of(directive)];
    return {};
}

Result<void> Config::adopt(const std::string& name, const std::string& value) {
    std::lock_guard one_at_a_time(impl_->change_mutex);
    return change({{name, value}}, false);
}

Config::SharedChanges Config::take_shared_changes() {
    std::unique_lock lock(impl_->values_mutex);
    return std::exchange(impl_->shared_changes, {});
}

Result<void> Config::change(const std::vector<std::pair<std::string, std::string>>& pairs, bool from_local) {
    std::vector<const Directive*> directives;
    for (const auto& [name, value] : pairs) {
        const Directive* directive = find_directive(name);
        if (directive == nullptr)
            return fail(ErrorKind::invalid,
                        fmt::format("ERR Unknown option or number of arguments for CONFIG SET - '{}'", name));
        const std::string protection = text("enable-protected-configs");
        if (directive->is_protected && protection != "yes" && !(protection == "local" && from_local))
            return refuse(name, "can't set protected config");
        if (directive->is_fixed) return refuse(name, "can't set immutable config");
        if (std::ranges::find(directives, directive) != directives.end())
            return refuse(name, "duplicate parameter");
        directives.push_back(directive);
    }

    std::vector<std::string> accepted;
    for (size_t i = 0; i < pairs.size(); ++i) {
        const Directive& directive = *directives[i];
        std::vector<std::string> words{pairs[i].second};
        if (takes_many_words(directive)) {
            const auto split = split_config_words(pairs[i].second);
            if (!split) return refuse(pairs[i].first, "Unbalanced quotes in configuration line");
            words = *split;
        }
        auto value = accept_value(directive, words, impl_->value(directive), false);
        if (!value) return refuse(pairs[i].first, value.error().message);
        accepted.push_back(std::move(*value));
    }
    std::vector<std::pair<std::string, std::string>> changes;
    changes.reserve(pairs.size());
    for (size_t i = 0; i < pairs.size(); ++i) changes.emplace_back(directives[i]->name, accepted[i]);
    if (const auto unkept = find_unkept_promise(*this, changes)) return refuse(unkept->directive, unkept->why);

    std::vector<std::string> before;
    for (size_t i = 0; i < pairs.size(); ++i) {
        before.push_back(impl_->value(*directives[i]));
        impl_->store(*directives[i], accepted[i], live);
    }
    for (size_t i = 0; i < pairs.size(); ++i) {
        const auto hook = impl_->hooks.find(directives[i]->name);
        if (hook == impl_->hooks.end() || (before[i] == accepted[i] && !directives[i]->is_reread)) continue;
        const auto applied = hook->second();
        if (applied) continue;
        // The old values go back in, and those hooks that already acted on the new ones act again.
        for (size_t j = 0; j < pairs.size(); ++j) impl_->store(*directives[j], before[j], live);
        for (size_t j = 0; j < i; ++j) {
            const auto undo = impl_->hooks.find(directives[j]->name);
            const bool has_run = before[j] != accepted[j] || directives[j]->is_reread;
            if (undo != impl_->hooks.end() && has_run) (void)undo->second();
        }
        return refuse(pairs[i].first, applied.error().message);
    }
    for (const Directive* directive : directives) impl_->note_given(*directive);
    for (size_t i = 0; i < pairs.size(); ++i)
        if (const auto warning = warning_about_value(*directives[i], {&pairs[i].second, 1}); !warning.empty())
            log_warning("{}", warning);
    return {};
}

void Config::note(std::string_view name, std::string value) {
    const Directive* const directive = find_directive(name);
    TORC_CHECK(directive != nullptr);
    impl_->store(*directive, std::move(value), live);
}

void Config::set_automatic_limit(int64_t bytes) {
    std::lock_guard one_at_a_time(impl_->change_mutex);
    {
        std::unique_lock lock(impl_->values_mutex);
        impl_->automatic_limit_bytes = bytes;
        impl_->publish_memory_limits(live);
    }
    const auto hook = impl_->hooks.find("maxmemory");
    if (hook != impl_->hooks.end() && live.has_automatic_limit()) (void)hook->second();
}

Result<void> Config::rewrite(const std::string& users) {
    std::lock_guard one_at_a_time(impl_->change_mutex);
    if (impl_->file_path.empty())
        return fail(ErrorKind::invalid, "ERR The server is running without a config file");
    const auto failed = [](const Error& error) {
        return fail(error.kind, "ERR Rewriting config file: " + error.message);
    };
    auto file = read_file(posix_disk(), impl_->file_path);
    if (!file && file.error().kind != ErrorKind::not_found) return failed(file.error());
    const auto old = plain_text(file ? *file : std::string());
    if (!old) return failed(old.error());
    const std::string fresh = rewrite_config(
        *old,
        [&](const Directive& directive) {
            return directive.name == "user" ? users : impl_->value(directive);
        },
        [this](const Directive& directive) {
            // Its default depends on the data directory, so a chosen value always gets a line.
            const bool needs_line = directive.name == "early-reaping" && was_given(directive.name);
            return needs_line ? std::string() : default_of(directive);
        });
    const auto written = replace_settings_file(impl_->file_path, fresh, config_has_secrets(fresh));
    if (!written) return failed(written.error());
    std::unique_lock lock(impl_->values_mutex);
    for (const Directive& directive : all_directives())
        if (directive.is_shared)
            impl_->shared_changes.written[std::string(directive.name)] = impl_->values[index_of(directive)];
    return {};
}

void Config::on_change(std::string_view name, std::function<Result<void>()> hook) {
    const Directive* directive = find_directive(name);
    TORC_CHECK(directive != nullptr);
    std::lock_guard one_at_a_time(impl_->change_mutex);
    impl_->hooks[std::string(directive->name)] = std::move(hook);
}

const std::string& Config::file_path() const {
    return impl_->file_path;
}

}  // namespace torc
