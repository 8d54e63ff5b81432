// Operations under way, found by their number. The number is where the operation stands and when it began, so
// that an answer finds it in one step and one that comes too late finds nothing; places are used again.
//
//   u32 which it is of all that ever began | 24 bits place | 8 bits part, 0 in BusOp::number
//
// An operation may consist of parts with a number each, one behind the other (write_group.h): whichever an
// answer names, the operation is found.
//
// Thread rule: the owner's.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/check.h"
#include "base/prefetch.h"
#include "bus/bus_op.h"

namespace torc {

class OpTable {
  public:
    static constexpr unsigned kParts = 256;
    static constexpr unsigned part(uint64_t number) { return number & (kParts - 1); }

    /// Gives the op its number, never 0.
    void add(std::unique_ptr<BusOp> op) {
        size_t place = places_.size();
        if (free_.empty()) {
            TORC_CHECK(place < kMost);
            places_.emplace_back();
        } else {
            place = free_.back();
            free_.pop_back();
        }
        if (++begun_ == 0) ++begun_;  // no number is 0
        op->number = uint64_t{begun_} << (kPlaceBits + kPartBits) | place << kPartBits;
        places_[place] = std::move(op);
    }
    /// Null when it's over.
    BusOp* find(uint64_t number) const {
        const size_t place = place_of(number);
        if (place >= places_.size()) return nullptr;
        BusOp* op = places_[place].get();
        return op != nullptr && op->number == number - part(number) ? op : nullptr;
    }
    /// A hint that an answer to the operation is about to be handled. Any number will do.
    void prefetch(uint64_t number) const {
        constexpr size_t kOpBytes = 512;  // about those of a forward
        const size_t place = place_of(number);
        if (place >= places_.size() || places_[place] == nullptr) return;
        __builtin_prefetch(places_[place].get());
        prefetch_for_append(reinterpret_cast<const char*>(places_[place].get()), kOpBytes);
    }
    void erase(uint64_t number) {
        if (find(number) == nullptr) return;
        const size_t place = place_of(number);
        free_.push_back(static_cast<uint32_t>(place));
        // Its end may look for others, or add some.
        const std::unique_ptr<BusOp> over = std::move(places_[place]);
    }
    void clear() {
        while (!places_.empty()) {
            const std::unique_ptr<BusOp> over = std::move(places_.back());
            places_.pop_back();
        }
        free_.clear();
    }
    /// Of all, the oldest first.
    std::vector<uint64_t> numbers() const {
        std::vector<uint64_t> all;
        for (const auto& op : places_)
            if (op != nullptr) all.push_back(op->number);
        // The count of those that began starts anew after 2^32.
        std::ranges::sort(all, std::greater(), [this](uint64_t number) {
            return begun_ - static_cast<uint32_t>(number >> (kPlaceBits + kPartBits));
        });
        return all;
    }

  private:
    static constexpr unsigned kPlaceBits = 24, kPartBits = 8;
    static_assert(kParts == 1u << kPartBits);
    static constexpr size_t kMost = size_t{1} << kPlaceBits;
    static size_t place_of(uint64_t number) { return number >> kPartBits & (kMost - 1); }

    std::vector<std::unique_ptr<BusOp>> places_;
    std::vector<uint32_t> free_;
    uint32_t begun_ = 0;
};

}  // namespace torc
