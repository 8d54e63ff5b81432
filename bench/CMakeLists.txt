# The load generator of the scripts in this folder. The comparisons themselves are run by hand: a benchmark is
# never a test.
add_executable(bench-load load.cc load_client.cc command_pattern.cc open_loop.cc key_owners.cc)
target_link_libraries(bench-load PRIVATE torc_cluster)

find_package(benchmark QUIET)
if(benchmark_FOUND)
  add_executable(engine_bench EXCLUDE_FROM_ALL engine_bench.cc)
  target_link_libraries(engine_bench PRIVATE torc_engine torc_cluster benchmark::benchmark ${TORC_ALLOCATOR_LIBRARY})
endif()

# Prints how even the ring is and how much joins and leaves move.
add_executable(ring-balance EXCLUDE_FROM_ALL ring_balance.cc)
target_include_directories(ring-balance PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(ring-balance PRIVATE torc_cluster)

# The load of bench/instructions.
add_executable(simulated-load EXCLUDE_FROM_ALL simulated_load.cc)
target_link_libraries(simulated-load PRIVATE torc_sim_cluster ${TORC_ALLOCATOR_LIBRARY})
