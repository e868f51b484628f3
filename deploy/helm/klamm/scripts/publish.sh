#!/bin/bash
# Runs beside klammd. It keeps the ConfigMap NAME-client current, and gives join tokens to new standbys.
# shellcheck source=deploy/helm/klamm/scripts/common.sh
. /chart/common.sh

describe_installation() {
    klamm ca bundle | jq -Rs '{"ca.crt": ., "fixed-values": env.FIXED}'
    klamm control status -o json | jq '{"control-mode": .mode}'
    list_nodes | jq -s '{"pods-in-use": map(select(.processes != []) | .pod) | join(" ")}'
    klamm cluster list -o json | jq -r '.[] | select(.state | IN("CREATING", "DELETING", "FAILED") | not).clusterName' |
        while read -r cluster; do
            klamm bootstrap "$cluster" -o json | jq --arg cluster "$cluster" 'with_entries(.key |= "\($cluster).\(.)")'
        done
}

update_config_map() {
    local changes
    describe_installation | jq -s add >/tmp/installation.json
    changes=$(call_kubernetes "configmaps/$NAME-client" | jq --slurpfile new /tmp/installation.json \
        '.data // {} | select(. != $new[0]) | map_values(null) + $new[0]')
    [ -z "$changes" ] || patch_data "configmaps/$NAME-client" <<<"$changes"
}

issue_standby_tokens() {
    call_kubernetes "secrets/$NAME-standbys" |
        jq -r '.data // {} | to_entries[] | select(.value | @base64d == "wanted").key' |
        while read -r pod; do
            klammd etcd token --config /tmp/klammd.yaml | write_secret standbys "$pod"
        done
}

publish() {
    local leader
    if grep -q '^etcd:' /tmp/klammd.yaml; then
        # Only the leader is certain to have current data.
        leader=$(klamm control status -o json | jq -r .leader)
        [ "$leader" = "$HOSTNAME" ] || return 0
        issue_standby_tokens
    fi
    update_config_map
}

while sleep 1; do
    wait_for publish
    sleep 9
done
