#!/bin/sh
# As in the redis image, a command that begins with an option or a configuration file is for redis-server.
case ${1:-} in
    -* | *.conf) set -- redis-server "$@" ;;
esac
exec "$@"
