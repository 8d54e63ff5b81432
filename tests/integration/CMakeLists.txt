# Tests of whole processes: each starts the torc-server it is given, in a directory and on a port of its own.
# One line per test: cmake/torc_test.cmake explains the words.

if(NOT TORC_SANITIZE)
  add_library(machine_faults MODULE ../harness/machine_faults.cc)
  set_target_properties(machine_faults PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  target_compile_options(machine_faults PRIVATE -U_FORTIFY_SOURCE)
  add_dependencies(torc-server machine_faults)
endif()

torc_test(NAME process.server LABELS process TIMEOUT 240 ALSO asan tsan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server/server_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.slow_script LABELS process TIMEOUT 240 ALSO tsan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server/slow_script_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.client_limits LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server/client_limits_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.script_limits LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server/script_limits_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.monitoring LABELS process TIMEOUT 400 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/operations/monitoring_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.access LABELS process TIMEOUT 120 ALSO asan tsan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server/access_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.bus_admission LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cluster/bus_admission_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.tls LABELS process TIMEOUT 240 ALSO asan tsan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server/tls_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
# Of data that earlier releases have written.
torc_test(NAME process.first_release LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/releases/first_release_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.second_release LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/releases/second_release_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.third_release LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/releases/third_release_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.import LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/migration/import_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
set(restore_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/backup/restore_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.restore LABELS process TIMEOUT 120 COMMAND ${restore_test} Short)
torc_test(FULL NAME process.restore_all LABELS process TIMEOUT 600 ALSO asan COMMAND ${restore_test} Options Clusters UnderLoad)
torc_test(FULL NAME process.restore_memory LABELS process TIMEOUT 300 COMMAND ${restore_test} Memory)
torc_test(NAME process.verify LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/linearizable/verify_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.state_transfer LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/linearizable/state_transfer_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.follow LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/migration/follow_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.followers LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/migration/follower_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(FULL NAME process.cluster_replica LABELS process TIMEOUT 1800 ALSO asan COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/migration/cluster_replica_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.redis_files LABELS process TIMEOUT 180 ALSO asan COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/migration/redis_files_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.copies LABELS process TIMEOUT 180 ALSO asan COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/migration/copies_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc> OneServer AppendOnlyFiles)
torc_test(FULL NAME process.copies_clusters LABELS process TIMEOUT 600 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/migration/copies_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc> Clusters)
torc_test(FULL NAME process.newer_servers LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/migration/newer_servers_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(FULL NAME process.admin_commands LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/operations/admin_commands_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.package LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/operations/package_test.py ${CMAKE_BINARY_DIR})
torc_test(FULL NAME process.profiled_package LABELS process TIMEOUT 5400 COMMAND sh -c
  "cd '${CMAKE_SOURCE_DIR}' && scripts/package && /usr/bin/python3 tests/integration/operations/package_test.py \"$PWD/build/profiled\"")
torc_test(NAME process.maintainer_scripts LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/operations/maintainer_scripts_test.py ${CMAKE_SOURCE_DIR}/packaging)
torc_test(NAME process.field_ttl LABELS process TIMEOUT 180 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/types/field_ttl_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.machine_limits LABELS process TIMEOUT 180 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/server/machine_limits_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.directives_page LABELS process TIMEOUT 60 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/manual/directives_page_test.py $<TARGET_FILE:torc-server>)
set(kubernetes_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/operations/kubernetes_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.kubernetes LABELS process TIMEOUT 240 COMMAND ${kubernetes_test} -k volume -k caught_up)
torc_test(FULL NAME process.kubernetes_all LABELS process TIMEOUT 400 COMMAND ${kubernetes_test})
set(own_words_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/manual/own_words_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.own_words LABELS compat TIMEOUT 60 COMMAND ${own_words_test})
torc_test(FULL NAME compat.own_words_newer LABELS compat TIMEOUT 60 COMMAND ${own_words_test} --newer)
# Mounts a small tmpfs, and fails where it may not.
torc_test(NAME process.full_disk LABELS process TIMEOUT 240 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/storage/full_disk_test.py $<TARGET_FILE:torc-server>)
if(NOT TORC_SANITIZE)
  torc_test(NAME process.slow_disk LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/storage/slow_disk_test.py $<TARGET_FILE:torc-server>)
endif()
set(crash_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/storage/crash_test.py $<TARGET_FILE:torc-server> --source ${CMAKE_SOURCE_DIR} --seconds 1)
torc_test(NAME process.crash LABELS process TIMEOUT 300 COMMAND ${crash_test} --points none --random 5)
if(TORC_CRASH_POINTS)
  torc_test(NAME process.some_crash_points LABELS process TIMEOUT 600 ALSO asan BY_DEFAULT asan COMMAND ${crash_test} --sample 5 --random 0)
  torc_test(FULL NAME process.crash_points LABELS process TIMEOUT 1500 ALSO asan COMMAND ${crash_test} --random 5)
endif()
torc_test(NAME process.page_deltas LABELS process TIMEOUT 120 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/storage/page_deltas_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
set(json_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/types/json_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.json LABELS process TIMEOUT 120 ALSO asan COMMAND ${json_test} OneServer)
torc_test(NAME process.json_bounds LABELS process TIMEOUT 120 COMMAND ${json_test} Bounds)
torc_test(NAME process.json_model LABELS process TIMEOUT 120 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/types/json_model_test.py $<TARGET_FILE:torc-server>)
torc_test(FULL NAME process.json_clusters LABELS process TIMEOUT 400 COMMAND ${json_test} Clusters)
set(migrate_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/migration/migrate_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.migrate LABELS process TIMEOUT 120 COMMAND ${migrate_test} FromOneServer)
torc_test(FULL NAME process.migrate_more LABELS process TIMEOUT 300 ALSO asan COMMAND ${migrate_test} MoreFromOneServer)
torc_test(FULL NAME process.migrate_clusters LABELS process TIMEOUT 400 COMMAND ${migrate_test} FromClusters)
set(large_transfers_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/migration/large_transfers_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.large_transfers LABELS process TIMEOUT 180 COMMAND ${large_transfers_test} EveryType Interference)
torc_test(FULL NAME process.large_transfers_more LABELS process TIMEOUT 600 COMMAND ${large_transfers_test} Clusters Memory)
torc_test(FULL NAME process.large_transfers_upgrade LABELS process TIMEOUT 300 COMMAND /usr/bin/env
  TORC_OLD_SERVER=${CMAKE_SOURCE_DIR}/build/releases/2e24f33/torc-server ${large_transfers_test} Upgrade)
torc_test(NAME process.large_values LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/storage/large_values_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)

# Tests in C++ drive the server through hiredis or plain sockets and find it through TORC_SERVER.
find_library(TORC_HIREDIS hiredis REQUIRED)
add_library(integration_support STATIC ../harness/torc_process.cc)
target_include_directories(integration_support PUBLIC ${CMAKE_SOURCE_DIR}/tests/harness)
target_link_libraries(integration_support PUBLIC ${TORC_HIREDIS} Threads::Threads)
foreach(path clients/hiredis server/concurrency server/robustness)
  get_filename_component(name ${path} NAME)
  add_executable(${name}_process_test ${path}_test.cc)
  target_link_libraries(${name}_process_test PRIVATE integration_support GTest::gmock GTest::gtest_main)
endforeach()
set(server_path "TORC_SERVER=$<TARGET_FILE:torc-server>")

torc_test(NAME compat.hiredis LABELS compat TIMEOUT 300 COMMAND hiredis_process_test ENVIRONMENT ${server_path})
torc_test(NAME process.concurrency LABELS process TIMEOUT 600 ALSO tsan COMMAND concurrency_process_test ENVIRONMENT ${server_path})
torc_test(NAME process.robustness LABELS process TIMEOUT 600 ALSO asan COMMAND robustness_process_test ENVIRONMENT ${server_path})
torc_test(NAME compat.python LABELS compat TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/clients/python_client_test.py ENVIRONMENT ${server_path})
torc_test(NAME compat.node LABELS compat TIMEOUT 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/clients/node/run ENVIRONMENT ${server_path})
# Packages that live on Redis: queues, locks, sessions, chat.
torc_test(NAME compat.node_consumers LABELS compat TIMEOUT 300 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/clients/consumers/run ENVIRONMENT ${server_path})
set(python_consumers /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/clients/python_consumers_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.python_consumers LABELS compat TIMEOUT 300 COMMAND ${python_consumers} PythonConsumers)
torc_test(NAME compat.python_consumers_cluster LABELS compat TIMEOUT 300 COMMAND ${python_consumers} PythonConsumersOnACluster)
torc_test(FULL NAME compat.python_consumers_rolling LABELS compat TIMEOUT 300 COMMAND ${python_consumers} PythonConsumersInARollingRestart)
set(cluster_consumers /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/clients/cluster_consumers_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.node_consumers_cluster LABELS compat TIMEOUT 400 COMMAND ${cluster_consumers} -k killed)
torc_test(FULL NAME compat.node_consumers_rolling LABELS compat TIMEOUT 400 COMMAND ${cluster_consumers} -k rolling)
set(applications /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/clients/applications_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.applications LABELS compat TIMEOUT 300 COMMAND ${applications})
torc_test(FULL NAME compat.applications_longer LABELS compat TIMEOUT 900 COMMAND ${applications} --rounds 4)
# Clusters of real processes; partitions need root, network namespaces and nftables, small_disk a mount, and fail without.
set(cluster_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/failures/cluster_test.py $<TARGET_FILE:torc-server>)
foreach(scenario three_nodes kill_and_restart frozen halves join_and_drain)
  torc_test(NAME process.cluster.${scenario} LABELS process TIMEOUT 400 COMMAND ${cluster_test} ${scenario} --seed 1)
endforeach()
foreach(scenario five_nodes kill_one_of_five all_at_once cut_off loss both_sides small_disk replace data_comes_along)
  torc_test(FULL NAME process.cluster.${scenario} LABELS process TIMEOUT 400 COMMAND ${cluster_test} ${scenario} --seed 1)
endforeach()
torc_test(FULL NAME process.partial_failures LABELS process TIMEOUT 3600 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/failures/partial_failures_test.py $<TARGET_FILE:torc-server> --jobs 4)
# scripts/build-releases builds the earlier servers.
foreach(commit 3237240 3a1253d 2e24f33)
  torc_test(FULL NAME process.upgrade_from_${commit} LABELS process TIMEOUT 400 COMMAND /usr/bin/python3
    ${CMAKE_CURRENT_SOURCE_DIR}/releases/upgrade_test.py ${CMAKE_SOURCE_DIR}/build/releases/${commit}/torc-server $<TARGET_FILE:torc-server>)
endforeach()
torc_test(FULL NAME process.upgrade_linearizable LABELS process TIMEOUT 400 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/releases/upgrade_test.py ${CMAKE_SOURCE_DIR}/build/releases/2e24f33/torc-server $<TARGET_FILE:torc-server>
  with_linearizable_keys)
set(stream_groups_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/types/stream_groups_test.py $<TARGET_FILE:torc-server>)
torc_test(FULL NAME process.stream_groups LABELS process TIMEOUT 300 COMMAND ${stream_groups_test})
torc_test(FULL NAME process.stream_groups_upgrade LABELS process TIMEOUT 400 COMMAND ${stream_groups_test} upgrade
  ${CMAKE_SOURCE_DIR}/build/releases/3a1253d/torc-server)
torc_test(NAME process.cluster_types LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/types/cluster_types_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.bloom LABELS process TIMEOUT 120 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/types/bloom_test.py $<TARGET_FILE:torc-server> OnOneServer)
torc_test(FULL NAME process.bloom_cluster LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/types/bloom_test.py $<TARGET_FILE:torc-server> OnACluster)
torc_test(NAME process.heavy_collections LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/types/heavy_collections_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.several_slots LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/several_slots_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.auto_switch LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/auto_switch_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.level_switch LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/linearizable/level_switch_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.founding LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/founding_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.clock_step LABELS process FULL TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/failures/clock_step_test.py $<TARGET_FILE:torc-server>)
set(databases_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cluster/cluster_databases_test.py $<TARGET_FILE:torc-server>
  $<TARGET_FILE:torc>)
torc_test(NAME process.cluster_databases LABELS process TIMEOUT 300 COMMAND ${databases_test} Commands)
torc_test(NAME process.cluster_databases_data LABELS process TIMEOUT 300 COMMAND ${databases_test} Data)
set(freeze_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/failures/freeze_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.freeze LABELS process TIMEOUT 200 COMMAND ${freeze_test})
torc_test(FULL NAME process.freeze_sweep LABELS process TIMEOUT 1200 COMMAND ${freeze_test} --full)
set(linearizable_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/linearizable/linearizable_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.linearizable LABELS process TIMEOUT 300 COMMAND ${linearizable_test} Failover)
torc_test(FULL NAME process.linearizable_more LABELS process TIMEOUT 600 COMMAND ${linearizable_test} ShardedFailover SyncedFailover)
set(linearizable_soak /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/linearizable/linearizable_soak.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(FULL NAME process.linearizable_soak LABELS process TIMEOUT 600 COMMAND ${linearizable_soak})
torc_test(FULL NAME process.linearizable_soak_sharded LABELS process TIMEOUT 600 COMMAND ${linearizable_soak} --sharded)
torc_test(NAME process.rolling_restart LABELS process TIMEOUT 400 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/failures/rolling_restart_test.py $<TARGET_FILE:torc-server>)
set(slow_scripts /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cluster/cluster_slow_script_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.cluster_slow_script LABELS process TIMEOUT 200 COMMAND ${slow_scripts} PastTheThreshold)
torc_test(FULL NAME process.cluster_endless_script LABELS process TIMEOUT 200 COMMAND ${slow_scripts} PastAMinute)
torc_test(NAME process.busy_node LABELS process TIMEOUT 200 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/failures/busy_node_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.forwarded_rights LABELS process TIMEOUT 120 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/forwarded_rights_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.durable_admin LABELS process TIMEOUT 180 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/durable_admin_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.cluster_shared LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/cluster_shared_test.py $<TARGET_FILE:torc-server>)
torc_test(FULL NAME process.hash_tags LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/hash_tags_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.cluster_memory LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/cluster_memory_test.py $<TARGET_FILE:torc-server>)
# Each without its option for more: a few types, the shortest load.
torc_test(FULL NAME process.capacity LABELS process TIMEOUT 400 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/operations/capacity_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc> --quick)
torc_test(NAME process.autoscale_config LABELS process TIMEOUT 60 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/operations/autoscale_config_test.py $<TARGET_FILE:torc>)
torc_test(FULL NAME process.scaling LABELS process TIMEOUT 700 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/operations/scaling_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
# The benchmark of a cluster, as small as it gets, so that it still runs on the day it is needed. No figure is judged.
set(bench_cluster /usr/bin/python3 ${CMAKE_SOURCE_DIR}/bench/cluster --smoke --torc $<TARGET_FILE:torc-server> --loader $<TARGET_FILE:bench-load>)
torc_test(FULL NAME process.bench_cluster_cost LABELS process TIMEOUT 120 COMMAND ${bench_cluster} --sections cpu,rebalance,memory,lasting)
torc_test(FULL NAME process.bench_linearizable LABELS process TIMEOUT 120 COMMAND ${bench_cluster} --sections linearizable)
torc_test(FULL NAME process.bench_cluster_faults LABELS process TIMEOUT 120 COMMAND ${bench_cluster} --sections detection,failover,repair,start,queue --queues list,stream)
torc_test(NAME process.live_import LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/migration/live_import_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.tls_cluster LABELS process TIMEOUT 240 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/cluster/tls_cluster_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.cluster LABELS compat TIMEOUT 600 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/clients/cluster_clients_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.min_replicas LABELS process TIMEOUT 240 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/migration/min_replicas_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.sentinel LABELS process TIMEOUT 300 ALSO asan tsan COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/sentinel/sentinel_test.py $<TARGET_FILE:torc-server>)
torc_test(FULL NAME process.real_sentinel LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/sentinel/real_sentinel_test.py $<TARGET_FILE:torc-server>)
set(sentinel_clients /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/clients/sentinel_clients_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME compat.sentinel_clients LABELS compat TIMEOUT 300 COMMAND ${sentinel_clients} -k killed)
torc_test(FULL NAME compat.sentinel_clients_all LABELS compat TIMEOUT 900 COMMAND ${sentinel_clients})
torc_test(FULL NAME process.sentinel_migration LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/manual/sentinel_migration_test.py $<TARGET_FILE:torc-server>)
# The redis-cli examples of README.md and docs/guide.
torc_test(NAME process.guide LABELS process TIMEOUT 300 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/manual/guide_test.py $<TARGET_FILE:torc-server>)
# Keys in tables.
set(tables_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/storage/tables_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.tables LABELS process TIMEOUT 240 COMMAND ${tables_test} -k crashes -k scripts -k damaged)
torc_test(FULL NAME process.tables_all LABELS process TIMEOUT 600 ALSO asan tsan COMMAND ${tables_test})
torc_test(FULL NAME process.table_files LABELS process TIMEOUT 600 ALSO asan COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/storage/table_files_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.failed_reads LABELS process TIMEOUT 300 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/storage/failed_reads_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
set(tables_cluster /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/storage/tables_cluster_test.py $<TARGET_FILE:torc-server>)
torc_test(NAME process.tables_cluster LABELS process TIMEOUT 240 COMMAND ${tables_cluster} -k Leaderless.test_counts)
torc_test(FULL NAME process.tables_cluster_all LABELS process TIMEOUT 1200 COMMAND ${tables_cluster})
torc_test(FULL NAME process.tables_soak LABELS process TIMEOUT 900 COMMAND /usr/bin/python3
  ${CMAKE_CURRENT_SOURCE_DIR}/storage/tables_soak.py $<TARGET_FILE:torc-server>)
# torc backup and log-retention.
set(backup_test /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/backup/backup_test.py $<TARGET_FILE:torc-server> $<TARGET_FILE:torc>)
torc_test(NAME process.backup LABELS process TIMEOUT 120 COMMAND ${backup_test} Short FullDisk)
torc_test(FULL NAME process.backup_all LABELS process TIMEOUT 900 ALSO asan tsan COMMAND ${backup_test})
torc_test(FULL NAME process.bench_backup LABELS process TIMEOUT 120 COMMAND ${CMAKE_SOURCE_DIR}/bench/backup --smoke
  $<TARGET_FILE:torc-server> $<TARGET_FILE:torc> $<TARGET_FILE:bench-load>)
