#!/bin/bash
# Refuses an upgrade or a rollback that would damage the installation. publish.sh writes the files in /client.
set -eu

refuse() { echo "$1" && exit 1; }
read_published() { cat "/client/$1" 2>/dev/null || true; }

before=$(read_published fixed-values)
[ "${before:-$FIXED}" = "$FIXED" ] || refuse "the values $before cannot change to $FIXED"
for pod in $(read_published pods-in-use); do
    [ "${pod##*-}" -lt "$PER_ZONE" ] ||
        refuse "nodes.perZone: the pod $pod still has brokers or controllers; run \`klamm node drain\` for it first"
done

printf %s "${AWS_SECRET_ACCESS_KEY:-generated-by-the-chart}" >/tmp/admin-secret
sed 's/@POD@/pod/; s/@KEY@/KEY/' <<<"$SETTINGS" >/tmp/klammd.yaml
klammd doctor --config /tmp/klammd.yaml >/tmp/findings.json
problem=$(jq -r '.findings[] | select(.check == "config" and .severity == "error").problem' /tmp/findings.json)
[ -z "$problem" ] || refuse "$problem"

mode=$(read_published control-mode)
if ! grep -q '^etcd:' /tmp/klammd.yaml; then
    [ "${mode:-SINGLE}" = SINGLE ] || refuse "controlPlane.etcd: run \`klammd etcd revert\` before you remove it"
elif [ "$mode" = SINGLE ]; then
    klammd etcd status --config /tmp/klammd.yaml || refuse "controlPlane.etcd: every member must be healthy"
fi
