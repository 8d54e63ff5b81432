// Numbers members in insertion order, for commands that look up or combine many. It uses linear probing and
// is at most half full. The members' bytes must outlive it. It holds up to 2^31 members.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/hashing/hash.h"

namespace torc {

class MemberNumbers {
  public:
    explicit MemberNumbers(size_t expected) {
        members_.reserve(expected);
        slots_.resize(std::bit_ceil(expected * 2 + 8));
    }

    size_t size() const { return members_.size(); }
    std::string_view operator[](size_t number) const { return members_[number].bytes; }

    struct Added {
        uint32_t number;
        bool is_new;
    };
    Added add(std::string_view member) {
        const uint32_t hash = hash_of(member);
        const size_t at = slot_of(member, hash);
        if (slots_[at] != 0) return {slots_[at] - 1, false};
        members_.push_back({member, hash});
        const auto number = static_cast<uint32_t>(members_.size() - 1);
        slots_[at] = number + 1;
        if (members_.size() * 2 > slots_.size()) grow();
        return {number, true};
    }

    std::optional<uint32_t> find(std::string_view member) const {
        const uint32_t slot = slots_[slot_of(member, hash_of(member))];
        if (slot == 0) return std::nullopt;
        return slot - 1;
    }

  private:
    struct Member {
        std::string_view bytes;
        uint32_t hash;
    };

    static uint32_t hash_of(std::string_view member) { return static_cast<uint32_t>(hash64(member, 1)); }

    // Where the member is, or the free slot where it belongs.
    size_t slot_of(std::string_view member, uint32_t hash) const {
        const size_t mask = slots_.size() - 1;
        size_t at = hash & mask;
        for (; slots_[at] != 0; at = (at + 1) & mask) {
            const Member& there = members_[slots_[at] - 1];
            if (there.hash == hash && there.bytes == member) break;
        }
        return at;
    }

    void grow() {
        slots_.assign(slots_.size() * 2, 0);
        const size_t mask = slots_.size() - 1;
        for (uint32_t i = 0; i < members_.size(); ++i) {
            size_t at = members_[i].hash & mask;
            while (slots_[at] != 0) at = (at + 1) & mask;
            slots_[at] = i + 1;
        }
    }

    std::vector<Member> members_;
    std::vector<uint32_t> slots_;  // number + 1; 0: free
};

}  // namespace torc
