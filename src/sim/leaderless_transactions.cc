#include "sim/leaderless_transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "verify/reply_meaning.h"
#include "verify/request_text.h"

namespace torc {
namespace {
namespace leaderless_transactions_cc {

using verify::Effect;
using verify::RecordedOperation;
using Operations = std::span<const RecordedOperation>;

constexpr int64_t kMaxApplications = 2;  // of a change that is in doubt

bool is_applied(const RecordedOperation& operation) {
    return operation.result.effect == Effect::applied;
}

/// A script may have run in part, whatever its error.
bool is_in_doubt(const RecordedOperation& operation) {
    return operation.result.effect == Effect::unknown ||
           (!is_applied(operation) && !operation.request.kind->script.empty());
}

bool is_transaction(const verify::RequestKind& kind) {
    return kind.writes || !kind.script.empty() || kind.commands.starts_with("MULTI");
}

bool overlaps_write(const RecordedOperation& read, Operations operations) {
    return std::ranges::any_of(operations, [&](const RecordedOperation& other) {
        return other.request.kind->writes && other.invoked < read.completed &&
               (read.invoked < other.completed || other.result.effect == Effect::unknown);
    });
}

/// Returns the time at which the history stops being healthy.
int64_t healthy_until_us(Operations operations, std::span<const SimPeriod> healthy) {
    if (operations.empty()) return 0;
    const int64_t first_us = operations.front().invoked_us;
    int64_t until_us = 0;
    for (const SimPeriod period : healthy)
        if (period.contains({first_us, first_us})) until_us = period.until_us;
    for (const RecordedOperation& operation : operations)
        if (verify::error_kind(operation.result.error) == "INDOUBT")
            until_us = std::min(until_us, operation.invoked_us);
    return until_us;
}

/// Returns what a request of the model `accounts` adds to an account, if it has any effect.
int64_t balance_change(const RecordedOperation& operation, unsigned account) {
    const verify::ClientRequest& request = operation.request;
    if (!request.kind->writes) return 0;
    if (request.kind->name == "deposit") return account == request.first ? request.value : 0;
    if (is_applied(operation) && operation.result.reply.size() != 2) return 0;  // the script declined
    return account == request.first ? -request.value : account == request.second ? request.value : 0;
}

std::string wrong_balance(Operations operations, const verify::Numbers& balances) {
    for (unsigned account = 0; account < balances.size(); ++account) {
        int64_t low = 0, high = 0;
        for (const RecordedOperation& operation : operations) {
            const int64_t change = balance_change(operation, account);
            if (is_applied(operation)) {
                low += change;
                high += change;
            } else if (is_in_doubt(operation)) {
                (change < 0 ? low : high) += kMaxApplications * change;
            }
        }
        const int64_t balance = balances[account] == verify::kNil ? 0 : balances[account];
        if (balance < low || balance > high)
            return fmt::format("account {} has {}, but the history allows {} to {}", account, balance, low,
                               high);
    }
    return "";
}

std::string lost_elements(Operations operations, const verify::Numbers& elements) {
    std::map<int64_t, int64_t> owed;  // by element: how many copies must be left
    int64_t excused = 0;
    for (const RecordedOperation& operation : operations) {
        const std::string_view kind = operation.request.kind->name;
        if (is_applied(operation)) {
            if (kind.starts_with("append")) owed[operation.request.value] += kind == "append-two" ? 2 : 1;
            if (kind == "pop") --owed[operation.result.reply.at(0)];
        } else if (is_in_doubt(operation) && (kind == "pop" || kind.ends_with("move"))) {
            excused += kMaxApplications;
        }
    }
    for (const int64_t element : elements) --owed[element];
    verify::Numbers lost;
    for (const auto& [element, copies] : owed)
        if (copies > 0) lost.insert(lost.end(), static_cast<size_t>(copies), element);
    if (std::ssize(lost) <= excused) return "";
    return fmt::format("the lists lack {}, and pops in doubt explain {} of them",
                       verify::describe_numbers(lost), excused);
}

}  // namespace leaderless_transactions_cc
}  // namespace

verify::KeyRotation::Options for_leaderless_keys(verify::KeyRotation::Options options) {
    options.models = {&verify::kAccountsModel, &verify::kListsModel};
    // MSET is split among the nodes, and both overwrite the evidence of earlier transactions.
    options.skipped_kinds = {"set-two", "rename"};
    options.rest_us = SimPeriod::kForever / 2;
    return options;
}

verify::KeyHistory healthy_part(const verify::KeyHistory& history, std::span<const SimPeriod> healthy) {
    using namespace leaderless_transactions_cc;
    const Operations operations = history.operations();
    const int64_t until_us = healthy_until_us(operations, healthy);
    std::map<uint32_t, const RecordedOperation*> events;
    for (const RecordedOperation& operation : operations) {
        if (operation.invoked_us >= until_us) break;
        if (!is_transaction(*operation.request.kind) && overlaps_write(operation, operations)) continue;
        events[operation.invoked] = &operation;
        if (operation.completed_us < until_us) events[operation.completed] = &operation;
    }
    verify::KeyHistory part(history.model(), history.name());
    std::map<const RecordedOperation*, size_t> indexes;
    for (const auto& [event, operation] : events) {
        const verify::RequestSource source{operation->source.client, operation->source.node, event};
        if (event == operation->invoked)
            indexes[operation] = part.invoke(operation->request, source, operation->invoked_us);
        else
            part.complete(indexes.at(operation), operation->result, operation->completed_us);
    }
    return part;
}

std::string lost_transaction(const verify::KeyHistory& history, int64_t healed_us) {
    using namespace leaderless_transactions_cc;
    const Operations operations = history.operations();
    const auto read = std::ranges::find_if(operations, [&](const RecordedOperation& operation) {
        return operation.invoked_us >= healed_us && operation.request.kind->name == "read-all" &&
               is_applied(operation);
    });
    if (read == operations.end()) return "";
    const auto check = &history.model() == &verify::kAccountsModel ? wrong_balance : lost_elements;
    const std::string why = check(Operations(operations.begin(), read), read->result.reply);
    return why.empty() ? why : fmt::format("{}: {}", history.name(), why);
}

}  // namespace torc
