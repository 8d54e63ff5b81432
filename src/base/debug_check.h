// TORC_DEBUG_CHECK: a TORC_CHECK for paths that every command takes. Only the builds with crash points
// (`dev` and `asan`) evaluate its condition.
#pragma once

#include "base/check.h"

#ifdef TORC_CRASH_POINTS
#define TORC_DEBUG_CHECK(condition) TORC_CHECK(condition)
#else
#define TORC_DEBUG_CHECK(condition) ((void)sizeof(!(condition)))
#endif
