#!/bin/sh
# Random record batches, judged by klamm and by Apache Kafka: the same errors, offsets and records. Half a minute.
# KLAMM_BATCHES how many, KLAMM_SEED which.
set -u
cd "$(dirname "$0")" || exit 1
../require.sh java javac mvn || exit 1
python=$(../../integration/venv.sh) || exit 1
PYTHONDONTWRITEBYTECODE=1 exec "$python" records_interop.py "$@"
