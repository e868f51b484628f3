#!/bin/sh
# Builds klamm in release mode and measures the cost of encryption at rest. Needs root. See encryption.py.
#   tests/bench/encryption.sh [--mib N] [--pairs N]
set -eu
cd "$(dirname "$0")/../.."
make -s -j"$(nproc)" MODE=rel CC="${CC:-gcc}" programs
export KLAMM_BUILD="$PWD/build/rel" KLAMM_LOAD="$PWD/build/rel/load"
${CC:-gcc} -O2 -std=gnu17 -D_GNU_SOURCE -pthread -I. -o "$KLAMM_LOAD" tests/bench/load*.c -lrdkafka
PYTHONDONTWRITEBYTECODE=1 exec "$(tests/integration/venv.sh)" tests/bench/encryption.py "$@"
