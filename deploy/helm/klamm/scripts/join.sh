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

# Two empty controllers would form a quorum, and discard the metadata of the third. The rule for replacing a removed
# node therefore applies: the other controllers must be running.
check_replacement() {
    local clusters problems
    clusters=$(klamm cluster list -o json | jq 'map(select(.state | IN("DELETING", "FAILED") | not).clusterName)')
    problems=$(list_nodes | jq -rs --arg name "$1" --argjson clusters "$clusters" '
        [.[] | . as $node | .processes[] | select(.kind == "controller" and (.clusterName | IN($clusters[]))) |
            {clusterName, id, node: $node.name, runs: ($node.state == "CONNECTED" and .state == "running")}] |
        (.[] | select(.node == $name)) as $lost | .[] |
        select(.clusterName == $lost.clusterName and (if .id == $lost.id then .runs else .runs | not end)) |
        "controller \(.id) of \(.clusterName) on \(.node) is \(if .runs then "still" else "not" end) running"')
    [ -z "$problems" ] || { echo "this node has lost its volume, and waits because $problems" && return 1; }
}

join_installation() {
    local name token
    fetch_ca
    name=$(choose_name)
    [ -e $data/node.json ] || [ -e /tmp/accept-data-loss ] || check_replacement "$name"
    token=$(klamm node token)
    klamm-agent join "klamm://$NAME-control.$DOMAIN:8444/${token#klamm://*/}" --zone "$1" --name "$name" \
        --data-dir $data --no-start
}

# klammd has another CA if it was restored from before a rotation, or if it is a new installation.
check_identity() {
    local code=0
    curl -s --max-time 5 --cacert $data/identity/ca.crt -o /dev/null "https://$NAME-control.$DOMAIN:8443/health" ||
        code=$?
    case $code in
    0) if openssl x509 -checkend 0 -in $data/identity/agent.crt >/dev/null; then return; fi ;;
    35 | 60) ;; # the TLS handshake or the verification has failed
    *) echo "waiting for klammd" && return 1 ;;
    esac
    fetch_ca
    list_nodes | jq -es 'any(.pod == env.HOSTNAME)' >/dev/null ||
        { echo "this volume belongs to another installation; restore klammd's backup" && return 1; }
    join_installation "$1"
}

check_service() {
    getent hosts "$HOSTNAME.$DOMAIN." >/dev/null ||
        { echo "$HOSTNAME.$DOMAIN does not resolve; check the values nodes.perZone and clusterDomain" && return 1; }
}

[ ! -e $data/removed ] || fail "this volume's node was removed; delete the claim data-$HOSTNAME and this pod"
wait_for check_service
if [ -e $data/node.json ]; then
    wait_for check_identity "$1"
else
    wait_for join_installation "$1"
fi
