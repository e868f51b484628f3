#!/bin/sh
# Every lint; closes with `N passed, N failed`.
here=$(dirname "$0")

# The lints ask git for the files. A scratch index also lists new files, and works in a source archive.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
root=$(cd "$here/../.." && pwd)
export GIT_DIR="$scratch" GIT_WORK_TREE="$root"
git init -q && git -C "$root" -c core.compression=0 add -- '*.c' '*.h' || exit 1

passed=0
failed=0
for lint in layers.sh include_cycles.py banned.sh size.py headers.sh properties.py folders.py; do
    if "$here/$lint"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
    fi
done
echo "$passed passed, $failed failed"
[ $failed = 0 ]
