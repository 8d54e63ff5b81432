# What `cmake --install` and the Debian package (scripts/package) put where.
include(GNUInstallDirs)
install(TARGETS torc-server torc)

# The programs need GCC 16's runtime libraries, which Debian 12 lacks, so they come with private copies. Linking them
# statically would put two runtimes into one process, because libspdlog and jemalloc load the shared ones.
foreach(library libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${library} OUTPUT_VARIABLE original
    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${CMAKE_CURRENT_BINARY_DIR}/${library} ${original}
    COMMAND_ERROR_IS_FATAL ANY)
  # conda-forge's builds search a folder far above their own for libraries, which other users may be able to write.
  file(RPATH_REMOVE FILE ${CMAKE_CURRENT_BINARY_DIR}/${library})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${library} DESTINATION lib/torc)
endforeach()
# The loader can't expand $ORIGIN without /proc.
set_target_properties(torc-server torc PROPERTIES BUILD_WITH_INSTALL_RPATH ON
  INSTALL_RPATH "$ORIGIN/../lib/torc;/usr/lib/torc")

install(FILES ${CMAKE_SOURCE_DIR}/conf/cluster.conf DESTINATION ${CMAKE_INSTALL_DATADIR}/torc)

# The sample configuration, with what differs for a service filled in.
file(READ ${CMAKE_SOURCE_DIR}/conf/torc.conf configuration)
foreach(line "dir /var/lib/torc" "logfile /var/log/torc/torc-server.log" "supervised systemd")
  string(REGEX MATCH "^[^ ]+" name "${line}")
  string(REGEX REPLACE "\n# ${name} [^\n]*\n" "\n${line}\n" configuration "${configuration}")
endforeach()
file(CONFIGURE OUTPUT torc.conf CONTENT "${configuration}" @ONLY)

configure_file(install_service.cmake.in install_service.cmake @ONLY)
install(SCRIPT ${CMAKE_CURRENT_BINARY_DIR}/install_service.cmake)

# The libraries whose code ends up in the programs: headers with inline code, and every static library that is linked.
foreach(header absl/container/btree_set.h boost/asio.hpp fmt/format.h liburing.h roaring/roaring.h
    spdlog/spdlog.h xxhash.h)
  unset(header_file)
  find_file(header_file ${header} NO_CACHE REQUIRED)
  list(APPEND torc_embedded_files ${header_file})
endforeach()
get_directory_property(targets DIRECTORY ${CMAKE_SOURCE_DIR} BUILDSYSTEM_TARGETS)
foreach(target ${targets})
  get_target_property(libraries ${target} LINK_LIBRARIES)
  list(FILTER libraries INCLUDE REGEX "^/.*\\.a$")
  list(APPEND torc_embedded_files ${libraries})
endforeach()
list(REMOVE_DUPLICATES torc_embedded_files)
configure_file(install_notices.cmake.in install_notices.cmake @ONLY)
install(SCRIPT ${CMAKE_CURRENT_BINARY_DIR}/install_notices.cmake)

set(CPACK_GENERATOR DEB)
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "The Torc engineers <torc@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Redis-compatible store for data larger than memory, standalone or clustered")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, init-system-helpers (>= 1.52)")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/conffiles ${CMAKE_CURRENT_SOURCE_DIR}/postinst
    ${CMAKE_CURRENT_SOURCE_DIR}/prerm ${CMAKE_CURRENT_SOURCE_DIR}/postrm)
include(CPack)
