#!/bin/sh
# The clients that people use, by TLS and SASL, and a cluster that changes its listeners under them. Needs Go 1.26 and Node.js on PATH, and
# fetches the clients once.
set -eu
cd "$(dirname "$0")"
../require.sh java javac mvn keytool openssl go node npm || exit 1
build=${KLAMM_BUILD:-$(cd ../../.. && pwd)/build/debug}
clients=$build/interop-security
mkdir -p "$clients"
(cd go && go build -o "$clients/go-client" .)
cp node/client.js node/package.json "$clients"
[ -d "$clients/node_modules/kafkajs" ] || npm install --prefix "$clients" --no-package-lock --no-audit --no-fund --silent
python=$(../../integration/venv.sh)
export PYTHONDONTWRITEBYTECODE=1
bad=0
for tests in security stores dynamic roll quorum_roll; do
    "$python" "${tests}_interop.py" "$@" || bad=1
done
exit $bad
