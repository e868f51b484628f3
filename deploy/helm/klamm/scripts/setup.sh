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
    state=$(klamm cluster list -o json | jq -r '.[] | select(.clusterName == env.CLUSTER).state')
    # shellcheck disable=SC2086 # the options are words
    case $state in
    "")
        klamm cluster create "$CLUSTER" $CLUSTER_OPTIONS || {
            [ $? = 3 ] || fail "cannot create the cluster $CLUSTER"
            return 1
        }
        [ "$PROMETHEUS" = false ] || klamm cluster monitor "$CLUSTER" --jmx-exporter on --node-exporter on
        ;;
    FAILED) fail "the cluster $CLUSTER has failed; run \`klamm cluster delete $CLUSTER\`, and upgrade again" ;;
    CREATING | DELETING) echo "the cluster $CLUSTER is $state" && return 1 ;;
    esac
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
    wait_for check_published
fi
