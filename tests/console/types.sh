#!/bin/sh
# TypeScript's compiler reads the console's JavaScript with the types in its comments. Counts itself as one test.
set -u
cd "$(dirname "$0")/../.." || exit 1
version=5.9.3
tools=${KLAMM_TOOLS:-build/tools}/typescript-$version
command -v npm >/dev/null || {
    echo "FAIL  npm is not on PATH. On Debian, run 'apt-get install npm'."
    echo "0 passed, 1 failed"
    exit 1
}
if [ ! -x "$tools/node_modules/.bin/tsc" ]; then
    mkdir -p "$tools"
    npm install --silent --no-audit --no-fund --prefix "$tools" "typescript@$version" || exit 1
fi
if "$tools/node_modules/.bin/tsc" --project console/jsconfig.json; then
    echo "1 passed, 0 failed"
else
    echo "FAIL  the console's types"
    echo "0 passed, 1 failed"
    exit 1
fi
