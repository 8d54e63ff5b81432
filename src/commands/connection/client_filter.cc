#include "commands/connection/client_filter.h"

#include <fmt/format.h>

#include <algorithm>
#include <expected>
#include <mutex>
#include <set>
#include <string_view>
#include <utility>

#include "commands/acl/user_table.h"
#include "commands/connection/client_info.h"
#include "commands/errors.h"
#include "commands/node_view.h"
#include "commands/transactions.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace client_filter_cc {

constexpr std::string_view kNot = "not-";
/// The letters that Valkey accepts. Torc never sets some of them.
constexpr std::string_view kFlagLetters = "AbBcdeEiIMNOPrRStTuUx";

/// One filter as it was given.
struct Given {
    Call& call;
    std::string_view name;  // lower case, with its "not-"
    std::string_view value;
};
/// A test that ignores the "not-", or the error.
using Parsed = std::expected<ClientFilter::Test, std::string>;

Parsed refuse(std::string_view error) {
    return std::unexpected(std::string(error));
}

Parsed by_type(const Given& given) {
    if (!is_client_type(given.value)) return refuse(fmt::format("ERR Unknown client type '{}'", given.value));
    return [type = given.value](ClientState& client) { return client_has_type(client, type); };
}

template <std::string ClientState::* kAddress>
Parsed by_address(const Given& given) {
    return [address = given.value](ClientState& client) { return client.*kAddress == address; };
}

Parsed by_ip(const Given& given) {
    return [ip = given.value](ClientState& client) {
        std::string_view host = std::string_view(client.address).substr(0, client.address.rfind(':'));
        if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
        return host == ip;
    };
}

/// A connection that hasn't set the text matches nothing.
template <std::string ClientState::* kText>
Parsed by_text(const Given& given) {
    return [text = given.value](ClientState& client) {
        const std::lock_guard lock(client.names_mutex);
        return !text.empty() && client.*kText == text;
    };
}

Parsed by_user(const Given& given) {
    if (given.call.node.users().find(given.value) == nullptr)
        return refuse(fmt::format("ERR No such user '{}'", given.value));
    return by_text<&ClientState::user>(given);
}

/// `kSince` is a time of the connection, which must be at least so many seconds ago.
template <auto kSince>
Parsed by_seconds(const Given& given) {
    const auto seconds = parse_integer(given.value);
    if (!seconds) return refuse(fmt::format("ERR {} is not an integer or out of range", given.name));
    if (*seconds <= 0) return refuse(fmt::format("ERR {} should be greater than 0", given.name));
    return [min_seconds = *seconds, now_ms = given.call.now_ms](ClientState& client) {
        return (now_ms - client.*kSince) / 1000 >= min_seconds;
    };
}

Parsed by_db(const Given& given) {
    const auto db = parse_integer(given.value);
    const std::string name = upper_case(given.name);
    const unsigned databases = given.call.keys.databases();
    if (!db) return refuse(fmt::format("ERR {} is not an integer or out of range", name));
    if (*db < 0 || *db >= databases)
        return refuse(fmt::format("ERR {} number should be between 0 and {}", name, databases - 1));
    return [wanted = static_cast<unsigned>(*db)](ClientState& client) { return client.db == wanted; };
}

Parsed refuse_letters(const Given& given, std::string_view kind) {
    const std::string filter = given.name.starts_with(kNot) ? upper_case(given.name) : "provided";
    return refuse(fmt::format("ERR Unknown {} found in the {} filter: {}", kind, filter, given.value));
}

Parsed by_flags(const Given& given) {
    if (given.value.find_first_not_of(kFlagLetters) != std::string_view::npos)
        return refuse_letters(given, "flags");
    return [letters = given.value, &transactions = given.call.node.transactions()](ClientState& client) {
        return letters.find_first_not_of(client_flags(client, transactions)) == std::string_view::npos;
    };
}

Parsed by_capability(const Given& given) {
    if (given.value.find_first_not_of('r') != std::string_view::npos) return refuse_letters(given, "capa");
    return [letters = given.value](ClientState& client) { return letters.empty() || client.takes_redirects; };
}

ClientFilter::Test all_but(const ClientState& caller) {
    return [&caller](ClientState& client) { return &client != &caller; };
}

Parsed skip_me(const Given& given) {
    if (word_is(given.value, "yes")) return all_but(given.call.client);
    if (!word_is(given.value, "no")) return refuse(errors::kSyntax);
    return [](ClientState&) { return true; };
}

struct Kind {
    std::string_view name;
    Parsed (*parse)(const Given&);  // null: ID, which takes several values
    bool has_negation = true;
};
constexpr Kind kKinds[] = {
    {"id", nullptr},
    {"type", by_type},
    {"addr", by_address<&ClientState::address>},
    {"laddr", by_address<&ClientState::local_address>},
    {"ip", by_ip},
    {"user", by_user},
    {"name", by_text<&ClientState::name>},
    {"lib-name", by_text<&ClientState::library_name>},
    {"lib-ver", by_text<&ClientState::library_version>},
    {"db", by_db},
    {"flags", by_flags},
    {"capa", by_capability},
    {"maxage", by_seconds<&ClientState::created_ms>, false},
    {"idle", by_seconds<&ClientState::last_used_ms>, false},
    {"skipme", skip_me, false},
};

/// Null if there's no such filter.
const Kind* find_kind(std::string_view name) {
    const bool is_negated = name.starts_with(kNot);
    const Kind* const kind =
        std::ranges::find(kKinds, name.substr(is_negated ? kNot.size() : 0), &Kind::name);
    return kind == std::end(kKinds) || (is_negated && !kind->has_negation) ? nullptr : kind;
}

/// Takes the numbers at the front of `rest`, which isn't empty. ID has the errors of Redis, and NOT-ID
/// Valkey's.
Parsed take_ids(Args& rest, bool is_negated, ClientFilter::Use use, std::vector<uint64_t>& ids) {
    constexpr std::string_view kNotPositive = "ERR client-id should be greater than 0";
    const bool is_lookup = use == ClientFilter::Use::list && !is_negated;
    for (; !rest.empty(); rest = rest.subspan(1)) {
        const auto id = parse_integer(rest.front());
        if (!id) break;
        if (*id < 1 && !is_lookup) return refuse(kNotPositive);
        ids.push_back(static_cast<uint64_t>(*id));
    }
    if (is_lookup && (ids.empty() || (!rest.empty() && find_kind(lower_case(rest.front())) == nullptr)))
        return refuse("ERR Invalid client ID");
    if (ids.empty()) return refuse(is_negated ? errors::kSyntax : kNotPositive);
    return [wanted = std::set<uint64_t>(ids.begin(), ids.end())](ClientState& client) {
        return wanted.contains(client.id);
    };
}

}  // namespace client_filter_cc
}  // namespace

std::optional<ClientFilter> ClientFilter::parse(Call& call, Use use) {
    namespace own = client_filter_cc;
    ClientFilter filter;
    if (use == Use::kill) filter.tests_["skipme"] = own::all_but(call.client);
    for (Args rest = call.args.subspan(2); !rest.empty();) {
        const std::string name = lower_case(rest.front());
        const own::Kind* const kind = own::find_kind(name);
        const bool is_negated = name.starts_with(own::kNot);
        rest = rest.subspan(1);
        own::Parsed test;
        if (kind == nullptr || rest.empty()) {
            test = own::refuse(errors::kSyntax);
        } else if (kind->parse == nullptr) {
            std::vector<uint64_t> ids;
            test = own::take_ids(rest, is_negated, use, ids);
            if (!is_negated) filter.ids_ = std::move(ids);
        } else {
            test = kind->parse({call, name, rest.front()});
            rest = rest.subspan(1);
        }
        if (!test) return call.refuse(test.error());
        filter.tests_[name] = is_negated ? Test(std::not_fn(std::move(*test))) : std::move(*test);
    }
    return filter;
}

bool ClientFilter::admits(ClientState& client) const {
    return std::ranges::all_of(tests_, [&client](const auto& named) { return named.second(client); });
}

}  // namespace torc
