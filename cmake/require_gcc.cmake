# Makes sure that the build uses the C++ library of GCC 16 or later, and stops with a clear message otherwise.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND NOT CMAKE_CROSSCOMPILING)
  # Clang and clang-tidy would take the library of Debian's GCC, and not that of the g++ on the PATH.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE
    COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_folder}")
endif()

include(CheckSourceCompiles)
check_source_compiles(CXX [[
#include <version>
static_assert(_GLIBCXX_RELEASE >= 16);
int main() {}
]] TORC_HAS_GCC_16)
if(NOT TORC_HAS_GCC_16)
  unset(TORC_HAS_GCC_16 CACHE)
  message(FATAL_ERROR "Torc needs GCC 16 or later, or Clang 22 with that GCC's libstdc++. ${CMAKE_CXX_COMPILER} is "
    "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}, and uses an older library. See CONTRIBUTING.md, Building.")
endif()
