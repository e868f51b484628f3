#!/bin/bash
# Registers the pod as a node of the zone $1, unless its volume has a valid identity.
# shellcheck source=deploy/helm/klamm/scripts/common.sh
. /chart/common.sh
data=/data/agent

# The name of a removed node cannot be used again.
choose_name() {
    cat $data/node-name 2>/dev/null || klamm node list -o json | jq -r --arg pod "$HOSTNAME" '
        map(select(.state == "REMOVED").name) as $removed |
        first($pod, "\($pod).\(range(2; infinite))" | select(IN($removed[]) | not))'
}

join_installation() {
    local name token
    fetch_ca
    name=$(choose_name)
    token=$(klamm node token)
    klamm-agent join "klamm://$NAME-control.$DOMAIN:8444/${token#klamm://*/}" --zone "$1" --name "$name" \
        --data-dir $data --no-start
}

[ ! -e $data/removed ] || fail "this volume's node was removed; delete the claim data-$HOSTNAME and this pod"
if [ ! -e $data/node.json ] || ! openssl x509 -checkend 0 -in $data/identity/agent.crt >/dev/null; then
    wait_for join_installation "$1"
fi
