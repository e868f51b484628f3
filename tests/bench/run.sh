#!/bin/sh
# Builds klamm in release mode and the benchmark clients, then runs the benchmarks. See --help and run.py.
#   tests/bench/run.sh [--quick | --probe | --syscalls] [--pairs N] [--only SERVER,...] [--baseline PROGRAM] [NAME ...]
set -eu
cd "$(dirname "$0")/../.."
export KLAMM_BUILD="$PWD/build/rel" KLAMM_LOAD="$PWD/build/rel/load"

compile() { # NAME ARGUMENT..: builds a program unless it is newer than all the benchmark's sources
    program=$KLAMM_BUILD/$1
    shift
    if [ ! -e "$program" ] || [ -n "$(find tests/bench -newer "$program" \( -name '*.[ch]' -o -name run.sh \))" ]; then
        ${CC:-gcc} -O2 -std=gnu17 -D_GNU_SOURCE -pthread -I. -o "$program" "$@"
    fi
}

scripts/deps.sh interop
case " $* " in
*" --probe "* | *" --syscalls "*) # these need only the broker
    make -s -j"$(nproc)" MODE=rel CC="${CC:-gcc}" build/rel/klamm-broker
    ;;
*)
    make -s -j"$(nproc)" MODE=rel CC="${CC:-gcc}" programs build/rel/tests/hosts/switch
    for client in storm pump; do
        tests/bench/client.sh "$KLAMM_BUILD" "$KLAMM_BUILD/$client"
    done
    ;;
esac
compile load tests/bench/load*.c -lrdkafka
compile limit tests/bench/limit*.c tests/bench/load_progress.c -lssl -lcrypto
compile feed tests/bench/feed*.c tests/bench/client.c tests/bench/limit_link.c tests/bench/load_progress.c \
    "$KLAMM_BUILD/libapi.a" "$KLAMM_BUILD/libcommon.a" -lssl -lcrypto -llz4 -lzstd -lsnappy -lz
compile count_allocations.so -shared -fPIC tests/bench/count_allocations.c
tests/interop/apache.sh >/dev/null
PYTHONDONTWRITEBYTECODE=1 exec "$(tests/integration/venv.sh)" tests/bench/run.py "$@"
