# shellcheck shell=bash
# Functions for the scripts that run in the chart's pods. NAME is the prefix of the release's objects, and DOMAIN that
# of its Services.
set -euo pipefail
account=/var/run/secrets/kubernetes.io/serviceaccount
export KLAMM_ENDPOINT=${KLAMM_ENDPOINT:-https://$NAME.$DOMAIN:8443} AWS_CA_BUNDLE=${AWS_CA_BUNDLE:-/tmp/ca.crt}
last_message=

# Prints a message, unless it is the same as the previous one.
log() {
    [ "$*" = "$last_message" ] || printf '%(%FT%TZ)T %s\n' -1 "$*"
    last_message=$*
}

fail() {
    log "$@"
    exit 70
}

# Runs a command with `set -e`, which `if` would turn off. Sets `status` and `output`.
attempt() {
    set +e
    output=$(set -e && "$@" 2>&1)
    status=$?
    set -e
}

# Repeats a command until it succeeds, and logs what it prints. Only `fail` ends that.
wait_for() {
    while :; do
        attempt "$@"
        [ $status != 70 ] || { echo "$output" && exit 70; }
        [ $status != 0 ] || break
        log "$output"
        sleep 2
    done
    [ -z "$output" ] || log "$output"
}

# call_kubernetes RESOURCE [CURL OPTION...]
call_kubernetes() {
    local group=api
    [[ $1 != statefulsets* ]] || group=apis/apps
    curl -fsS --max-time 20 --cacert $account/ca.crt -H @<(echo "Authorization: Bearer $(<$account/token)") "${@:2}" \
        "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/$group/v1/namespaces/$(<$account/namespace)/$1"
}

# patch_data RESOURCE: merges the JSON object on standard input into the data of a ConfigMap or Secret.
patch_data() {
    jq '{data: .}' |
        call_kubernetes "$1" -X PATCH -H 'Content-Type: application/merge-patch+json' --data-binary @- >/dev/null
}

# These take the suffix of a Secret's name, and a key.
read_secret() { call_kubernetes "secrets/$NAME-$1" | jq -r --arg key "$2" '.data[$key] // "" | @base64d'; }
write_secret() { jq -R --arg key "$2" '{($key): @base64}' | patch_data "secrets/$NAME-$1"; }

read_published() {
    call_kubernetes "configmaps/$NAME-client" | jq -r --arg key "$1" '.data[$key] // empty' ||
        { echo "cannot read the ConfigMap $NAME-client; if it was deleted, run helm upgrade" >&2 && return 1; }
}

# Reads the API instead of a mounted ConfigMap, which can be a minute out of date.
fetch_ca() {
    read_published ca.crt >/tmp/ca.crt
    [ -s /tmp/ca.crt ] || { echo "waiting for klammd to publish its CA certificate" && return 1; }
}

# Prints the registered nodes, one JSON object on each line. A node is named POD, or POD.2 after POD was removed.
list_nodes() {
    klamm node list -o json | jq -c '.[] | select(.state != "REMOVED") | .pod = (.name | split(".")[0])'
}

# check_nodes NODE...: fails with the reason unless the clusters can spare any one of them.
check_nodes() {
    local accepted node
    accepted=$(klamm cluster list -o json | jq -r '
        map(.clusterName) as $clusters | env.ACCEPTED | split(" ")[] | select(split("/")[0] | IN($clusters[])) |
        "--accept-unavailable \(.)"')
    for node; do
        # shellcheck disable=SC2086 # the options are words
        klamm node maintenance start "$node" --dry-run --accept-unavailable @etcd $accepted 2>&1 >/dev/null |
            sed 's/use --accept-unavailable .*/add CLUSTER\/TOPIC or CLUSTER to the Helm value acceptUnavailable./'
    done
}
