#!/bin/sh
# Builds klamm in release mode and compares klamm-replicator with MirrorMaker 2. Needs root. See --help.
# KLAMM_BUILD selects a directory whose programs are already built.
set -eu
cd "$(dirname "$0")/../.."
tests/interop/require.sh java mvn kcat
if [ -z "${KLAMM_BUILD:-}" ]; then
    make -s -j"$(nproc)" MODE=rel CC="${CC:-gcc}" build/rel/klamm-broker build/rel/klamm-replicator \
        build/rel/tests/hosts/switch
fi
KLAMM_BUILD=$(realpath "${KLAMM_BUILD:-build/rel}")
export KLAMM_BUILD PYTHONDONTWRITEBYTECODE=1
export PYTHONPATH="$PWD/tests/replicator:$PWD/tests/integration:$PWD/tests/faults:$PWD/tests/hosts"
tests/replicator/apache/run.sh mirror-maker-4.3.0
exec "$(tests/integration/venv.sh)" tests/bench/replicator_run.py "$@"
