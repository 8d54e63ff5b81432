#include "sim/walk_history.h"

#include <fmt/format.h>

#include <algorithm>

namespace torc {
namespace {

class WalkJudge {
  public:
    WalkJudge(const WalkHistory& history, const WalkResult& walk, const Exemptions& exemptions)
        : history_(history), walk_(walk), exemptions_(exemptions) {}

    /// Returns "" if the walk is right.
    std::string violation() const { return walk_.count ? wrong_count() : wrong_keys(); }

  private:
    bool must_show(const WrittenKey& key) const {
        if (!key.write.precedes(walk_.period) || exemptions_.may_miss(key.write, walk_.period)) return false;
        return std::ranges::all_of(history_.flushes, [&](const SimRequest& flush) {
            return walk_.period.precedes(flush.period) ||
                   (flush.is_acknowledged() && flush.period.precedes(key.write));
        });
    }

    bool may_show(const WrittenKey& key) const {
        if (key.is_refused || walk_.period.precedes(key.write)) return false;
        return std::ranges::none_of(history_.flushes, [&](const SimRequest& flush) {
            return flush.is_acknowledged() && key.write.precedes(flush.period) &&
                   flush.period.precedes(walk_.period) && !exemptions_.may_miss(key.write, flush.period) &&
                   !exemptions_.may_miss(flush.period, walk_.period);
        });
    }

    std::string wrong_count() const {
        int64_t low = 0, high = 0;
        for (const auto& [name, key] : history_.keys) {
            low += must_show(key) ? 1 : 0;
            high += may_show(key) ? 1 : 0;
        }
        if (*walk_.count >= low && *walk_.count <= high) return "";
        return fmt::format("a walk counts {} keys, but the history allows {} to {}:", *walk_.count, low,
                           high);
    }

    std::string wrong_keys() const {
        for (const auto& [name, key] : history_.keys)
            if (must_show(key) && !walk_.keys.contains(name))
                return fmt::format("a walk misses an acknowledged key:\n    {}", key.description);
        for (const std::string& name : walk_.keys) {
            const auto key = history_.keys.find(name);
            if (key == history_.keys.end()) return fmt::format("a walk shows {}, which nobody wrote:", name);
            if (!may_show(key->second))
                return fmt::format("a walk shows a key that was flushed or refused:\n    {}",
                                   key->second.description);
        }
        return "";
    }

    const WalkHistory& history_;
    const WalkResult& walk_;
    const Exemptions& exemptions_;
};

}  // namespace

void judge_walks(const WalkHistory& history, const Exemptions& exemptions, GuaranteeFindings& findings) {
    for (const WalkResult& walk : history.walks) {
        ++findings.checked;
        std::string text = WalkJudge(history, walk, exemptions).violation();
        if (text.empty()) continue;
        for (const SimRequest& flush : history.flushes)
            if (!walk.period.precedes(flush.period)) text += "\n    " + describe(flush);
        findings.wrong.push_back(fmt::format("{}\n    {}", text, walk.description));
    }
}

}  // namespace torc
