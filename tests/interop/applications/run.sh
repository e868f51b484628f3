#!/bin/sh
# Kafka Streams' word count, by both protocols, and Kafka Connect's file source and sink on the cluster that `make run`
# starts; streams groups and everything that ApiVersions advertises against Apache Kafka. About five minutes.
set -u
cd "$(dirname "$0")" || exit 1
../require.sh java javac mvn || exit 1
python=$(../../integration/venv.sh) || exit 1
bad=0
for tests in applications streams advertised; do
    PYTHONDONTWRITEBYTECODE=1 "$python" "${tests}_interop.py" "$@" || bad=1
done
exit $bad
