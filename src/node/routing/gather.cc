#include "node/routing/gather.h"

#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>

#include "base/cluster_errors.h"
#include "commands/errors.h"
#include "node/routing/walk_replies.h"
#include "resp/number.h"
#include "resp/reply_reader.h"

namespace torc {
namespace {

/// Nothing if the reply is no integer.
std::optional<int64_t> integer_of_reply(std::string_view reply) {
    const auto token = ReplyReader(reply).next();
    return token && token->kind == ':' ? parse_integer(token->text) : std::nullopt;
}

}  // namespace

bool split_array(std::string_view reply, std::vector<std::string_view>& elements) {
    ReplyReader reader(reply);
    const auto array = reader.next();
    if (!array || (array->kind != '*' && array->kind != '~') || array->is_null || array->is_malformed) return false;
    for (uint64_t i = 0; i < array->count; ++i) {
        const size_t begin = reader.position();
        const auto token = reader.next();
        if (!token || token->is_malformed) return false;
        if (token->kind == ':' ? !parse_integer(token->text) : token->kind != '$' && token->kind != '_') return false;
        elements.push_back(reply.substr(begin, reader.position() - begin));
    }
    return reader.position() == reply.size();
}

size_t Gather::expect(std::vector<size_t> places) {
    parts_.push_back({std::move(places), {}, false});
    ++missing_;
    return parts_.size() - 1;
}

void Gather::part(size_t number, std::string_view reply) {
    Part& part = parts_[number];
    if (part.here) return;
    part.here = true;
    const bool fits = reply.size() <= room_bytes_;
    room_bytes_ -= fits ? reply.size() : 0;
    part.reply = fits ? std::string(reply) : "-" + std::string(errors::kReplyTooLarge) + "\r\n";
    if (--missing_ == 0) ticket_.complete(combine());
}

std::vector<std::string_view> Gather::replies() const {
    std::vector<std::string_view> all;
    all.reserve(parts_.size());
    for (const Part& part : parts_) all.emplace_back(part.reply);
    return all;
}

std::string Gather::combine() const {
    const auto lacks_replicas = [](const Part& part) { return has_error_code(part.reply, kNoReplicas); };
    const auto may_be_applied = [](const Part& part) {
        return !part.reply.starts_with('-') || has_error_code(part.reply, kInDoubt);
    };
    if (writes_ && std::ranges::any_of(parts_, lacks_replicas) && std::ranges::any_of(parts_, may_be_applied))
        return "-INDOUBT write may have been applied to some of its keys (others lack replicas)\r\n";
    const bool needs_all_parts = kind_ != GatherKind::pages && kind_ != GatherKind::key_counts;
    for (const Part& part : parts_)
        if (needs_all_parts && part.reply.starts_with('-')) return part.reply;
    return combine_by_kind().value_or("-ERR a node sent a malformed reply\r\n");
}

std::optional<std::string> Gather::combine_by_kind() const {
    switch (kind_) {
        case GatherKind::ok:
            return "+OK\r\n";
        case GatherKind::sum:
            return sum();
        case GatherKind::elements:
            return elements_in_order();
        case GatherKind::together:
            return distinct_elements();
        case GatherKind::pages:
            return combine_scans(replies(), parts_.front().places.at(0), parts_.front().places.at(1),
                                 colocation_);
        case GatherKind::key_counts:
            return combine_key_counts(replies());
        case GatherKind::any:
            return any_reply();
        case GatherKind::least:
            return minimum();
    }
    return std::nullopt;
}

std::optional<std::string> Gather::sum() const {
    int64_t total = 0;
    for (const Part& part : parts_) {
        const auto number = integer_of_reply(part.reply);
        if (!number || __builtin_add_overflow(total, *number, &total)) return std::nullopt;
    }
    return ":" + std::to_string(total) + "\r\n";
}

std::optional<std::string> Gather::elements_in_order() const {
    std::vector<std::string_view> all;
    for (const Part& part : parts_) {
        std::vector<std::string_view> elements;
        if (!split_array(part.reply, elements) || elements.size() != part.places.size()) return std::nullopt;
        for (size_t i = 0; i < elements.size(); ++i) {
            if (all.size() <= part.places[i]) all.resize(part.places[i] + 1);
            all[part.places[i]] = elements[i];
        }
    }
    std::string whole = "*" + std::to_string(all.size()) + "\r\n";
    for (const std::string_view element : all) whole += element;
    return whole;
}

std::optional<std::string> Gather::distinct_elements() const {
    const auto has_elements = [](const Part& part) { return part.reply != "*0\r\n"; };
    const bool is_one_list = std::ranges::count_if(parts_, has_elements) == 1;
    boost::unordered_flat_set<std::string_view, std::hash<std::string_view>> seen;
    std::string names;
    for (const Part& part : parts_) {
        std::vector<std::string_view> elements;
        if (!split_array(part.reply, elements)) return std::nullopt;
        if (is_one_list && !elements.empty()) return part.reply;  // a node names each key once
        seen.reserve(seen.size() + elements.size());
        for (const std::string_view element : elements)
            if (seen.insert(element).second) names += element;
    }
    return "*" + std::to_string(seen.size()) + "\r\n" + names;
}

std::string Gather::any_reply() const {
    std::vector<const Part*> found;
    for (const Part& part : parts_)
        if (part.reply != "$-1\r\n" && part.reply != "_\r\n") found.push_back(&part);
    return found.empty() ? null() : found[rng_.below(found.size())]->reply;
}

/// The parts are integers, or arrays of them. For arrays the minimum is taken at each position.
std::optional<std::string> Gather::minimum() const {
    std::vector<int64_t> least;
    const bool plain = !parts_.empty() && parts_.front().reply.starts_with(':');
    for (const Part& part : parts_) {
        std::vector<std::string_view> elements;
        if (plain)
            elements.push_back(part.reply);
        else if (!split_array(part.reply, elements))
            return std::nullopt;
        if (least.empty()) least.assign(elements.size(), INT64_MAX);
        if (least.size() != elements.size()) return std::nullopt;
        for (size_t i = 0; i < elements.size(); ++i) {
            const auto number = integer_of_reply(elements[i]);
            if (!number) return std::nullopt;
            least[i] = std::min(least[i], *number);
        }
    }
    std::string whole = plain ? "" : "*" + std::to_string(least.size()) + "\r\n";
    for (const int64_t number : least) whole += ":" + std::to_string(number) + "\r\n";
    return whole;
}

}  // namespace torc
