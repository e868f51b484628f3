#!/bin/sh
# SASL of klamm beside Apache Kafka's: the same answers to the same requests, Apache's tools as users of klamm, and a
# cluster of both kinds whose nodes log in at each other. Also signing keys and config providers. Under four minutes.
set -u
cd "$(dirname "$0")" || exit 1
../require.sh java javac mvn || exit 1
python=$(../../integration/venv.sh) || exit 1
export PYTHONDONTWRITEBYTECODE=1
failed=0
if [ $# = 0 ]; then
    "$python" jwks_interop.py || failed=1
fi
"$python" sasl_interop.py "$@" || failed=1
exit $failed
