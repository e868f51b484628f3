#!/bin/sh
# Fails, and says what to install, if one of the programs is not on PATH.
#
#   tests/interop/require.sh PROGRAM...
set -u
status=0
for program in "$@"; do
    command -v "$program" >/dev/null 2>&1 && continue
    case $program in
    java | javac | keytool) package=default-jdk-headless ;;
    mvn) package=maven ;;
    go) package=golang-go ;;
    node) package=nodejs ;;
    *) package=$program ;;
    esac
    echo "FAIL  $program is not on PATH: run scripts/deps.sh interop, or install the Debian package $package" >&2
    status=1
done
exit $status
