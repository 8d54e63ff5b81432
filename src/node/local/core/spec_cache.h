// A small per-thread cache from a command's name, as clients write it, to its row: most traffic uses a
// handful of names.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/bytes/coding.h"
#include "commands/command_table.h"

namespace torc {

/// Position of the only key, when the row has exactly one at a fixed place; else 0.
int one_key_position(const CommandSpec& spec);

class SpecCache {
  public:
    struct Entry {
        std::array<uint64_t, 2> name{};  // as letters_of() has it
        uint32_t length = 0;
        int one_key = 0;
        const CommandSpec* spec = nullptr;
    };

    static SpecCache& of_this_thread() {
        thread_local SpecCache cache;
        return cache;
    }

    /// The entry stays valid until the next call.
    const Entry& find(std::string_view name) {
        if (name.size() < 3 || name.size() > 16) return look_up(name, uncached_);
        const std::array<uint64_t, 2> letters = letters_of(name);
        Entry& entry = entries_[((letters[0] + (letters[1] << 7)) * 0x9e3779b97f4a7c15ULL) >> (64 - kBits)];
        if (__builtin_expect(entry.name[0] == letters[0] && entry.name[1] == letters[1] &&
                                 entry.length == name.size() && entry.spec != nullptr,
                             1))
            return entry;
        entry.name = letters;
        return look_up(name, entry);
    }

  private:
    static constexpr unsigned kBits = 6;

    /// The first and the last bytes of a name of 3 to 16, which together are all of it. Copies of a fixed size
    /// need no call.
    static std::array<uint64_t, 2> letters_of(std::string_view name) {
        const char *const begin = name.data(), *const end = begin + name.size();
        if (name.size() >= 8) return {load_le<uint64_t>(begin), load_le<uint64_t>(end - 8)};
        if (name.size() >= 4) return {load_le<uint32_t>(begin), load_le<uint32_t>(end - 4)};
        return {load_le<uint16_t>(begin), load_le<uint16_t>(end - 2)};
    }
    Entry& look_up(std::string_view name, Entry& entry);

    std::array<Entry, 1u << kBits> entries_{};
    Entry uncached_;
};

}  // namespace torc
