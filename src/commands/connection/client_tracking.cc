#include "commands/connection/client_tracking.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "commands/call.h"
#include "commands/clients.h"
#include "commands/errors.h"
#include "commands/node_view.h"
#include "commands/tracking.h"
#include "resp/number.h"

namespace torc {
namespace {

struct TrackingOptions {
    uint64_t redirect = 0;
    bool broadcasts = false, opts_in = false, opts_out = false, no_loop = false;
    std::vector<std::string> prefixes;
};

bool is_connected(Call& call, uint64_t id) {
    bool found = false;
    call.node.clients().for_each([&](ClientState& client) { found |= client.id == id; });
    return found;
}

/// Returns nothing after replying with an error.
std::optional<TrackingOptions> tracking_options(Call& call) {
    TrackingOptions options;
    for (size_t i = 3; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        const bool has_more = i + 1 < call.args.size();
        if (word_is(word, "redirect") && has_more) {
            if (options.redirect != 0)
                return call.refuse("ERR A client can only redirect to a single other client");
            const auto id = parse_integer(call.args[++i]);
            if (!id) return call.refuse(errors::kNotInteger);
            if (!is_connected(call, static_cast<uint64_t>(*id)))
                return call.refuse("ERR The client ID you want redirect to does not exist");
            options.redirect = static_cast<uint64_t>(*id);
        } else if (word_is(word, "bcast")) {
            options.broadcasts = true;
        } else if (word_is(word, "optin")) {
            options.opts_in = true;
        } else if (word_is(word, "optout")) {
            options.opts_out = true;
        } else if (word_is(word, "noloop")) {
            options.no_loop = true;
        } else if (word_is(word, "prefix") && has_more) {
            options.prefixes.emplace_back(call.args[++i]);
        } else {
            return call.refuse(errors::kSyntax);
        }
    }
    return options;
}

/// Returns the error if the options contradict each other or the current mode, else an empty string.
std::string conflict(const TrackingOptions& wanted, const TrackingChoice& now) {
    const bool is_on = now.on;
    if (!wanted.broadcasts && !wanted.prefixes.empty())
        return "ERR PREFIX option requires BCAST mode to be enabled";
    if (is_on && wanted.broadcasts != now.broadcasts)
        return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then "
               "re-enabling "
               "it with a different mode.";
    if (wanted.broadcasts && (wanted.opts_in || wanted.opts_out))
        return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    if (wanted.opts_in && wanted.opts_out) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
    if (is_on && ((wanted.opts_in && now.opts_out) || (wanted.opts_out && now.opts_in)))
        return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then "
               "re-enabling "
               "it with a different mode.";
    const auto overlap = [](const std::string& a, const std::string& b) {
        return a.starts_with(b) || b.starts_with(a);
    };
    for (size_t i = 0; i < wanted.prefixes.size(); ++i) {
        const std::string& prefix = wanted.prefixes[i];
        for (const std::string& present : now.prefixes)
            if (is_on && overlap(prefix, present))
                return fmt::format(
                    "ERR Prefix '{}' overlaps with an existing prefix '{}'. Prefixes for a single client "
                    "must not overlap.",
                    prefix, present);
        for (size_t other = i + 1; other < wanted.prefixes.size(); ++other)
            if (overlap(prefix, wanted.prefixes[other]))
                return fmt::format(
                    "ERR Prefix '{}' overlaps with another provided prefix '{}'. Prefixes for a single "
                    "client must not overlap.",
                    prefix, wanted.prefixes[other]);
    }
    return {};
}

}  // namespace

void client_tracking(Call& call) {
    const auto options = tracking_options(call);
    if (!options) return;
    TrackingChoice& choice = call.client.tracking;
    if (word_is(call.args[2], "off")) {
        call.node.tracking().end(call.client);
        return call.reply.ok();
    }
    if (!word_is(call.args[2], "on")) return call.reply.error(errors::kSyntax);
    if (const std::string why = conflict(*options, choice); !why.empty()) return call.reply.error(why);

    if (!choice.on) choice.prefixes.clear();
    choice.prefixes.insert(choice.prefixes.end(), options->prefixes.begin(), options->prefixes.end());
    if (options->broadcasts && choice.prefixes.empty()) choice.prefixes.emplace_back();
    std::ranges::sort(choice.prefixes);
    choice.broadcasts = options->broadcasts;
    choice.opts_in = options->opts_in;
    choice.opts_out = options->opts_out;
    choice.no_loop = options->no_loop;
    choice.redirect = options->redirect;
    choice.is_broken = false;
    choice.caching = TrackingChoice::Caching::unsaid;
    call.node.tracking().begin(call.client);
    call.reply.ok();
}

void client_caching(Call& call) {
    TrackingChoice& choice = call.client.tracking;
    if (!choice.on)
        return call.reply.error(
            "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT "
            "mode "
            "enabled");
    const bool yes = word_is(call.args[2], "yes");
    if (!yes && !word_is(call.args[2], "no")) return call.reply.error(errors::kSyntax);
    if (yes && !choice.opts_in)
        return call.reply.error(
            "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
    if (!yes && !choice.opts_out)
        return call.reply.error(
            "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
    choice.caching = yes ? TrackingChoice::Caching::yes : TrackingChoice::Caching::no;
    call.reply.ok();
}

void client_getredir(Call& call) {
    const TrackingChoice& choice = call.client.tracking;
    call.reply.integer(choice.on ? static_cast<int64_t>(choice.redirect.load()) : -1);
}

void client_trackinginfo(Call& call) {
    const TrackingChoice& choice = call.client.tracking;
    const bool is_on = choice.on;
    std::vector<std::string_view> flags = {is_on ? "on" : "off"};
    const auto add = [&](bool holds, std::string_view flag) {
        if (is_on && holds) flags.push_back(flag);
    };
    add(choice.broadcasts, "bcast");
    add(choice.opts_in, "optin");
    add(choice.opts_in && choice.caching == TrackingChoice::Caching::yes, "caching-yes");
    add(choice.opts_out, "optout");
    add(choice.opts_out && choice.caching == TrackingChoice::Caching::no, "caching-no");
    add(choice.no_loop, "noloop");
    add(choice.is_broken, "broken_redirect");

    call.reply.map(3);
    call.reply.bulk("flags");
    call.reply.set(flags.size());
    for (const std::string_view flag : flags) call.reply.bulk(flag);
    call.reply.bulk("redirect");
    client_getredir(call);
    call.reply.bulk("prefixes");
    call.reply.array(is_on ? choice.prefixes.size() : 0);
    if (is_on)
        for (const std::string& prefix : choice.prefixes) call.reply.bulk(prefix);
}

}  // namespace torc
