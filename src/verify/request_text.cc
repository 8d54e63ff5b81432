#include "verify/request_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.h"

namespace torc::verify {
namespace {

/// Replaces the placeholders of one request.
struct Placeholders {
    const DataModel& model;
    const ClientRequest& request;
    std::string_view key_name;
    bool is_for_people = false;

    std::string key(unsigned index) const {
        if (model.keys == 1) return std::string(key_name);
        return fmt::format("{}{}{}", key_name, is_for_people ? "" : ":", index);
    }

    std::string value(int64_t number) const {
        return fmt::format("{:0{}}", number, is_for_people ? 1 : std::max(model.value_bytes, 1U));
    }

    void append_fill(CommandWords& words, bool has_fields) const {
        if (is_for_people) {
            words.push_back(fmt::format("{}..{}", request.value, request.value + kFillCount - 1));
            return;
        }
        for (int64_t i = 0; i < kFillCount; ++i) {
            if (has_fields) words.push_back(fmt::format("f{}", i));
            words.push_back(value(request.value + i));
        }
    }

    std::string single(std::string_view word) const {
        if (word == "$key") return key(request.first);
        if (word == "$other") return key(request.second);
        if (word == "$field") return fmt::format("f{}", request.first);
        if (word == "$value") return value(request.value);
        if (word == "$expected") return value(request.expected[0]);
        if (word == "$script") return std::string(is_for_people ? request.kind->name : request.kind->script);
        TORC_CHECK(!word.starts_with('$'));
        return std::string(word);
    }

    void append(CommandWords& words, std::string_view word) const {
        if (word == "$keys") {
            for (unsigned i = 0; i < model.keys; ++i) words.push_back(key(i));
        } else if (word == "$values" || word == "$pairs") {
            append_fill(words, word == "$pairs");
        } else {
            words.push_back(single(word));
        }
    }

    std::vector<CommandWords> commands() const {
        std::vector<CommandWords> result(1);
        for (std::string_view rest = request.kind->commands; !rest.empty();) {
            const std::string_view word = rest.substr(0, rest.find(' '));
            rest.remove_prefix(std::min(rest.size(), word.size() + 1));
            append(result.back(), word.substr(0, word.find(';')));
            if (word.ends_with(';')) result.emplace_back();
        }
        return result;
    }
};

std::string describe_number(int64_t number) {
    if (number == kNil) return "nil";
    if (number == kOk) return "OK";
    return number == kOtherText ? "(text)" : std::to_string(number);
}

}  // namespace

std::vector<CommandWords> commands_of(const KeyHistory& keys, const ClientRequest& request) {
    return Placeholders{keys.model(), request, keys.name()}.commands();
}

std::string describe_request(const DataModel& model, const ClientRequest& request) {
    std::string text;
    for (const CommandWords& words : Placeholders{model, request, "k", true}.commands())
        text += fmt::format("{}{}", text.empty() ? "" : "; ", fmt::join(words, " "));
    if (request.kind->form == ReplyForm::watched)
        text += fmt::format(" (watched {})", describe_numbers({request.expected[0], request.expected[1]}));
    return text;
}

std::string describe_numbers(const Numbers& numbers) {
    std::vector<std::string> parts;
    for (size_t at = 0; at < numbers.size(); ++at) {
        size_t last = at;
        while (last + 1 < numbers.size() && numbers[last + 1] > kOtherText &&
               numbers[last + 1] - 1 == numbers[last])
            ++last;
        parts.push_back(describe_number(numbers[at]));
        if (last < at + 3) continue;
        parts.back() += ".." + describe_number(numbers[last]);
        at = last;
    }
    return numbers.size() == 1 ? parts[0] : fmt::format("[{}]", fmt::join(parts, " "));
}

}  // namespace torc::verify
