#!/bin/bash
# Keeps /tmp/safe current while the clusters can spare any one node (templates/guard.yaml).
# shellcheck source=deploy/helm/klamm/scripts/common.sh
. /chart/common.sh

check_all_nodes() {
    local nodes
    fetch_ca
    nodes=$(list_nodes | jq -r 'select(.processes != []).name')
    # shellcheck disable=SC2086 # the names are words
    check_nodes $nodes
}

while :; do
    attempt check_all_nodes
    if [ $status = 0 ]; then
        touch /tmp/safe
        log "any one node can be evicted"
    else
        rm -f /tmp/safe
        log "no node can be evicted: $output"
    fi
    sleep 10
done
