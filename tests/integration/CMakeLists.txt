# Tests of whole processes: each starts the torc-server it is given, in a directory and on a port of its own.
# One line per test: torc_test() of ../CMakeLists.txt; ALSO names the sanitizer builds that run it too.

torc_test(NAME process.server LABELS process TIMEOUT 240 ALSO asan tsan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.monitoring LABELS process TIMEOUT 400 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/monitoring_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.tls LABELS process TIMEOUT 240 ALSO asan tsan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/tls_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
# Of data that earlier releases have written.
torc_test(NAME process.first_release LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/first_release_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.import LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/import_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.follow LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/follow_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.followers LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/follower_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.package LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/package_test.py ${CMAKE_BINARY_DIR})
# Mounts a small tmpfs, and fails where it may not.
torc_test(NAME process.full_disk LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/full_disk_test.py $<TARGET_FILE:torc-server>)
if(TORC_CRASH_POINTS)
  set(crash_points all)
else()
  set(crash_points none)
endif()
torc_test(NAME process.crash LABELS process TIMEOUT 900 ALSO asan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/crash_test.py $<TARGET_FILE:torc-server> --source ${CMAKE_SOURCE_DIR} --points ${crash_points} --random 5 --seconds 1)
torc_test(NAME process.large_values LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/large_values_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)

# Tests in C++ drive the server through hiredis or plain sockets and find it through TORC_SERVER.
find_library(TORC_HIREDIS hiredis REQUIRED)
add_library(integration_support STATIC torc_process.cc)
target_include_directories(integration_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(integration_support PUBLIC ${TORC_HIREDIS} Threads::Threads)
foreach(name hiredis concurrency robustness)
  add_executable(${name}_process_test ${name}_test.cc)
  target_link_libraries(${name}_process_test PRIVATE integration_support GTest::gmock GTest::gtest_main)
endforeach()
set(server_path "TORC_SERVER=$<TARGET_FILE:torc-server>")

torc_test(NAME compat.hiredis LABELS compat TIMEOUT 300 COMMAND hiredis_process_test ENVIRONMENT ${server_path})
torc_test(NAME process.concurrency LABELS process TIMEOUT 600 ALSO tsan COMMAND concurrency_process_test ENVIRONMENT ${server_path})
torc_test(NAME process.robustness LABELS process TIMEOUT 600 ALSO asan COMMAND robustness_process_test ENVIRONMENT ${server_path})
torc_test(NAME compat.python LABELS compat TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/python_client_test.py ENVIRONMENT ${server_path})
torc_test(NAME compat.node LABELS compat TIMEOUT 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/node/run ENVIRONMENT ${server_path})
# Packages that live on Redis: queues, locks, sessions, chat.
torc_test(NAME compat.node_consumers LABELS compat TIMEOUT 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/consumers/run ENVIRONMENT ${server_path})
set(python_consumers /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/python_consumers_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.python_consumers LABELS compat TIMEOUT 300 COMMAND ${python_consumers} PythonConsumers)
torc_test(NAME compat.python_consumers_cluster LABELS compat TIMEOUT 300 COMMAND ${python_consumers} PythonConsumersOnACluster)
# Clusters of real processes; partitions need root, network namespaces and nftables, small_disk a mount, and fail without.
set(cluster_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cluster_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.cluster LABELS process TIMEOUT 900 COMMAND ${cluster_test}
  three_nodes kill_one_of_five join_and_drain replace halves loss data_comes_along --seed 1)
torc_test(NAME process.cluster_faults LABELS process TIMEOUT 900 COMMAND ${cluster_test}
  five_nodes kill_and_restart all_at_once frozen cut_off both_sides small_disk --seed 1)
torc_test(NAME process.cluster_types LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster_types_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.heavy_collections LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/heavy_collections_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.several_slots LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/several_slots_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.cluster_shared LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster_shared_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.cluster_memory LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster_memory_test.py $<TARGET_FILE:torc-server>)
# Each without its option for more: a few types, the shortest load.
torc_test(NAME process.capacity LABELS process TIMEOUT 400 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/capacity_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc> --quick)
torc_test(NAME process.scaling LABELS process TIMEOUT 700 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/scaling_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
# The benchmark of a cluster, as small as it gets, so that it still runs on the day it is needed. No figure is judged.
set(bench_cluster /usr/bin/python3 ${CMAKE_SOURCE_DIR}/bench/cluster --smoke --torc $<TARGET_FILE:torc-server> --loader $<TARGET_FILE:bench-load>)
torc_test(NAME process.bench_cluster_cost LABELS process TIMEOUT 120 COMMAND ${bench_cluster} --sections cpu,rebalance,memory,lasting)
torc_test(NAME process.bench_cluster_faults LABELS process TIMEOUT 120 COMMAND ${bench_cluster} --sections detection,failover,repair,start,queue --queues list,stream)
torc_test(NAME process.live_import LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/live_import_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.tls_cluster LABELS process TIMEOUT 240 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/tls_cluster_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.cluster LABELS compat TIMEOUT 600 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cluster_clients_test.py $<TARGET_FILE:torc-server>)
