#!/bin/sh
# Compares tiered storage with that of Apache Kafka, which uses the plug-in LocalTieredStorage from its own tests.
#
#   tests/interop/tiered/run.sh [TEST...]
set -eu
cd "$(dirname "$0")"
../require.sh java javac mvn || exit 1
directory=$(cd ../../.. && pwd)/build/apache-tiered
export KLAMM_STORAGE_JAR="$directory/kafka-storage-4.3.0-test.jar" PYTHONDONTWRITEBYTECODE=1
if [ ! -e "$KLAMM_STORAGE_JAR" ]; then
    mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy \
        -Dartifact=org.apache.kafka:kafka-storage:4.3.0:jar:test -DoutputDirectory="$directory" >&2
fi
echo "4a1451e34e101e24e3fbc442ee4f76c65cfa5be93a11215635b00f00d9d81997  $KLAMM_STORAGE_JAR" | sha256sum --check --quiet
../apache.sh >/dev/null
exec "$(../../integration/venv.sh)" tiered_interop.py "$@"
