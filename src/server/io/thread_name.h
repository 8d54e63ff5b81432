// How each of the server's threads begins.
#pragma once

#include <pthread.h>

#include "base/memory/allocator.h"

namespace torc {

/// The name is what top, gdb and perf show: at most 15 characters. `heap`: see choose_heap().
inline void name_this_thread(const char* name, unsigned heap = 0) {
    choose_heap(heap);
    pthread_setname_np(pthread_self(), name);
}

}  // namespace torc
