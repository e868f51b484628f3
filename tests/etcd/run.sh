#!/bin/sh
# Runs every *_test.py of this folder against a real etcd (etcd_servers.py).
#
#   tests/etcd/run.sh [TEST...]   with Debian's etcd; the long tests run only if they are named
#   tests/etcd/run.sh --all       all tests, with Debian's etcd and then with a newer one
set -u
cd "$(dirname "$0")" || exit 1
python=$(../integration/venv.sh) || exit 1
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=../integration
status=0

run_files() { # TEST...: those of all files, if none is named
    for file in *_test.py; do
        if [ $# = 0 ] || printf '^def %s(\n' "$@" | grep -qf - "$file"; then
            "$python" "$file" "$@" || status=1
        fi
    done
}

if [ "${1:-}" = --all ]; then
    for program in debian new; do
        export KLAMM_FULL=1 KLAMM_ETCD=$program
        run_files
    done
else
    for name in "$@"; do
        grep -q "^def $name(" ./*_test.py || { echo "there is no test named $name" >&2; exit 2; }
    done
    run_files "$@"
fi
exit $status
