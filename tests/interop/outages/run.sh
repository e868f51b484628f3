#!/bin/sh
# What a broker still serves after controllers and other brokers have failed, compared with Apache Kafka. About 15 minutes.
set -eu
cd "$(dirname "$0")"
../require.sh java mvn
python=$(../../integration/venv.sh)
PYTHONDONTWRITEBYTECODE=1 exec "$python" outages_interop.py "$@"
