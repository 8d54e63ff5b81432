# The seeds of the simulator's tests. A hash of the sources chooses them when the build is configured, so each change to
# the code tries new seeds, and any other change keeps the seeds and their results.
block(PROPAGATE TORC_FIRST_SEED)
  file(GLOB_RECURSE sources ${CMAKE_SOURCE_DIR}/src/*.cc ${CMAKE_SOURCE_DIR}/src/*.h)
  set(hashes "")
  foreach(source ${sources})
    file(SHA256 ${source} hash)
    string(APPEND hashes ${hash})
  endforeach()
  string(SHA256 hash "${hashes}")
  string(SUBSTRING ${hash} 0 8 hash)
  math(EXPR TORC_FIRST_SEED "1 + 0x${hash}")
endblock()

# Sets `result` to vopr's arguments for `count` seeds, after the first `skipped` ones.
function(torc_seeds skipped count result)
  math(EXPR first "${TORC_FIRST_SEED} + ${skipped}")
  math(EXPR last "${first} + ${count} - 1")
  set(${result} --seeds ${first}..${last} PARENT_SCOPE)
endfunction()

# torc_seed_ranges(vopr.leases_long 300 vopr --leases) adds a test for each 50 seeds, vopr.leases_long.1 to .6, so that an
# interrupted stage repeats only one range. Each test takes all processors.
function(torc_seed_ranges name count)
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  set(size 50)
  math(EXPR ranges "(${count} + ${size} - 1) / ${size}")
  foreach(range RANGE 1 ${ranges})
    math(EXPR skipped "(${range} - 1) * ${size}")
    torc_seeds(${skipped} ${size} seeds)
    torc_test(SERIAL FULL NAME ${name}.${range} LABELS sim TIMEOUT 1800 COMMAND ${ARGN} ${seeds} --jobs ${cores})
  endforeach()
endfunction()
