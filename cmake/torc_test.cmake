# Which of the four builds this is. scripts/test runs several as one ctest run, so the names of all but the
# release build's tests begin with the build. A developer's `dev` build has the tests of `release`.
if(TORC_SANITIZE MATCHES "address")
  set(TORC_TEST_BUILD asan)
elseif(TORC_SANITIZE MATCHES "thread")
  set(TORC_TEST_BUILD tsan)
elseif(CMAKE_CROSSCOMPILING)
  set(TORC_TEST_BUILD arm64)
else()
  set(TORC_TEST_BUILD release)
endif()

# The arm64 build has scripts here that run its torc-server and torc under emulation.
set(TORC_EMULATED ${CMAKE_SOURCE_DIR}/build/arm64/emulated)

# A test that is not in the default run belongs to the first stage of `scripts/test --full` that matches its name.
# It gets the label stage-STAGE, and the target STAGE-programs builds what it runs.
set(TORC_STAGES
  "arm64=arm64"
  "tsan=^tsan"
  "asan-processes=^asan.(process|compat)"
  "asan=^asan"
  "models=^unit"
  "lint=^style"
  "mutants=^vopr.mutants"
  "linearizable-seeds=^vopr.linearizable"
  "seeds=^vopr"
  "compat=^compat"
  "helm=helm"
  "package=package"
  "upgrades=upgrade"
  "failures=partial_failures"
  "clusters=cluster|linearizable|freeze|scaling"
  "processes=.")

function(torc_stage_of name result)
  foreach(row ${TORC_STAGES})
    string(REPLACE "=" ";" row "${row}")
    list(POP_FRONT row stage pattern)
    if(name MATCHES "${pattern}")
      set(${result} ${stage} PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# Sets `result` to the targets that the words of a command name.
function(torc_programs_in result)
  set(programs "")
  foreach(word ${ARGN})
    if(word MATCHES "TARGET_FILE:([^>]+)>")
      set(word ${CMAKE_MATCH_1})
    endif()
    if(TARGET ${word})
      list(APPEND programs ${word})
    endif()
  endforeach()
  set(${result} "${programs}" PARENT_SCOPE)
endfunction()

# scripts/stage_inputs.py reads this list: a line for each test, with its name, stage, programs and definition.
# ctest's own list lacks the command of a test whose program isn't built yet.
function(torc_write_test_list)
  get_property(lines GLOBAL PROPERTY TORC_TEST_LIST)
  file(WRITE ${CMAKE_BINARY_DIR}/tests.tsv "${lines}")
endfunction()
cmake_language(DEFER CALL torc_write_test_list)

# torc_test(NAME process.server LABELS process TIMEOUT 240 ALSO asan tsan COMMAND ...)
#   ALSO     the builds that have the test, besides release: asan, tsan, arm64. Only `scripts/test --full` runs them
#   FULL     only `scripts/test --full` runs it, in the release build too
#   TIMEOUT  seconds, tripled under emulation; tests with a longer one start first
#   SERIAL   no other test runs beside it
# A test that lacks optional data from outside the repository exits with 77, and ctest lists it as skipped.
function(torc_test)
  cmake_parse_arguments(ARG "SERIAL;FULL" "NAME;TIMEOUT" "LABELS;ALSO;COMMAND;ENVIRONMENT" ${ARGN})
  set(name ${ARG_NAME})
  if(NOT TORC_TEST_BUILD STREQUAL "release")
    if(NOT TORC_TEST_BUILD IN_LIST ARG_ALSO)
      return()
    endif()
    set(name ${TORC_TEST_BUILD}.${ARG_NAME})
  endif()
  set(stage default)
  if(ARG_FULL OR NOT TORC_TEST_BUILD STREQUAL "release")
    torc_stage_of(${name} stage)
  endif()
  add_test(NAME ${name} COMMAND ${ARG_COMMAND})
  torc_programs_in(programs ${ARG_COMMAND} ${ARG_ENVIRONMENT})
  set(labels ${ARG_LABELS} ${TORC_TEST_BUILD} stage-${stage})
  if(NOT TARGET ${stage}-programs)
    add_custom_target(${stage}-programs)
  endif()
  if(programs)
    add_dependencies(${stage}-programs ${programs})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 300)
  endif()
  if(TORC_TEST_BUILD STREQUAL "arm64")
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 3")
  endif()
  # g++'s and clang's sanitizers read their options from here; `scripts/setup full` installs the newer oracles.
  list(APPEND ARG_ENVIRONMENT "TORC_SOURCE_DIR=${CMAKE_SOURCE_DIR}" "PYTHONPATH=${CMAKE_SOURCE_DIR}/tests"
       "TORC_REDIS8_BIN=${CMAKE_SOURCE_DIR}/build/oracles/redis-server/bin"
       "TORC_VALKEY9_BIN=${CMAKE_SOURCE_DIR}/build/oracles/valkey-server/bin"
       "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=${CMAKE_SOURCE_DIR}/tests/tsan.supp"
       "ASAN_OPTIONS=detect_leaks=1:strict_string_checks=1" "UBSAN_OPTIONS=print_stacktrace=1")
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT ${ARG_TIMEOUT}
                       COST ${ARG_TIMEOUT} SKIP_RETURN_CODE 77 ENVIRONMENT "${ARG_ENVIRONMENT}")
  if(ARG_SERIAL)
    set_tests_properties(${name} PROPERTIES RUN_SERIAL ON)
  endif()
  set_property(GLOBAL APPEND_STRING PROPERTY TORC_TEST_LIST
    "${name}\t${stage}\t${programs}\t${ARG_COMMAND};${ARG_ENVIRONMENT};${ARG_TIMEOUT};${ARG_SERIAL}\n")
endfunction()

# torc_sharded_test(8 NAME unit.sim_rest ...) divides a GoogleTest program's tests among unit.sim_rest.1 to .8, so that
# an interrupted stage repeats only a part of them. The other arguments are those of torc_test.
function(torc_sharded_test shards)
  if(shards EQUAL 1)
    torc_test(${ARGN})
    return()
  endif()
  cmake_parse_arguments(ARG "" "NAME" "" ${ARGN})
  foreach(shard RANGE 1 ${shards})
    math(EXPR index "${shard} - 1")
    torc_test(NAME ${ARG_NAME}.${shard} ${ARG_UNPARSED_ARGUMENTS}
      ENVIRONMENT GTEST_TOTAL_SHARDS=${shards} GTEST_SHARD_INDEX=${index})
  endforeach()
endfunction()
