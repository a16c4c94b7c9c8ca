#!/bin/sh
# Runs the arguments of Redis's image, a program of the image, or a command of rondo.
case "${1:-}" in
-h | --help | --version) exec rondo "$@" ;;
'' | -* | *.conf) exec redis-server "$@" ;;
esac
if which "$1" >/dev/null 2>&1; then exec "$@"; fi
exec rondo "$@"
