#!/bin/sh
# TLS with Apache Kafka's own nodes and tools: names of certificates, Java's keystores, one cluster of both. The
# names of tests as arguments choose.
set -u
cd "$(dirname "$0")" || exit 1
../require.sh java javac mvn keytool openssl || exit 1
python=$(../../integration/venv.sh) || exit 1
PYTHONDONTWRITEBYTECODE=1 exec "$python" tls_interop.py "$@"
