// What x86-64 and ARM64 do differently, as far as several parts of Torc depend on it.
//
// Thread rule: any thread.
#pragma once

namespace torc {

static_assert(static_cast<char>(0x80) < 0, "compile with -fsigned-char, as CMakeLists.txt does");

/// Linux gives a process no address with more bits, unless the process asks mmap() for one.
#if defined(__x86_64__)
inline constexpr unsigned kAddressBits = 47;
#elif defined(__aarch64__)
inline constexpr unsigned kAddressBits = 48;
#else
#error "Torc runs on x86-64 and ARM64"
#endif

/// Idles for some tens of cycles, between two looks at a lock that is taken.
[[gnu::always_inline]] inline void spin_pause() {
#ifdef __x86_64__
    __builtin_ia32_pause();
#else
    __asm__ volatile("isb" ::: "memory");  // `yield` takes no time on a core that has one thread
#endif
}

}  // namespace torc
