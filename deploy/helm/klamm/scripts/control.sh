#!/bin/bash
# Runs klammd. With an empty volume, it first creates the installation, joins it as a standby, or waits for a restore.
# shellcheck source=deploy/helm/klamm/scripts/common.sh
. /chart/common.sh
umask 077
data=/data/klammd
yaml=${SETTINGS//@POD@/$HOSTNAME}
yaml=${yaml//@KEY@/${AWS_ACCESS_KEY_ID//[[:space:]]/}}
echo "$yaml" >/tmp/klammd.yaml
printf %s "$AWS_SECRET_ACCESS_KEY" >/tmp/admin-secret

uses_etcd() { grep -q '^etcd:' /tmp/klammd.yaml; }

# convert_to_etcd DIRECTORY
convert_to_etcd() {
    echo "${yaml/$data/$1}" >/tmp/convert.yaml
    klammd etcd convert --config /tmp/convert.yaml
}

# The directory gets its name only after etcd has accepted it, because etcd may hold an earlier installation.
create_in_etcd() {
    if [ ! -e /data/first/klammd.db ] || [ ! -e /tmp/created ]; then
        echo "${yaml/$data//data/first}" | sed 's/0\.0\.0\.0/127.0.0.1/' |
            awk '/^[a-z]/ { skips = /^etcd:/ } !skips' >/tmp/first.yaml
        klammd --config /tmp/first.yaml &
        while kill -0 $! && ! curl -fsk -o /dev/null https://127.0.0.1:8443/ready; do sleep 0.2; done
        kill $! || true
        wait
        touch /tmp/created
    fi
    convert_to_etcd /data/first
    mv -T /data/first $data
}

join_as_standby() {
    local token
    token=$(read_secret standbys "$HOSTNAME")
    if [[ $token != klammd* ]]; then
        echo wanted | write_secret standbys "$HOSTNAME"
        echo "waiting for a join token from another klammd, or for a restore"
        return 1
    fi
    echo used | write_secret standbys "$HOSTNAME"
    rm -rf /tmp/join /data/joined
    klammd etcd join - --config /tmp/join/klammd.yaml --data-dir /data/joined --listen 0.0.0.0 --no-start \
        --name "$HOSTNAME" --address "$HOSTNAME.$DOMAIN" <<<"$token"
    mv -T /data/joined $data
}

# A published CA shows that the installation exists. A new one would know nothing of its nodes and clusters.
prepare_data() {
    local ca
    if [ -d $data ]; then
        if uses_etcd && [ -e $data/klammd.db ] && [ ! -e $data/member ]; then convert_to_etcd $data; fi
        return
    fi
    ca=$(read_published ca.crt)
    if [ -z "$ca" ] && [[ $HOSTNAME == *-0 ]]; then
        if uses_etcd; then create_in_etcd; fi
    elif uses_etcd; then
        join_as_standby
    else
        echo "the volume is empty, although the installation exists; restore a backup (docs/guides/kubernetes.md)"
        return 1
    fi
}

if [ -s /data/fixed ] && [ "$(</data/fixed)" != "$FIXED" ]; then
    fail "this volume needs the values $(</data/fixed), but the release has $FIXED"
fi
wait_for prepare_data
[ -s /data/fixed ] || echo "$FIXED" >/data/fixed
/chart/publish.sh &
exec klammd --config /tmp/klammd.yaml
