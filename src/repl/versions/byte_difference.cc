// Both byte strings are walked side by side. At a mismatch, the next common run is sought first
// nearby, then within windows that grow with the change. Collections repeat themselves, so the longest common
// run wins, not the nearest.
#include "repl/versions/byte_difference.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "base/bytes/coding.h"
#include "base/bytes/common_prefix.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {

/// A shorter common run isn't worth its step.
constexpr size_t kMinRun = 16;
/// A common run of this length is no coincidence.
constexpr size_t kLongRun = 1024;
/// A probe finds shifts of up to this distance, and needs no search if its run has this length.
constexpr size_t kProbeDistance = 32, kConvincingRun = 64;
/// The search at the same offset passes this many overwritten bytes.
constexpr size_t kNear = 24;
constexpr size_t kFirstWindow = 128, kWidestWindow = 4096;
/// The search budget, in bytes of windows. Data that has changed everywhere isn't worth more.
constexpr size_t kMinEffort = 4096;

size_t common_end(std::string_view a, std::string_view b) {
    const size_t end = std::min(a.size(), b.size());
    size_t at = 0;
    const auto from_end = [](std::string_view of, size_t distance) {
        return of.data() + of.size() - distance;
    };
    while (at + 8 <= end && std::memcmp(from_end(a, at + 8), from_end(b, at + 8), 8) == 0) at += 8;
    while (at < end && *from_end(a, at + 1) == *from_end(b, at + 1)) ++at;
    return at;
}

/// The offsets in both strings at which a common run begins.
struct Meeting {
    size_t left_out = 0, added = 0;
    size_t run = 0;  // the run's minimum length; 0 if there is none
};

struct Step {
    size_t kept = 0, left_out = 0;
    std::string_view added;
};

class Comparison {
  public:
    Comparison(std::string_view before, std::string_view after, ChangeShape shape)
        : before_(before), after_(after), shape_(shape), effort_left_(kMinEffort + after.size()) {}

    /// Stops and returns false when `take(step)` does.
    bool run(const auto& take) {
        for (Meeting next; !after_.empty();) {
            const size_t kept = next.run + common_prefix(before_.substr(next.run), after_.substr(next.run));
            pass(kept, kept);
            next = after_.empty() ? Meeting{} : find_meeting();
            if (!take(Step{kept, next.left_out, after_.substr(0, next.added)})) return false;
            pass(next.left_out, next.added);
        }
        return true;
    }

  private:
    void pass(size_t left_out, size_t added) {
        before_.remove_prefix(left_out);
        after_.remove_prefix(added);
    }

    Meeting find_meeting() {
        Meeting best;
        if (shape_ == ChangeShape::one_place)
            best = find_written_over();
        else if (best = probe(); best.run < kConvincingRun)
            best = search();
        if (best.run >= kMinRun) return best;
        const size_t end = common_end(before_, after_);
        return {before_.size() - end, after_.size() - end, end};
    }

    Meeting find_written_over() const {
        const size_t shorter = std::min(before_.size(), after_.size());
        for (size_t past = 1; past <= kNear && past + kMinRun <= shorter; ++past)
            if (std::memcmp(before_.data() + past, after_.data() + past, kMinRun) == 0)
                return {past, past, kMinRun};
        return {};
    }

    /// Most changes are short. This looks for a single word from behind such a change, which needs no table.
    Meeting probe() const {
        Meeting best;
        for (const size_t at : {kProbeDistance, 2 * kProbeDistance, 3 * kProbeDistance}) {
            if (at + kGram > after_.size() || best.run >= kConvincingRun) break;
            const auto word = load_le<uint64_t>(&after_[at]);
            const size_t end = std::min(at + kProbeDistance + kGram, before_.size());
            for (size_t old = at - kProbeDistance; old + kGram <= end && best.run < kLongRun; ++old) {
                if (load_le<uint64_t>(&before_[old]) != word) continue;
                const size_t back = common_end(before_.substr(0, old), after_.substr(0, at));
                const size_t run = back + common_prefix(before_.substr(old), after_.substr(at), kLongRun);
                if (run > best.run) best = {old - back, at - back, run};
            }
        }
        return best;
    }

    Meeting search() {
        Meeting best;
        for (;; window_ *= 4) {
            const bool all = window_ >= std::max(before_.size(), after_.size());
            look_within(std::min(window_, kWidestWindow), best);
            if (best.run >= 2 * kMinRun || all || window_ >= kWidestWindow || effort_left_ == 0) break;
        }
        // A short run may be a coincidence of similar elements, so it pays to look further.
        window_ = 2 * best.run >= window_ ? kFirstWindow : std::min(window_ * 2, kWidestWindow);
        return best;
    }

    bool may_be_longer(size_t old, size_t at, size_t run) const {
        return run < before_.size() - old && run < after_.size() - at &&
               before_[old + run] == after_[at + run];
    }

    static constexpr size_t kGram = 8;
    static size_t place_of(const char* gram, size_t places) {
        return load_le<uint64_t>(gram) * 0x9e3779b97f4a7c15ULL >> 48 & (places - 1);
    }

    void look_within(size_t window, Meeting& best) {
        const size_t old_end = std::min(window, before_.size()), new_end = std::min(window, after_.size());
        effort_left_ -= std::min(effort_left_, new_end);
        if (effort_left_ == 0) return;
        const size_t places = std::bit_ceil(2 * window);
        constexpr uint16_t kNone = UINT16_MAX;
        std::fill_n(places_.begin(), places, kNone);
        // Going backwards keeps the first of equal positions.
        for (size_t at = old_end; at-- > 0;)
            if (at + kGram <= before_.size())
                places_[place_of(before_.data() + at, places)] = static_cast<uint16_t>(at);
        for (size_t at = 0; at < new_end && at + kGram <= after_.size(); ++at) {
            const size_t old = places_[place_of(after_.data() + at, places)];
            if (old == kNone || !may_be_longer(old, at, best.run)) continue;
            const size_t run = common_prefix(before_.substr(old), after_.substr(at), kLongRun);
            if (run <= best.run) continue;
            best = {old, at, run};
            if (run >= kLongRun) return;
        }
    }

    std::string_view before_, after_;  // the parts not yet compared
    const ChangeShape shape_;
    size_t window_ = kFirstWindow, effort_left_;
    std::array<uint16_t, 2 * kWidestWindow> places_;
};

Step read_step(ByteReader& from) {
    Step step;
    step.kept = from.varint();
    step.left_out = from.varint();
    step.added = from.bytes(from.varint());
    return step;
}

bool makes(std::string_view before, std::string_view steps, size_t size) {
    size_t made = 0;
    ByteReader from(steps);
    while (from.left() != 0) {
        const Step step = read_step(from);
        if (!from.ok() || step.kept > before.size() || step.left_out > before.size() - step.kept)
            return false;
        before.remove_prefix(step.kept + step.left_out);
        made += step.kept + step.added.size();
    }
    return from.ok() && made == size;
}

}  // namespace

bool append_difference(std::string& to, std::string_view before, std::string_view after, ChangeShape shape,
                       size_t limit) {
    return Comparison(before, after, shape).run([&, begin = to.size()](const Step& step) {
        if (to.size() - begin + step.added.size() > limit) return false;
        append_varint(to, step.kept);
        append_varint(to, step.left_out);
        append_varint(to, step.added.size());
        to += step.added;
        return to.size() - begin <= limit;
    });
}

bool find_splices(std::vector<PageSplice>& splices, std::string_view before, std::string_view after,
                  size_t limit) {
    splices.clear();
    size_t offset = 0, unused = before.size(), added = 0;
    const bool is_small = Comparison(before, after, ChangeShape::many_places).run([&](const Step& step) {
        splices.push_back({offset + step.kept, step.left_out, step.added.size()});
        offset += step.kept + step.added.size();
        unused -= step.kept + step.left_out;
        added += step.added.size();
        return added <= limit;
    });
    if (unused != 0) splices.push_back({offset, unused, 0});
    return is_small;
}

bool apply_difference(std::string& to, std::string_view before, std::string_view steps, size_t size) {
    if (!makes(before, steps, size)) return false;
    to.reserve(to.size() + size);
    for (ByteReader from(steps); from.left() != 0;) {
        const Step step = read_step(from);
        to += before.substr(0, step.kept);
        to += step.added;
        before.remove_prefix(step.kept + step.left_out);
    }
    return true;
}

}  // namespace torc
