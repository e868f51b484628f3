#!/bin/sh
# Tests replicated klammds against a real etcd (etcd_servers.py).
#
#   tests/etcd/run.sh [TEST...]   with Debian's etcd; the long tests run only if they are named
#   tests/etcd/run.sh --all       all tests, with Debian's etcd and then with a newer one
set -u
cd "$(dirname "$0")" || exit 1
python=$(../integration/venv.sh) || exit 1
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=../integration
[ "${1:-}" = --all ] || exec "$python" replicated_test.py "$@"
status=0
for KLAMM_ETCD in debian new; do
    KLAMM_FULL=1 KLAMM_ETCD=$KLAMM_ETCD "$python" replicated_test.py || status=1
done
exit $status
