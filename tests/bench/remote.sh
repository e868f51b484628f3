#!/bin/sh
# Builds the broker in release mode and measures tiered storage on MinIO. See --help and remote.py.
#   tests/bench/remote.sh catch-up|read-cpu|start|requests|latency [--express] [--quick] [OPTION...]
# KLAMM_BUILD selects a directory with a broker that is already built.
set -eu
cd "$(dirname "$0")/../.."
if [ -z "${KLAMM_BUILD:-}" ]; then
    make -s -j"$(nproc)" MODE=rel CC="${CC:-gcc}" build/rel/klamm-broker
fi
KLAMM_BUILD=$(realpath "${KLAMM_BUILD:-build/rel}")
export KLAMM_BUILD KLAMM_LOAD="$KLAMM_BUILD/load"
${CC:-gcc} -O2 -std=gnu17 -D_GNU_SOURCE -pthread -I. -o "$KLAMM_LOAD" tests/bench/load*.c -lrdkafka
${CC:-gcc} -O2 -std=gnu17 -D_GNU_SOURCE -shared -fPIC -o "$KLAMM_BUILD/delay_requests.so" tests/bench/delay_requests.c
PYTHONDONTWRITEBYTECODE=1 exec "$(tests/integration/venv.sh)" tests/bench/remote.py "$@"
