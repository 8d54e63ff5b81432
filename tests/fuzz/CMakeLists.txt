# libFuzzer targets, each <name>_fuzz.cc with seeds in corpus/<name>. Run one with:
#   build/fuzz/bin/parser_fuzz -max_total_time=600 <scratch folder> tests/fuzz/corpus/parser
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_fuzz.cc)
foreach(source ${sources})
  get_filename_component(target ${source} NAME_WE)
  string(REPLACE "_fuzz" "" corpus ${target})
  add_executable(${target} ${source})
  target_compile_options(${target} PRIVATE -fsanitize=fuzzer -O2)
  target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${target} PRIVATE torc_backup torc_restore torc_commands torc_script torc_bus torc_sim)
  # What a run finds goes to the first folder, so that isn't the seeds'.
  set(found ${CMAKE_CURRENT_BINARY_DIR}/found/${corpus})
  file(MAKE_DIRECTORY ${found})
  torc_test(NAME fuzz.${corpus} LABELS fuzz ALSO asan
    COMMAND ${target} -seed=1 -runs=20000 -max_len=4096 ${found} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${corpus})
endforeach()
