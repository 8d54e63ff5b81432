#include "http/admin_api.h"

#include <algorithm>
#include <memory>

#include "health/diagnosis.h"
#include "http/reply_json.h"
#include "resp/reply_tree.h"

namespace torc {
namespace {

using Words = std::vector<std::string>;

constexpr size_t kKeysPerStep = 500;
constexpr size_t kLargestKept = 20;

std::string value_of(const Form& form, std::string_view name, std::string_view otherwise = "") {
    const auto found = form.find(name);
    return found == form.end() || found->second.empty() ? std::string(otherwise) : found->second;
}

HttpResponse json_answer(std::string json) {
    HttpResponse response;
    response.type = "application/json";
    response.body = std::move(json);
    return response;
}

HttpResponse refusal(const std::string& reply, const std::string& json) {
    HttpResponse response = json_answer("{\"error\":" + json + "}");
    response.status = reply.starts_with("-NOPERM") ? 403 : 409;
    return response;
}

/// Runs one command, and answers with its reply.
HttpOutcome ask(Words command) {
    return HttpCommands{{std::move(command)}, [](const std::vector<std::string>& replies) -> HttpOutcome {
                            const auto reply = reply_as_json(replies[0]);
                            if (reply->is_error) return refusal(replies[0], reply->json);
                            return json_answer(reply->json);
                        }};
}

/// Runs several commands, and answers with a field for each. A refused one gives null and sets `problem`.
HttpOutcome ask_all(std::vector<std::pair<std::string, Words>> named) {
    HttpCommands batch;
    std::vector<std::string> names;
    for (auto& [name, words] : named) {
        names.push_back(name);
        batch.commands.push_back(std::move(words));
    }
    batch.finish = [names = std::move(names)](const std::vector<std::string>& replies) -> HttpOutcome {
        std::string json = "{", problem = "null";
        for (size_t i = 0; i < names.size(); ++i) {
            const auto reply = reply_as_json(replies[i]);
            if (reply->is_error) problem = reply->json;
            json += json_string(names[i]) + ":" + (reply->is_error ? "null" : reply->json) + ",";
        }
        return json_answer(json + "\"problem\":" + problem + "}");
    };
    return batch;
}

HttpOutcome overview(const Form&) {
    return ask_all(
        {{"ring", {"TORC.RING"}}, {"members", {"TORC.MEMBERS"}}, {"shards", {"CLUSTER", "SHARDS"}}});
}

HttpOutcome ask_members(const std::vector<std::string>& first_replies) {
    auto survey = Survey::begin(first_replies);
    if (!survey) return refusal(first_replies[0], json_string(survey.error().message));
    if (survey->to_ask.empty()) return json_answer(diagnose(*survey).as_json());
    HttpCommands batch;
    for (const size_t index : survey->to_ask) batch.commands.push_back(survey->nodes[index].question());
    batch.finish = [asked =
                        std::move(*survey)](const std::vector<std::string>& replies) mutable -> HttpOutcome {
        for (size_t i = 0; i < replies.size(); ++i) asked.nodes[asked.to_ask[i]].take_answer(replies[i]);
        return json_answer(diagnose(asked).as_json());
    };
    return batch;
}

HttpOutcome doctor(const Form&) {
    return HttpCommands{Survey::first_questions(), ask_members};
}

Words on_node(const std::string& id, Words command) {
    if (!id.empty()) command.insert(command.begin(), {"TORC.ON", id});
    return command;
}

HttpOutcome node(const Form& form) {
    const std::string id = value_of(form, "id");
    const Words info = value_of(form, "groups") == "all" ? Words{"INFO", "default", "groups"} : Words{"INFO"};
    return ask_all({{"info", on_node(id, info)},
                    {"history", on_node(id, {"TORC.HISTORY"})},
                    {"slow", on_node(id, {"SLOWLOG", "GET", "20"})}});
}

HttpOutcome hot_keys(const Form& form) {
    return ask(on_node(value_of(form, "id"), {"HOTKEYS", "GET"}));
}

HttpOutcome track_hot_keys(const Form& form) {
    return ask(on_node(value_of(form, "id"), {"HOTKEYS", "START", "METRICS", "2", "CPU", "NET", "COUNT", "20",
                                              "DURATION", value_of(form, "seconds", "10")}));
}

HttpOutcome plan(const Form& form) {
    const std::string kind = value_of(form, "kind");
    if (kind != "join") return ask({"TORC.PLAN", kind, value_of(form, "node")});
    return ask({"TORC.PLAN", "JOIN"});
}

HttpOutcome drain(const Form& form) {
    return ask({"TORC.ON", value_of(form, "node"), "TORC.DRAIN"});
}

HttpOutcome meet(const Form& form) {
    return ask({"CLUSTER", "MEET", value_of(form, "host"), value_of(form, "port")});
}

HttpOutcome forget(const Form& form) {
    return ask({"TORC.ON", value_of(form, "at"), "CLUSTER", "FORGET", value_of(form, "node")});
}

// ---- the largest keys: SCAN, then MEMORY USAGE of what it found, then TYPE of the largest

struct SizedKey {
    std::string name;
    int64_t bytes = 0;
};

struct KeyStep {
    std::string db, cursor;
    size_t looked_at = 0;
    std::vector<SizedKey> keys;
};

HttpOutcome show_keys(const KeyStep& step, const std::vector<std::string>& types) {
    std::string json = "{\"cursor\":" + json_string(step.cursor) +
                       ",\"keys-seen\":" + std::to_string(step.looked_at) + ",\"largest\":[";
    for (size_t i = 0; i < step.keys.size(); ++i) {
        if (i != 0) json += ',';
        json += "{\"key\":" + json_string(step.keys[i].name) + ",\"db\":" + json_string(step.db) +
                ",\"bytes\":" + std::to_string(step.keys[i].bytes) +
                ",\"type\":" + reply_as_json(types[i + 1])->json + "}";
    }
    return json_answer(json + "]}");
}

HttpOutcome keep_largest(const std::shared_ptr<KeyStep>& step, const std::vector<std::string>& sizes) {
    for (size_t i = 0; i < step->keys.size(); ++i) step->keys[i].bytes = reply_tree(sizes[i + 1]).number();
    std::erase_if(step->keys, [](const SizedKey& key) { return key.bytes == 0; });  // gone meanwhile
    std::ranges::sort(step->keys, std::greater(), &SizedKey::bytes);
    if (step->keys.size() > kLargestKept) step->keys.resize(kLargestKept);
    HttpCommands types{{{"SELECT", step->db}},
                       [step](const std::vector<std::string>& replies) { return show_keys(*step, replies); }};
    for (const SizedKey& key : step->keys) types.commands.push_back({"TYPE", key.name});
    return types;
}

HttpOutcome keys(const Form& form) {
    const auto step = std::make_shared<KeyStep>();
    step->db = value_of(form, "db", "0");
    const auto measure = [step](const std::vector<std::string>& replies) -> HttpOutcome {
        for (const std::string& reply : replies)
            if (reply.starts_with('-')) return refusal(reply, reply_as_json(reply)->json);
        // [cursor, [key ...]]
        const std::string_view scanned = std::string_view(replies[1]).substr(4);
        const auto cursor = reply_as_json(scanned);
        step->cursor = cursor->json.substr(1, cursor->json.size() - 2);
        HttpCommands sizes{{{"SELECT", step->db}}, [step](const std::vector<std::string>& usage) {
                               return keep_largest(step, usage);
                           }};
        for (const std::string_view key : strings_of(scanned.substr(cursor->size))) {
            step->keys.push_back({std::string(key)});
            sizes.commands.push_back({"MEMORY", "USAGE", std::string(key)});
        }
        step->looked_at = step->keys.size();
        return sizes;
    };
    return HttpCommands{{{"SELECT", step->db},
                         {"SCAN", value_of(form, "cursor", "0"), "COUNT", std::to_string(kKeysPerStep)}},
                        measure};
}

constexpr ApiCall kCalls[] = {
    {"GET", "/api/overview", overview}, {"GET", "/api/doctor", doctor},
    {"GET", "/api/node", node},         {"GET", "/api/keys", keys},
    {"GET", "/api/plan", plan},         {"POST", "/api/drain", drain},
    {"POST", "/api/meet", meet},        {"POST", "/api/forget", forget},
    {"GET", "/api/hot-keys", hot_keys}, {"POST", "/api/track-hot-keys", track_hot_keys},
};

}  // namespace

const ApiCall* find_api_call(std::string_view path) {
    const auto call = std::ranges::find(kCalls, path, &ApiCall::path);
    return call == std::end(kCalls) ? nullptr : call;
}

}  // namespace torc
