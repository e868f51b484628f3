#!/bin/sh
# Runs a class of an Apache program that only the replicator's tests need. The first run downloads it into build/NAME.
#
#   tests/replicator/apache/run.sh NAME [CLASS ARG...]   NAME.xml in this directory lists the jars
#
# KLAMM_JAVA_OPTS replaces the JVM's options (default -Xmx1g).
set -eu
here=$(cd "$(dirname "$0")" && pwd)
pom=$here/$1.xml
dir=$(cd "$here/../../.." && pwd)/build/$1
shift

download() {
    "$here/../../interop/require.sh" java mvn
    echo "downloading $dir" >&2
    rm -rf "$dir"
    mvn -B -q -f "$pom" org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies \
        -DoutputDirectory="$dir" -DincludeScope=runtime >&2
    cp "$pom" "$dir/pom.xml"
}

mkdir -p "$(dirname "$dir")"
(
    flock 9
    cmp -s "$pom" "$dir/pom.xml" || download
) 9>"$dir.lock"
[ $# -gt 0 ] || exit 0
# shellcheck disable=SC2086 # the options are words
exec java ${KLAMM_JAVA_OPTS:--Xmx1g} -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
    -Dorg.slf4j.simpleLogger.showDateTime=true -cp "$dir/*" "$@"
