#!/bin/sh
# The same properties are taken and refused by klamm and by Apache Kafka 4.3.0, of files and of changes while nodes run.
#
#   tests/interop/config/run.sh [FILES [CHANGES]]    how many (3200, 10400): about a minute
set -u
cd "$(dirname "$0")"
../require.sh java javac mvn || exit 1
python=$(../../integration/venv.sh) || exit 1
PYTHONDONTWRITEBYTECODE=1 exec "$python" config_interop.py "$@"
