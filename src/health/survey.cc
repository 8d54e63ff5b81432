#include "health/survey.h"

#include <algorithm>
#include <ranges>

#include "base/text/readable.h"
#include "resp/number.h"
#include "resp/reply_tree.h"

namespace torc {
namespace {

std::string short_text_of(const ReplyTree& reply) {
    constexpr size_t kMaxBytes = 300;
    return readable(std::string_view(reply.text).substr(0, kMaxBytes));
}

/// `share` is the member's entry in TORC.RING, and `members` the reply to TORC.MEMBERS.
void add_member(Survey& survey, const ReplyTree& share, const ReplyTree& members, const SurveyedNode& first) {
    const std::string id = short_text_of(share["id"]);
    const bool is_first = id == first.text("node_id");
    SurveyedNode& node = survey.nodes.emplace_back(is_first ? first : SurveyedNode());
    node.id = node.address = id;
    node.holds_keys = share["slots-held"].number() > 0;
    if (!is_first) node.failure = "is down";
    const auto found =
        std::ranges::find_if(members.items, [&](const ReplyTree& one) { return one["id"].text == id; });
    if (found == members.items.end()) return;
    const ReplyTree& member = *found;
    node.address = short_text_of(member["client"]);
    node.datacenter = short_text_of(member["datacenter"]);
    if (member["state"].text == "suspect") node.failure = "is not responding";
    if (member["state"].text != "alive") {
        node.has_successor = std::ranges::any_of(members.items, [&](const ReplyTree& other) {
            return other["state"].text == "alive" && other["client"].text == member["client"].text;
        });
        return;
    }
    if (!member["clock-offset-ms"].is_null)
        node.clock_offset_ms = static_cast<double>(member["clock-offset-ms"].number());
    if (is_first) return;
    node.failure = "is not responding";
    survey.to_ask.push_back(survey.nodes.size() - 1);
}

std::string why_ring_is_unknown(const ReplyTree& ring, const ReplyTree& members) {
    if (ring.kind == '-') return short_text_of(ring);
    if (members.kind == '-') return short_text_of(members);
    if (ring["members"].items.size() > Survey::kMaxNodes) return "the ring has too many members";
    return "";
}

}  // namespace

std::string SurveyedNode::text(std::string_view field) const {
    const auto found = info.find(field);
    return found == info.end() ? "" : found->second;
}

double SurveyedNode::number(std::string_view field) const {
    return static_cast<double>(parse_integer(text(field)).value_or(0));
}

std::vector<std::string> SurveyedNode::question() const {
    return {"TORC.ON", id, "INFO", "default", "doctor"};
}

void SurveyedNode::take_answer(std::string_view reply) {
    ReplyTree answer = reply_tree(reply);
    if (answer.is_error("NOREPLICAS")) return;
    // The rest of this error repeats the question.
    if (answer.is_error("ERR unknown command"))
        answer.text.resize(std::min(answer.text.find(','), answer.text.size()));
    if (answer.kind == '-') {
        contact = answer.is_error("NOPERM") || answer.is_error("ERR") ? Contact::refused : Contact::silent;
        failure = "answers \"" + short_text_of(answer) + "\"";
        return;
    }
    for (const auto part : std::views::split(answer.text, '\n')) {
        std::string_view line(part.begin(), part.end());
        if (line.ends_with('\r')) line.remove_suffix(1);
        if (const size_t colon = line.find(':'); colon != std::string_view::npos)
            info[readable(line.substr(0, colon))] = readable(line.substr(colon + 1));
    }
    contact = Contact::answered;
    if (has("torc_version")) return;
    contact = Contact::refused;
    failure = "is not a Torc server";
    info.clear();
}

std::vector<std::vector<std::string>> Survey::first_questions() {
    return {
        {"INFO", "default", "doctor"}, {"TORC.RING"}, {"TORC.MEMBERS"}, {"TORC.RING", "COLOCATE", "LIST"}};
}

Result<Survey> Survey::begin(std::span<const std::string> replies) {
    SurveyedNode first;
    first.failure = "is not responding";
    first.take_answer(replies[0]);
    if (first.contact != SurveyedNode::Contact::answered)
        return fail(ErrorKind::refused, "the server " + first.failure);
    const ReplyTree ring = reply_tree(replies[1]), members = reply_tree(replies[2]);
    Survey survey;
    // With `cluster-client-port`, cluster_enabled is 0 on the usual port.
    survey.is_cluster = first.has("node_id") || !members.items.empty();
    if (survey.is_cluster) survey.ring_failure = why_ring_is_unknown(ring, members);
    if (!survey.is_cluster || !survey.ring_failure.empty()) {
        survey.nodes.push_back(std::move(first));
        return survey;
    }
    survey.replication_factor =
        static_cast<size_t>(std::max<int64_t>(ring["replication-factor"].number(), 1));
    survey.has_one_coordinator = ring["coordinators"].text == "one";
    survey.is_moving = !ring["move"].is_null;
    survey.is_all_linearizable =
        std::ranges::count(ring["linearizable"].items, std::string(), &ReplyTree::text) != 0;
    survey.rules = SlotRules(reply_tree(replies[3]));
    for (const ReplyTree& share : ring["members"].items) add_member(survey, share, members, first);
    return survey;
}

}  // namespace torc
