#!/bin/sh
# Runs swarm.py; --help lists its options.
set -eu
here=$(dirname "$0")
AWS_EC2_METADATA_DISABLED=true PYTHONDONTWRITEBYTECODE=1 exec "$("$here/../integration/venv.sh")" "$here/swarm.py" "$@"
