#!/bin/sh
# Builds klamm in release mode and the benchmark clients, then runs the benchmarks. See --help and run.py.
#   tests/bench/run.sh [--quick] [--pairs N] [--only klamm|apache|limit] [--data-dir DIR] [NAME ...]
set -eu
cd "$(dirname "$0")/../.."
scripts/deps.sh interop
make -s -j"$(nproc)" MODE=rel CC="${CC:-gcc}" programs build/rel/tests/hosts/switch
export KLAMM_BUILD="$PWD/build/rel" KLAMM_LOAD="$PWD/build/rel/load"
${CC:-gcc} -O2 -std=gnu17 -D_GNU_SOURCE -pthread -I. -o "$KLAMM_LOAD" tests/bench/load*.c -lrdkafka
${CC:-gcc} -O2 -std=gnu17 -D_GNU_SOURCE -pthread -I. -o "$KLAMM_BUILD/limit" tests/bench/limit*.c \
    tests/bench/load_progress.c -lssl -lcrypto
for client in storm pump; do
    tests/bench/client.sh "$KLAMM_BUILD" "$KLAMM_BUILD/$client"
done
tests/interop/apache.sh >/dev/null
PYTHONDONTWRITEBYTECODE=1 exec "$(tests/integration/venv.sh)" tests/bench/run.py "$@"
