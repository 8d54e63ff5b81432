# Which of the three builds this is. scripts/test runs all three as one ctest run, so the names of the sanitizer builds'
# tests begin with the build. A developer's `dev` build has the tests of `release`.
if(TORC_SANITIZE MATCHES "address")
  set(TORC_TEST_BUILD asan)
elseif(TORC_SANITIZE MATCHES "thread")
  set(TORC_TEST_BUILD tsan)
else()
  set(TORC_TEST_BUILD release)
endif()

# The programs that this build's tests run: those of `scripts/test`, and those of `scripts/test --full`.
add_custom_target(test-programs)
add_custom_target(full-test-programs)
add_dependencies(full-test-programs test-programs)

# torc_test(NAME process.server LABELS process TIMEOUT 240 ALSO asan tsan COMMAND ...)
#   ALSO         the sanitizer builds that have the test, besides release
#   BY_DEFAULT   the builds in which `scripts/test` runs it: release, unless this says otherwise.
#                In the other builds it gets the label `full`, and only `scripts/test --full` runs it.
#   FULL         only `scripts/test --full` runs it, in any build
#   TIMEOUT      seconds; tests with a longer one start first
#   SERIAL       no other test runs beside it
function(torc_test)
  cmake_parse_arguments(ARG "SERIAL;FULL" "NAME;TIMEOUT" "LABELS;ALSO;BY_DEFAULT;COMMAND;ENVIRONMENT" ${ARGN})
  set(name ${ARG_NAME})
  if(NOT TORC_TEST_BUILD STREQUAL "release")
    if(NOT TORC_TEST_BUILD IN_LIST ARG_ALSO)
      return()
    endif()
    set(name ${TORC_TEST_BUILD}.${ARG_NAME})
  endif()
  if(NOT ARG_BY_DEFAULT)
    set(ARG_BY_DEFAULT release)
  endif()
  set(programs test-programs)
  if(ARG_FULL OR NOT TORC_TEST_BUILD IN_LIST ARG_BY_DEFAULT)
    set(programs full-test-programs)
    list(APPEND ARG_LABELS full)
  endif()
  add_test(NAME ${name} COMMAND ${ARG_COMMAND})
  foreach(word ${ARG_COMMAND} ${ARG_ENVIRONMENT})
    if(word MATCHES "TARGET_FILE:([^>]+)>")
      set(word ${CMAKE_MATCH_1})
    endif()
    if(TARGET ${word})
      add_dependencies(${programs} ${word})
    endif()
  endforeach()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  # g++'s and clang's sanitizers read their options from here; `scripts/setup full` installs the newer oracles.
  list(APPEND ARG_ENVIRONMENT "TORC_SOURCE_DIR=${CMAKE_SOURCE_DIR}"
       "TORC_REDIS8_BIN=${CMAKE_SOURCE_DIR}/build/oracles/redis-server/bin"
       "TORC_VALKEY9_BIN=${CMAKE_SOURCE_DIR}/build/oracles/valkey-server/bin"
       "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=${CMAKE_SOURCE_DIR}/tests/tsan.supp"
       "ASAN_OPTIONS=detect_leaks=1:strict_string_checks=1" "UBSAN_OPTIONS=print_stacktrace=1")
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS};${TORC_TEST_BUILD}" TIMEOUT ${ARG_TIMEOUT}
                       COST ${ARG_TIMEOUT} ENVIRONMENT "${ARG_ENVIRONMENT}")
  if(ARG_SERIAL)
    set_tests_properties(${name} PROPERTIES RUN_SERIAL ON)
  endif()
endfunction()
