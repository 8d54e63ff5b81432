# Writes OUTPUT, the source that defines the constants of src/base/version.h. It runs in every build, in the top folder,
# and leaves an unchanged file alone.
set(commit "$Format:%H$")  # `git archive` fills this in
set(is_dirty false)
if(EXISTS ${CMAKE_SOURCE_DIR}/.git)
  execute_process(COMMAND git rev-parse HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
  execute_process(COMMAND git --no-optional-locks status --porcelain --untracked-files=no OUTPUT_VARIABLE changes ERROR_QUIET)
  if(changes)
    set(is_dirty true)
  endif()
endif()
if(NOT commit MATCHES "^[0-9a-f]")
  set(commit 00000000)
endif()
string(SUBSTRING ${commit} 0 8 commit)
file(CONFIGURE OUTPUT ${OUTPUT} @ONLY CONTENT [[
#include "base/version.h"

const char* const torc::kTorcVersion = "@VERSION@";
const char* const torc::kTorcCommit = "@commit@";
const bool torc::kTorcIsDirty = @is_dirty@;
]])
