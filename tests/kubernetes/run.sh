#!/bin/sh
# Tests the Helm chart on a one-node Kubernetes cluster in a sandbox (tests/containers/sandbox.sh). The image has the
# programs of $KLAMM_BUILD. Needs root.
#
#   tests/kubernetes/run.sh [TEST...]  runs chart_test.py
#   tests/kubernetes/run.sh --serve    keeps a cluster with the image until SIGTERM. Once it is ready,
#                                      `build/kubernetes/enter COMMAND...` runs a command in its sandbox
set -eu
cd "$(dirname "$0")/../.."
if [ "${1:-}" = --serve ]; then
    rm -f build/kubernetes/enter
    set -- tests/kubernetes/serve.py
else
    set -- tests/kubernetes/chart_test.py "$@"
fi
python=$(tests/integration/venv.sh)
export PYTHONDONTWRITEBYTECODE=1
export PYTHONPATH="$PWD/tests/kubernetes:$PWD/tests/integration:$PWD/tests/etcd:$PWD/tests/objects"

# The sandbox has no network, so everything is installed first.
PATH=$(tests/lib/conda_tools.sh kubernetes-server=1.34.3 kubernetes-client=1.34.3 coredns=1.8.4):$PATH
PATH=$(tests/lib/conda_tools.sh kubernetes-helm=4.2.0):$PATH
"$python" -c 'import etcd_servers, servers
etcd_servers.find_program()
servers.install_program(servers.MINIO, "minio")'
tests/containers/images.sh klamm
exec tests/containers/sandbox.sh "$python" "$@"
