#!/bin/sh
# The first batch of an idempotent producer, with Java, librdkafka, franz-go and sarama. Needs Go 1.26 on PATH.
set -eu
cd "$(dirname "$0")"
../require.sh java javac mvn go
(cd go && go build -o "${KLAMM_BUILD:-$(cd ../../../.. && pwd)/build/debug}/interop-producers/go-producer" .)
python=$(../../integration/venv.sh)
PYTHONDONTWRITEBYTECODE=1 exec "$python" producers_interop.py "$@"
