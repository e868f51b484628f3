#!/bin/sh
# Random ACLs and requests of all APIs, to klamm and to Apache Kafka: the same errors. About two minutes;
# KLAMM_SEED chooses other requests, KLAMM_SECONDS makes it longer, KLAMM_ONLY="Metadata by id" asks one kind of request.
set -u
cd "$(dirname "$0")" || exit 1
../require.sh java javac mvn || exit 1
python=$(../../integration/venv.sh) || exit 1
PYTHONDONTWRITEBYTECODE=1 exec "$python" acls_interop.py "$@"
