#!/bin/sh
# Amazon MSK's login module for Java, with Apache Kafka's console tools, and AWS's signer for JavaScript, against a broker
# of klamm. About two minutes.
set -eu
cd "$(dirname "$0")"
../require.sh java javac mvn node npm || exit 1
jars=${KLAMM_MSK_IAM_DIR:-$(cd ../../.. && pwd)/build/msk-iam}
if ! cmp -s pom.xml "$jars/pom.xml" || ! cmp -s package.json "$jars/node/package.json"; then
    rm -rf "$jars"
    mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies \
        -DoutputDirectory="$jars" -DincludeScope=runtime >&2
    mkdir -p "$jars/node"
    cp package.json "$jars/node"
    npm install --prefix "$jars/node" --silent --no-audit --no-fund >&2
    cp pom.xml "$jars"
fi
python=$(../../integration/venv.sh)
KLAMM_JARS="$(../apache.sh)/*:$jars/*"
export KLAMM_JARS KLAMM_NODE="$jars/node" PYTHONDONTWRITEBYTECODE=1
exec "$python" iam_interop.py "$@"
