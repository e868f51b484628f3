#!/bin/sh
# Runs `helm lint` and the other checks of the chart that need no cluster. Debian has no package of Helm.
set -eu
cd "$(dirname "$0")"
command -v helm >/dev/null || PATH=$(../lib/conda_tools.sh kubernetes-helm=4.2.0):$PATH
python=$(../integration/venv.sh)
PYTHONPATH=../integration exec "$python" -B lint_test.py
