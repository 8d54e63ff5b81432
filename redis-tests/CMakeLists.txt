# The compatibility suite: one case, two servers, no difference. See README.md.
file(GLOB runner_sources CONFIGURE_DEPENDS runner/*.cc)
list(FILTER runner_sources EXCLUDE REGEX "/main\\.cc$")
add_library(redis_tests_runner STATIC ${runner_sources})
target_include_directories(redis_tests_runner PUBLIC runner)
target_link_libraries(redis_tests_runner PUBLIC fmt::fmt)
target_precompile_headers(redis_tests_runner PRIVATE <algorithm> <expected> <optional> <string> <string_view> <vector>
  <fmt/format.h>)

add_executable(redis-tests runner/main.cc)
target_link_libraries(redis-tests PRIVATE redis_tests_runner)

find_package(GTest REQUIRED)
file(GLOB runner_test_sources CONFIGURE_DEPENDS runner_tests/*_test.cc)
add_executable(redis_tests_runner_test ${runner_test_sources})
target_link_libraries(redis_tests_runner_test PRIVATE redis_tests_runner GTest::gmock GTest::gtest_main)
torc_test(FULL NAME unit.redis-tests LABELS unit TIMEOUT 60 COMMAND redis_tests_runner_test)

set(cases ${CMAKE_CURRENT_SOURCE_DIR}/cases)
set(differences ${CMAKE_CURRENT_SOURCE_DIR}/differences.txt)

# The suite's own check: a server cannot differ from itself, or the case is wrong.
torc_test(FULL NAME compat.reference-against-itself LABELS compat COMMAND redis-tests --server redis-server ${cases})
if(TARGET torc-server)
  torc_test(NAME compat.cases LABELS compat TIMEOUT 600 ALSO asan
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --timeout-ms 30000 --differences ${differences} ${cases})
  torc_test(FULL NAME compat.cluster-of-one LABELS compat TIMEOUT 600 ALSO asan
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --server-arg --cluster-enabled --server-arg yes
      --timeout-ms 30000 --differences ${differences} --skip ${CMAKE_CURRENT_SOURCE_DIR}/cluster-of-one.txt ${cases})
  torc_test(FULL NAME compat.arm64-cases LABELS compat TIMEOUT 1800
    COMMAND redis-tests --server ${TORC_EMULATED}/torc-server --timeout-ms 60000 --differences ${differences} ${cases})
  torc_test(FULL NAME compat.arm64-random LABELS compat TIMEOUT 1800
    COMMAND redis-tests --server ${TORC_EMULATED}/torc-server --timeout-ms 60000 --random --seed 1 --count 300)
  # The data types; README.md has the command for all cases.
  torc_test(NAME compat.cluster-of-three LABELS compat TIMEOUT 600
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --server-arg --cluster-enabled --server-arg yes --peers 2
      --server-arg --cluster-coordinators --server-arg all
      --server-arg --cluster-request-timeout --server-arg 10000 --timeout-ms 20000
      --differences ${differences} --skip ${CMAKE_CURRENT_SOURCE_DIR}/cluster-of-one.txt --not-yet CROSSSLOT
      --only hash: --only list: --only "set type:" --only zset: --only geo: --only large: ${cases})
  # All cases, through a node that forwards to the one coordinator.
  torc_test(FULL NAME compat.one-coordinator LABELS compat TIMEOUT 900
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --server-arg --cluster-enabled --server-arg yes --peers 2
      --server-arg --cluster-coordinators --server-arg one
      --server-arg --cluster-request-timeout --server-arg 10000 --timeout-ms 20000
      --differences ${differences} --skip ${CMAKE_CURRENT_SOURCE_DIR}/cluster-of-one.txt
      --skip ${CMAKE_CURRENT_SOURCE_DIR}/one-coordinator.txt ${cases})
  # All cases, through a follower of a linearizable cluster.
  torc_test(FULL NAME compat.linearizable LABELS compat TIMEOUT 900
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --server-arg --cluster-enabled --server-arg yes --peers 2
      --server-arg --cluster-linearizable --server-arg yes --timeout-ms 20000
      --differences ${differences} --skip ${CMAKE_CURRENT_SOURCE_DIR}/cluster-of-one.txt
      --skip ${CMAKE_CURRENT_SOURCE_DIR}/one-coordinator.txt ${cases})
  # All cases on five sharded nodes, where commands on several slots are transactions.
  set(five_nodes redis-tests --server $<TARGET_FILE:torc-server> --server-arg --cluster-enabled --server-arg yes --peers 4
    --server-arg --cluster-request-timeout --server-arg 10000 --timeout-ms 20000 --differences ${differences}
    --skip ${CMAKE_CURRENT_SOURCE_DIR}/cluster-of-one.txt --skip ${CMAKE_CURRENT_SOURCE_DIR}/one-coordinator.txt
    --skip ${CMAKE_CURRENT_SOURCE_DIR}/sharded.txt)
  torc_test(FULL NAME compat.sharded LABELS compat TIMEOUT 900
    COMMAND ${five_nodes} --server-arg --cluster-coordinators --server-arg one
      --skip ${CMAKE_CURRENT_SOURCE_DIR}/sharded-leaderless.txt ${cases})
  torc_test(FULL NAME compat.sharded-linearizable LABELS compat TIMEOUT 900
    COMMAND ${five_nodes} --server-arg --cluster-linearizable --server-arg yes ${cases})
  torc_test(NAME compat.random LABELS compat TIMEOUT 600 ALSO asan
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --random --seed 1 --count 1000)
  torc_test(FULL NAME compat.newer-commands LABELS compat TIMEOUT 900
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/newer_commands.py $<TARGET_FILE:torc-server>)
  foreach(level leaderless linearizable)
    torc_test(FULL NAME compat.newer-commands-${level} LABELS compat TIMEOUT 900
      COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/newer_commands.py $<TARGET_FILE:torc-server>
        --cluster ${level} --count 300)
  endforeach()
  torc_test(NAME compat.random-hardship LABELS compat TIMEOUT 600
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --random --hardship --seed 1 --count 40 --length 200)
  # Every key is in a table before each command.
  set(data_cases bitmap blocking collections_dump dump expire geo hash hyperloglog keys large_values list scan set sort
    stream string_edit string_set zset)
  list(TRANSFORM data_cases REPLACE ".+" "${cases}/\\0.txt")
  torc_test(FULL NAME compat.tables LABELS compat TIMEOUT 1200
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --tables --differences ${differences}
      --skip ${CMAKE_CURRENT_SOURCE_DIR}/tables.txt ${data_cases})
  torc_test(FULL NAME compat.tables-cluster-of-one LABELS compat TIMEOUT 1200
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --tables --server-arg --cluster-enabled --server-arg yes
      --differences ${differences} --skip ${CMAKE_CURRENT_SOURCE_DIR}/cluster-of-one.txt
      --only hash: --only list: --only "set type:" --only stream: --only large: --only scan: --only expire ${cases})
  torc_test(FULL NAME compat.tables-random LABELS compat TIMEOUT 600
    COMMAND redis-tests --server $<TARGET_FILE:torc-server> --tables --random --hardship --seed 1 --count 40 --length 100)
endif()
