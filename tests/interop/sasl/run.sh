#!/bin/sh
# SASL of klamm beside Apache Kafka's: the same answers to the same requests, Apache's tools as users of klamm, and a
# cluster of both kinds whose nodes log in at each other. Under two minutes.
set -u
cd "$(dirname "$0")" || exit 1
../require.sh java javac mvn || exit 1
python=$(../../integration/venv.sh) || exit 1
PYTHONDONTWRITEBYTECODE=1 exec "$python" sasl_interop.py "$@"
