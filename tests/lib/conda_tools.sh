#!/bin/sh
# Installs packages from conda-forge into build/tools unless they are there, and prints a folder with their programs.
#
#   tests/lib/conda_tools.sh NAME=VERSION...
set -eu
tools=$(cd "$(dirname "$0")/../.." && pwd)/build/tools
prefix=$tools/$(echo "$*" | tr '= ' '-_')
mkdir -p "$tools"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    if ! command -v micromamba >/dev/null; then
        echo "micromamba is required to install $* from conda-forge; see https://mamba.readthedocs.io" >&2
        exit 1
    fi
    rm -rf "$prefix"
    micromamba create -y -q -p "$prefix" --override-channels -c conda-forge "$@" >&2
    touch "$prefix/complete"
fi
echo "$prefix/bin"
