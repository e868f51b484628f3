#!/bin/bash
# Refuses an upgrade or a rollback that would damage the installation. publish.sh writes the files in /client.
set -eu
if [ -s /client/fixed-values ] && [ "$(</client/fixed-values)" != "$FIXED" ]; then
    echo "the values $(</client/fixed-values) cannot change to $FIXED"
    exit 1
fi
pods=$(cat /client/pods-in-use 2>/dev/null) || true
for pod in $pods; do
    if [ "${pod##*-}" -ge "$PER_ZONE" ]; then
        echo "nodes.perZone: the pod $pod still has brokers or controllers; run \`klamm node drain\` for it first"
        exit 1
    fi
done
printf %s "${AWS_SECRET_ACCESS_KEY:-generated-by-the-chart}" >/tmp/admin-secret
sed 's/@POD@/pod/; s/@KEY@/KEY/' <<<"$SETTINGS" >/tmp/klammd.yaml
klammd doctor --config /tmp/klammd.yaml >/tmp/findings.json
problem=$(jq -r '.findings[] | select(.check == "config" and .severity == "error").problem' /tmp/findings.json)
echo "${problem:-the values are valid}"
[ -z "$problem" ]
