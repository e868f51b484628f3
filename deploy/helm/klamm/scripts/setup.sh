#!/bin/bash
# Creates the first cluster and Prometheus's token, if the values ask for them and they do not exist.
# shellcheck source=deploy/helm/klamm/scripts/common.sh
. /chart/common.sh

create_metrics_token() {
    local token
    token=$(read_secret prometheus token)
    [ -z "$token" ] || return 0
    klamm metrics revoke helm >/dev/null 2>&1 || true
    klamm metrics add-token helm | write_secret prometheus token
}

create_cluster() {
    local state
    state=$(klamm cluster list -o json |
        jq -r '.[] | select(.clusterName == env.CLUSTER) | [.state, .stateInfo.message // empty] | join(": ")')
    case $state in
    "")
        touch /tmp/created
        # shellcheck disable=SC2086 # the options are words
        klamm cluster create "$CLUSTER" $CLUSTER_OPTIONS --no-wait || [ $? = 3 ] || fail "cannot create $CLUSTER"
        ;;
    FAILED*) fail "$CLUSTER is $state. Run \`klamm cluster delete $CLUSTER\`, and upgrade again." ;;
    CREATING:*) echo "$CLUSTER is $state. For other values, upgrade, and run \`klamm cluster delete $CLUSTER\`." ;;
    CREATING | DELETING*) echo "$CLUSTER is $state" ;;
    *) return ;;
    esac
    return 1
}

check_published() {
    call_kubernetes "configmaps/$NAME-client" |
        jq -e '.data | keys | any(startswith(env.CLUSTER + ".boot"))' >/dev/null ||
        { echo "waiting for the bootstrap string of $CLUSTER" && return 1; }
}

wait_for fetch_ca
[ "$PROMETHEUS" = false ] || wait_for create_metrics_token
if [ -n "$CLUSTER" ]; then
    wait_for create_cluster
    if [ "$PROMETHEUS" = true ] && [ -e /tmp/created ]; then
        klamm cluster monitor "$CLUSTER" --jmx-exporter on --node-exporter on
    fi
    wait_for check_published
fi
