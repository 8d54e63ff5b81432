# One test binary per folder of src, all sources globbed: tests/engine/log/log_test.cc tests src/engine/log/log.h.
find_package(GTest REQUIRED)
include(GoogleTest)
include(${CMAKE_SOURCE_DIR}/cmake/seed_ranges.cmake)

# ThreadSanitizer is for the folders whose code several threads share.
set(tsan_folders base search engine keyspace control node server)

# Tests are compiled more often than they run, so they are not optimized; what they test is.
add_compile_options(-O0)

# Only the stage `models` runs all of these long plays; unit.slow_share samples them and the slow tests below.
# Shorter tests and vopr take the sanitizers through the same code.
set(left_out_cluster FailureDetector.*HeavyLoss* Partition.ABridge* Partition.SlowLinks* RingAgreementFaults.NoTwoRings*
    RingAgreementFaults.ACrashAtAny* TokenAllocator.AnyOrder* TokenAllocator.GrowingTo* TokenAllocator.*Racks*
    TokenAllocator.TheLightest*)
set(left_out_node QuorumsOfSmallRings.EveryKindOfMove*)
set(left_out_repl ReapingModel.*Random*)
set(left_out_sim Kept/* */EmptyNode.*/LinearizableSharded5 Matrix/*_5
    VerifyingClients.* LeasesOnALargeRing.* Linearizable/CrossShard.* Linearizable/KeyMoves.*)
if(TORC_TEST_BUILD STREQUAL "tsan")
  list(APPEND left_out_engine HashIndex.AWalk* HashIndex.OneTable* HashIndex.*AgainstAModel SpaceGuard.NoFailing*
       StoreTest.*AgainstAModel*)
endif()

# Under a sanitizer each of these takes four seconds or more, so only `scripts/test --full` runs them all. Under
# emulation it leaves out those of the simulator.
set(slow_script JsonLibraryTest.DecodesWhatItEncodes)
set(slow_types SetValueTest.AgreesWithAModel* PagedZset.DoesWhatAModelDoes LargeString.DoesWhatAStringDoes
    ZsetValue.AgreesWithAMap PendingEntries.AreTheSameInPagesAndInTheRecord ListValue.IsWhatADeque*
    Listpack.AShortenedOne* HashValueTest.AgreesWithAMap*)
set(slow_engine StoreMerge.*ForLong StoreMerge.Survives* StoreTables.OneHuge* SpaceGuard.NoFailing* HashIndex.AWalkMissesNothing*
    HashIndex.OneTableGrows*)
set(slow_scenarios StoreCrash.ManySeeds*)
set(slow_cluster RingAgreementFaults.AnySaveMayFail RingBytes.FlippedBits* RingAgreement.TwoOperatorsWhoForce*
    FailureDetector.ACrashIsSuspected*)
set(slow_consensus GroupModel.RandomHistoriesAreSafeAndEndSettled)
set(slow_repl ExchangeMessage.DamagedReplies* CellCodec.*NeverCrash Exchange.CostsInProportion* Exchange.WaitsFor*
    Exchange.AHugeSlot* CellModel.MergingIs* */SingleEdits.ASpoiledCell* Exchange.RandomCopies* Exchange.ANewReplica*)
set(slow_keyspace PageStreams.ARangeOf* PageStreams.ADiskThat* PageStreams.SetAlgebra* TornValues.AreConsistent*)
set(slow_sim Trial.OneSeedIsOneHistoryWithEachCommonFault LargeCollections.WhoWasAwayForLong* */DoubleGrantByStandIns.*
    *TransferStories.*AtAnyStep* TransferStories.AnyDiskOperation* TransferStories.FormerOwners* LargeTransferStories.Hot*
    SentinelOnARing.* */CrossShard.ALevel* */CrossShard.AFrozen* */CrossShard.*ACoordinatorDies* GrownRing.*
    */KeyMoves.Blocked* */KeyMoves.Caching* */KeyMoves.Readers* */KeyMoves.AWrite* KeysOfTwoDatacenters.*
    */CrossShard.TheNext* */CrossShard.OfTwo* */CrossShard.AnOld* */CrossShard.ACommitted*
    */KeyMoves.AList* */KeyMoves.Walks* */KeyMoves.TheRing* */KeyMoves.KeysReturn* */KeyMoves.Values*
    OtherModes/CutLinks.* Common/CutLinks.ANodeThatRestarts* Common/CutLinks.ANodeThatIsCutOff*/Linearizable*
    Levels/DiskFaults.Full* Levels/DiskFaults.Pages* Levels/DiskFaults.DisksThatFillTogether*
    OtherModes/LargeFrames.* Common/LongTransfers.*
    OtherModes/LargeResults* Common/LargeResults.*/Linearizable* Common/LargeResults.*ManyClients* Common/LargeQuorumResults.*
    LargeCollections.NoStandIn*
    OtherModes/CachingClients.* */CachingClientsInASwitch.APipeline* SubscribersOfTwoPorts.*
    Modes/FactorChanges.* Modes/DatabaseSwaps.* OtherModes/TwoEmptyNodes.* AutoSwitch.AWatchHolds* Stories.AReplacedNode*
    LargeCollections.AStandIn* LargeCollections.NoWriteIs* LargeCollections.ASmallCopy* LargeCollections.PagesAreCopied*
    AbsentHints.History16* LargeTransferStories.History04* PagedScript.WithoutASwitch* KeyLevelsRouting.AFlushGoes*
    ClusterWalks.SortAcross* ClusterWalks.ALargeFlush* */FailedClusterReads.A* PartialCopies.*LoneReplica*
    Levels/DiskFaults.ARestartEnds* Quorum/FailedLogs.* Levels/DiskFaults.ANodeThatHangs*/Linearizable
    OtherModes/EmptyNode.* */EmptyNode.Is* */EmptyNode.Waits* */EmptyFounder.* */AutoReaping.* */DrainedNode.*
    */OutdatedBesideSpares.* */SlowReturn.*
    Levels/DiskFaults.APauseOr* Levels/DiskFaults.NoNodeYields* OtherModes/CommandOrder.*
    LevelChanges.Prefixes* LevelChanges.Copies* AbsentHints.Go* ShardedMoves.* UnloggedSwitches.* ClockSteps.*AreDown
    LinearizableTrials.StrictKeys* Trial.WithoutFaults* Trial.PlainSeeds* LargeCollections.ACopyThatIsBrokenOff*
    OneGroupMoves.JoinsADrain* LargeCollections.History08* LargeCollections.PagesOnDisk* KeyLevelsRouting.AWatchEnds*
    KeyLevelsRouting.Blocked* KeyLevelsRouting.Only* ClusterWalks.AShardedRingRefuses* Stories.TombstonesGoWhere*
    ExactlyOnce.ASpare* Seeds/Deletions.*/1 Seeds/Deletions.*/2 */CrossShard.LsnsOf* */CrossShard.*SetBack*
    */SearchUnderFaults.*/*Sharded5 Backing/StaleCopy.*/1 Linearizable/LargeTransactions.*
    InterruptedDrain.* LargeCollections.CopiesHave* Threads/FreezeRaces.*/1 Matrix/*_Other_*_3 Matrix/*_All_*_3 Matrix/*_1)

# Sets `result` to patterns for the suites whose models the default run shortens: those of the files that use model_runs.h.
function(shortened_suites result)
  set(patterns "")
  foreach(source ${ARGN})
    file(STRINGS ${source} includes REGEX "^#include .*model_runs\\.h")
    if(includes)
      file(READ ${source} text)
      string(REGEX MATCHALL "\nTEST(_F|_P)?\\([A-Za-z0-9_]+" suites "${text}")
      list(TRANSFORM suites REPLACE "^\nTEST_P\\((.+)" "*/\\1.*")
      list(TRANSFORM suites REPLACE "^\nTEST(_F)?\\((.+)" "\\2.*")
      list(APPEND patterns ${suites})
    endif()
  endforeach()
  list(REMOVE_DUPLICATES patterns)
  set(${result} ${patterns} PARENT_SCOPE)
endfunction()

# The precompiled header that all test binaries share.
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/test_pch.cc "")
add_library(test_pch STATIC ${CMAKE_CURRENT_BINARY_DIR}/test_pch.cc)
target_include_directories(test_pch PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(test_pch PRIVATE torc_base GTest::gmock GTest::gtest_main)
target_precompile_headers(test_pch PRIVATE <gtest/gtest.h> <gmock/gmock.h> <algorithm> <chrono> <deque> <expected> <map>
  <mutex> <span> <string> <thread> <vector> <boost/container/small_vector.hpp> <fmt/format.h>)

add_library(fixed_seed OBJECT fixed_seed.cc)
target_link_libraries(fixed_seed PRIVATE torc_base GTest::gmock GTest::gtest_main)

# The transaction protocol with its planted bugs, which its model must catch.
file(GLOB protocol_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/transaction/*.cc)
add_library(transaction_mutants STATIC ${protocol_sources})
target_link_libraries(transaction_mutants PUBLIC torc_cluster torc_types)
target_compile_definitions(transaction_mutants PUBLIC TORC_MUTANTS)
target_compile_options(transaction_mutants PRIVATE -O1)
set_target_properties(transaction_mutants PROPERTIES UNITY_BUILD ON EXPORT_COMPILE_COMMANDS OFF)

# The tests that scripts/mutant-tests.txt names. Only scripts/mutants builds them, with the planted bugs.
add_executable(mutants_test EXCLUDE_FROM_ALL
  enable_mutant.cc keyspace/cluster_state/backing_sides_test.cc keyspace/cluster_state/open_reservations_test.cc
  repl/cell/cell_trim_test.cc sim/applied_once_test.cc sim/backing_test.cc sim/element_races_test.cc)
target_include_directories(mutants_test PRIVATE ${CMAKE_SOURCE_DIR})
target_compile_definitions(mutants_test PRIVATE TORC_MUTANTS)
target_link_libraries(mutants_test PRIVATE torc_sim_cluster torc_sim fixed_seed GTest::gmock GTest::gtest_main)

foreach(folder base tls resp client types rdb search import export tools verify script engine cluster consensus repl transaction commands stats health http sentinel bus keyspace control node sim server scenarios)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.cc)
  if(NOT sources)
    continue()
  endif()
  if(TORC_TEST_BUILD STREQUAL "tsan" AND NOT folder IN_LIST tsan_folders)
    continue()
  endif()
  # Fakes and helpers that lie beside the tests.
  file(GLOB helpers CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/fake_*.cc)
  add_executable(${folder}_test ${sources} ${helpers})
  target_include_directories(${folder}_test PRIVATE ${CMAKE_SOURCE_DIR})
  # Scenarios drive several folders at once; all others test their own.
  set(subject torc_${folder})
  if(folder STREQUAL "scenarios")
    set(subject torc_engine)
  elseif(folder STREQUAL "rdb")
    set(subject torc_rdb ${TORC_ROARING})  # it writes the bitmaps that Torc reads
  elseif(folder STREQUAL "tools")
    set(subject torc_restore torc_scaling)
  elseif(folder STREQUAL "sim")
    set(subject torc_sim_cluster)
  elseif(folder STREQUAL "transaction")
    set(subject transaction_mutants)
  elseif(folder STREQUAL "node")
    set(subject torc_node torc_import)  # it reads the streams that a node writes
  elseif(folder MATCHES "^(bus|export|keyspace|control)$")
    set(subject torc_node)  # their fixtures are whole nodes
  endif()
  target_link_libraries(${folder}_test PRIVATE ${subject} torc_sim fixed_seed GTest::gmock GTest::gtest_main)
  target_precompile_headers(${folder}_test REUSE_FROM test_pch)
  # These link a fake instead of the node. Its library would be drawn in all the same, for functions of std::string that
  # unoptimized code calls and any library may define: the standard library has to come first.
  if(folder STREQUAL "server")
    target_link_options(server_test PRIVATE -Wl,--push-state,--no-as-needed -lstdc++ -Wl,--pop-state)
  endif()
  list(JOIN slow_${folder} ":" slow)
  string(JOIN ":" left_out ${left_out_${folder}} ScaleOut.*)  # that suite is a test of its own
  set(short_models ENVIRONMENT TORC_SHORT_MODELS=1)  # model_runs.h
  set(shards 1)
  if(folder STREQUAL "sim")
    set(shards 8)
  endif()
  if(TORC_TEST_BUILD STREQUAL "release")
    string(JOIN ":" excluded ${left_out_${folder}} ${slow_${folder}})
    if(excluded)
      list(APPEND excluded_tests $<TARGET_FILE:${folder}_test> ${excluded})
    endif()
    shortened_suites(shortened ${sources})
    string(JOIN ":" rest ${excluded} ${shortened})
    if(rest)
      torc_sharded_test(${shards} FULL NAME unit.${folder}_rest LABELS unit TIMEOUT 3600
        COMMAND ${folder}_test --gtest_filter=${rest})
    endif()
  elseif(slow)
    set(builds asan tsan arm64)
    set(timeout 1500)
    if(folder STREQUAL "sim")
      set(builds asan)
      set(timeout 7200)  # under ASan it is by far the longest suite
    endif()
    torc_sharded_test(${shards} FULL NAME unit.${folder}_slow LABELS unit TIMEOUT ${timeout} ALSO ${builds} ${short_models}
      COMMAND ${folder}_test --gtest_filter=${slow}-${left_out})
  endif()
  set(quick_tests LABELS unit ${short_models} COMMAND ${folder}_test --gtest_filter=-${left_out}:${slow})
  if(shards EQUAL 1)
    torc_test(NAME unit.${folder} TIMEOUT 1200 ALSO asan tsan arm64 ${quick_tests})
  else()
    # The default run has time for one shard, which the hash of the sources chooses.
    math(EXPR index "${TORC_FIRST_SEED} % ${shards}")
    torc_test(NAME unit.${folder} TIMEOUT 1800 ${quick_tests} ENVIRONMENT GTEST_TOTAL_SHARDS=${shards} GTEST_SHARD_INDEX=${index})
    torc_sharded_test(${shards} FULL NAME unit.${folder} TIMEOUT 1800 ALSO asan arm64 ${quick_tests})
  endif()
endforeach()
torc_test(NAME unit.slow_share LABELS unit TIMEOUT 300 ${short_models}
  COMMAND /usr/bin/python3 ${CMAKE_SOURCE_DIR}/scripts/unit_share.py ${excluded_tests})
torc_test(FULL NAME unit.scale_out LABELS sim TIMEOUT 1800 COMMAND sim_test --gtest_filter=ScaleOut.*)
if(TARGET vopr)
  # Whole clusters under seeds that the sources choose, as many as there's time for.
  torc_seeds(0 1000 seeds)
  torc_test(NAME vopr.seeds LABELS sim TIMEOUT 900 ALSO asan COMMAND vopr ${seeds} --for 30 --jobs 1)
  torc_test(NAME vopr.linearizable LABELS sim TIMEOUT 900 ALSO asan COMMAND vopr --linearizable ${seeds} --for 20)
  torc_test(NAME vopr.transactions LABELS sim TIMEOUT 900 COMMAND vopr --transactions ${seeds} --for 10)
  torc_test(NAME vopr.leases LABELS sim TIMEOUT 900 COMMAND vopr --leases ${seeds} --for 10)
  # A node is drained while a partition holds up its quorum reads.
  torc_test(FULL NAME vopr.read_across_drain LABELS sim COMMAND vopr --leases --seed 1642593447)
  # A paused node gets a DBSIZE for shards that a join has taken from it, and that a drain is about to give back.
  torc_test(FULL NAME vopr.walk_across_two_moves LABELS sim COMMAND vopr --no-provisional --nodes 3 --seed 3141579449)
  # A bit flips in the name of a deleted key, and a client reads that key.
  torc_test(FULL NAME vopr.read_of_lost_tombstone LABELS sim COMMAND vopr --no-provisional --nodes 3 --seed 3141579521)
  # A paused node resumes with a part of a flush that another node has run in its place.
  torc_test(FULL NAME vopr.flush_sent_twice LABELS sim COMMAND vopr --no-provisional --nodes 3 --seed 1299202706)
  # A coordinator misses writes of the other datacenter, whose last member is then drained.
  torc_test(FULL NAME vopr.last_datacenter_leaves LABELS sim COMMAND vopr --no-provisional --nodes 3 --seed 1590221965)
  # A read meets a record whose key is damaged, beside the sound record that has replaced it.
  torc_test(FULL NAME vopr.replaced_lost_record LABELS sim COMMAND vopr --no-provisional --nodes 3 --seed 848375402)
  torc_seed_ranges(vopr.three_nodes 500 vopr --nodes 3)
  torc_seed_ranges(vopr.five_nodes 500 vopr --nodes 5)
  torc_seed_ranges(vopr.leases_long 300 vopr --leases)
  torc_seed_ranges(vopr.linearizable_long 2000 vopr --linearizable)
  torc_seed_ranges(vopr.linearizable_transactions 200 vopr --linearizable --transactions)
  torc_test(FULL NAME vopr.mutants LABELS sim TIMEOUT 5400 COMMAND ${CMAKE_SOURCE_DIR}/scripts/mutants)
endif()
# Files that came after the first release. The long timeout makes it start beside the unit tests, which have no deadlines.
torc_test(NAME style.lint LABELS unit TIMEOUT 2400 COMMAND ${CMAKE_SOURCE_DIR}/scripts/lint --recent)
torc_test(SERIAL FULL NAME style.lint_all LABELS unit TIMEOUT 3600 COMMAND ${CMAKE_SOURCE_DIR}/scripts/lint)
torc_test(NAME unit.scripts LABELS unit TIMEOUT 60 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/scripts/new_files_test.py)
torc_test(FULL NAME unit.scripts_stages LABELS unit TIMEOUT 600 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/scripts/stages_test.py)
torc_test(NAME unit.scripts_share LABELS unit TIMEOUT 60 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/scripts/unit_share_test.py)
# Links and anchors in the Markdown files, and the pages that other files name.
torc_test(NAME docs.links LABELS unit TIMEOUT 60 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/docs/links_test.py)
# What the benchmarks make of what they measure.
torc_test(NAME unit.bench LABELS unit TIMEOUT 60 COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/bench/steady_load_test.py)
if(TARGET torc-server)
  add_subdirectory(integration)
endif()
if(TORC_FUZZ AND EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/CMakeLists.txt)
  add_subdirectory(fuzz)
endif()
