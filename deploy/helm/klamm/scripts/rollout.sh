#!/bin/bash
# Replaces the pods that differ from their StatefulSets, one at a time: the guard, the standbys, the leading klammd,
# and then each node that passes the maintenance check. Each step starts from the state of the pods, so the Job can be
# interrupted at any time. It ends when all pods are current and ready.
# shellcheck source=deploy/helm/klamm/scripts/common.sh
. /chart/common.sh
selector="labelSelector=app.kubernetes.io/name=klamm,app.kubernetes.io/instance=$RELEASE"

# Writes one object for each pod that should exist to /tmp/pods.json.
survey_pods() {
    if ! call_kubernetes "statefulsets?$selector" >/tmp/sets.json 2>/tmp/error; then
        ! grep -q 'error: 401' /tmp/error || fail "the release was uninstalled"
        cat /tmp/error && return 1
    fi
    call_kubernetes "pods?$selector" | jq --slurpfile sets /tmp/sets.json '
        INDEX(.items[]; .metadata.name) as $pods | $sets[0].items[] as $set | range($set.spec.replicas) |
        "\($set.metadata.name)-\(.)" as $name | $pods[$name] | {
            $name, uid: .metadata.uid, component: $set.metadata.labels["app.kubernetes.io/component"],
            changing: (. == null or .metadata.deletionTimestamp != null or
                       $set.status.observedGeneration != $set.metadata.generation),
            old: (.metadata.labels["controller-revision-hash"] != $set.status.updateRevision),
            running: any(.status.containerStatuses[]?; (.name | IN("agent", "klammd")) and .state.running),
            replicated: any(.spec.containers[]?.env[]?; .name == "SETTINGS" and (.value | contains("\netcd:"))),
            renamed: ([., $set.spec.template | [.spec.containers[]?.args[]? | select(startswith("--advertise"))]] |
                      .[0] != .[1]),
            reason: first((select(.metadata.deletionTimestamp) | "it is terminating"),
                          (.status.conditions[]? | select(.reason == "Unschedulable").message),
                          ((.status.initContainerStatuses, .status.containerStatuses)[]? | .name as $container |
                           .state.waiting | select(.message) | "\($container): \(.reason)"),
                          "see `kubectl logs --all-containers \($name)` and `klamm node list`"),
            ready: any(.status.conditions[]?; .type == "Ready" and .status == "True")
        }' >/tmp/pods.json
}

# find_pod CONDITION: sets `pod` to a pod that meets it, preferring those that are not ready.
find_pod() {
    pod=$(jq -rs "map(select($1)) | sort_by(.ready, .name) | .[0].name // empty" /tmp/pods.json) || exit 1
    [ -n "$pod" ]
}

read_pod() { jq -r --arg pod "$pod" "select(.name == \$pod) | $1" /tmp/pods.json; }

# The UID keeps this from deleting a successor of the pod.
delete_pod() {
    read_pod '{preconditions: {uid}}' |
        call_kubernetes "pods/$pod" -X DELETE -H 'Content-Type: application/json' --data-binary @- >/dev/null
    echo "replacing $pod"
}

# The API may be down, or may not know a new administrator's key yet. Neither must prevent the replacement.
replace_klammd() {
    local control leader absent
    control=$({ fetch_ca >&2 && klamm control status -o json; } 2>/dev/null) || true
    leader=$(jq -r '.leader // empty' <<<"$control")
    # A klammd with wrong etcd settings is ready too, because it forwards calls to the leader.
    absent=$(jq -r --slurpfile pods /tmp/pods.json '
        [$pods[] | select(.component == "control" and (.old | not)).name] -
        [select(.leader).members[] | select(.state | IN("LEADER", "STANDBY", "BLOCKED")).name] | .[]' <<<"$control")
    if [ -n "$absent" ]; then
        echo "waiting for $absent to join the leader; check controlPlane.etcd"
        return
    fi
    if ! find_pod ".component == \"control\" and .old and .name != \"$leader\""; then
        pod=$leader
        klamm control handover >/dev/null 2>&1 || true
    fi
    delete_pod
}

replace_node() {
    local node host=${SERVICE_HOST//"{pod}"/$pod}
    if [ -n "$host" ] && [ "$(read_pod .renamed)" = true ] && ! getent ahosts "$host" >/dev/null; then
        echo "waiting for $host to resolve, because clients will get that name"
        return
    fi
    fetch_ca
    node=$(list_nodes | jq -r --arg pod "$pod" 'select(.pod == $pod).name')
    check_nodes ${node:+"$node"}
    delete_pod
}

take_step() {
    survey_pods
    if find_pod '.old and (.changing or .running | not)'; then
        delete_pod
    # A klammd that is not ready serves nobody, and standbys cannot join a single klammd.
    elif find_pod '.component == "control" and .old and (.changing or .ready and .replicated | not)'; then
        delete_pod
    elif find_pod '.component == "control" and (.changing or (.ready | not))'; then
        echo "waiting for $pod: $(read_pod .reason)"
    elif find_pod '.component == "control" and .old'; then
        replace_klammd
    elif find_pod '.component != "guard" and (.changing or (.old or .ready | not))'; then
        echo "waiting for $pod: $(read_pod .reason)"
    elif find_pod '.component == "node" and .old'; then
        replace_node
    elif ! find_pod '.old or .changing'; then
        echo "all pods are current"
        return
    fi
    return 1
}

wait_for take_step
