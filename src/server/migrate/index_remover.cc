#include "server/migrate/index_remover.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <ranges>

namespace torc {

Result<std::string> drop_index_with_documents(CommandPipe& own, std::string_view command,
                                              std::string_view index) {
    constexpr size_t kKeysPerDeletion = 100;
    constexpr int kMaxRetries = 3;  // another client may alter or drop the index during a search
    int retries = 0;
    std::optional<int64_t> budget;  // of keys, so that writers can't keep it going for ever
    while (budget.value_or(1) > 0) {
        const auto reply =
            own.ask({"FT.SEARCH", index, "*", "NOCONTENT", "LIMIT", "0", "10000", "TIMEOUT", "0"});
        if (!reply) return reply;
        if (reply->starts_with('-') && reply->ends_with(": no such index\r\n")) break;
        if (reply->starts_with("-TRYAGAIN") && retries++ < kMaxRetries) continue;
        if (reply->starts_with('-')) return reply;
        const ReplyTree found = reply_tree(*reply);
        if (found.items.size() < 2) break;
        budget = budget.value_or(2 * found.items.front().number()) - (std::ssize(found.items) - 1);
        for (const auto keys : found.items | std::views::drop(1) | std::views::chunk(kKeysPerDeletion)) {
            CommandPipe::Words words{"UNLINK"};
            for (const ReplyTree& key : keys) words.emplace_back(key.text);
            if (auto deleted = own.ask(words); !deleted || deleted->starts_with('-')) return deleted;
        }
    }
    return own.ask({command, index, "KEEPDOCS"});
}

}  // namespace torc
