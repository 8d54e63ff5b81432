#include "bus/patched_changes.h"

#include <unordered_map>
#include <utility>

#include "bus/bus_message.h"
#include "repl/cell/cell_patch.h"

namespace torc {

bool apply_patches(std::string& whole, std::string_view changes,
                   const std::function<std::string_view(std::string_view key)>& cell_of) {
    std::string made;
    std::unordered_map<std::string_view, std::string> latest;  // each key's cell after the earlier changes
    while (const auto change = next_change(changes)) {
        const bool is_last = changes.empty();
        const auto known = latest.find(change->key);
        const std::string_view before = known != latest.end() ? known->second : cell_of(change->key);
        if (!is_patch(change->cell))
            made = change->cell;
        else if (!apply_patch(made, before, change->cell))
            return false;
        if (is_last && known != latest.end()) latest.erase(known);
        if (is_last)
            append_change(whole, change->key, made);
        else
            latest[change->key] = std::exchange(made, {});
    }
    for (const auto& [key, cell] : latest) append_change(whole, key, cell);
    return changes.empty();
}

}  // namespace torc
