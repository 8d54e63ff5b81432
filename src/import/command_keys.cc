#include "import/command_keys.h"

#include <algorithm>

#include "resp/reply_tree.h"

namespace torc {

Result<CommandKeys::Positions> CommandKeys::positions_of(std::string_view name, const Ask& ask) {
    if (const auto found = positions_.find(name); found != positions_.end()) return found->second;
    const auto reply = ask({"COMMAND", "INFO", name});
    if (!reply) return fail(reply.error());
    // An entry begins with the name, arity, flags, first key, last key and step.
    const ReplyTree tree = reply_tree(*reply);
    const auto& entry = tree.items.empty() ? tree.items : tree.items[0].items;
    Positions& positions = positions_[std::string(name)];
    if (entry.size() >= 6 && std::ranges::count(entry[2].items, "movablekeys", &ReplyTree::text) == 0)
        positions = {entry[3].number(), entry[4].number(), std::max<int64_t>(entry[5].number(), 1)};
    return positions;
}

Result<std::vector<std::string>> CommandKeys::of(const Words& words, const Ask& ask) {
    const auto fixed = positions_of(words[0], ask);
    if (!fixed) return fail(fixed.error());
    std::vector<std::string> keys;
    if (fixed->first > 0) {
        const int64_t count = std::ssize(words);
        const int64_t last = fixed->last < 0 ? count + fixed->last : std::min(fixed->last, count - 1);
        for (int64_t i = fixed->first; i <= last; i += fixed->step)
            keys.emplace_back(words[static_cast<size_t>(i)]);
        return keys;
    }
    Words question = {"COMMAND", "GETKEYS"};
    question.insert(question.end(), words.begin(), words.end());
    const auto reply = ask(question);
    if (!reply) return fail(reply.error());
    for (const ReplyTree& item : reply_tree(*reply).items) keys.push_back(item.text);
    return keys;
}

}  // namespace torc
