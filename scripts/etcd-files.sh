#!/bin/sh
# Creates the certificates and settings of an etcd cluster for klammd (docs/guides/high-availability.md).
#
#   etcd-files DIRECTORY NAME=ADDRESS...
#
# Writes DIRECTORY/NAME.tar for each host, to be unpacked in / there, and the CA in DIRECTORY/ca.key and ca.crt.
# An existing CA is reused, so running it again renews the certificates or provides for another host.
set -eu
umask 077
days=3650

fail() {
    echo "etcd-files: $1" >&2
    exit 2
}

[ $# -ge 2 ] || fail "usage: etcd-files DIRECTORY NAME=ADDRESS..."
command -v openssl >/dev/null || fail "openssl is required: apt install openssl"
directory=$1
shift
cluster=
endpoints=
for host in "$@"; do
    echo "$host" | grep -Eqx '[A-Za-z0-9][A-Za-z0-9._-]*=([0-9]{1,3}\.){3}[0-9]{1,3}' ||
        fail "'$host' must be NAME=ADDRESS with an IPv4 address, as in host1=10.0.0.5"
    cluster="$cluster${cluster:+,}${host%%=*}=https://${host#*=}:2380"
    endpoints="$endpoints${endpoints:+,}https://${host#*=}:2379"
done
mkdir -p "$directory"
cd "$directory"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

create_certificate() { # path without suffix, common name, options of openssl req
    path=$1
    subject=$2
    shift 2
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days $days -subj "/CN=$subject" \
        -keyout "$path.key" -out "$path.crt" "$@" 2>"$work/errors" || fail "$(cat "$work/errors")"
}

issue_certificate() {
    create_certificate "$@" -CA ca.crt -CAkey ca.key -addext basicConstraints=critical,CA:FALSE
}

[ -e ca.key ] || create_certificate ca "etcd for klamm"
for host in "$@"; do
    name=${host%%=*}
    address=${host#*=}
    root=$work/$name
    mkdir -p "$root/etc/etcd/klamm" "$root/etc/klamm/etcd" "$root/etc/default"
    # The JSON gateway connects to its own member with this certificate, so it is a client certificate too.
    issue_certificate "$root/etc/etcd/klamm/member" "$name" -addext extendedKeyUsage=serverAuth,clientAuth \
        -addext "subjectAltName=IP:$address,IP:127.0.0.1"
    issue_certificate "$root/etc/klamm/etcd/client" "klammd $name" -addext extendedKeyUsage=clientAuth
    cp ca.crt "$root/etc/etcd/klamm"
    cp ca.crt "$root/etc/klamm/etcd"
    cat >"$root/etc/default/etcd" <<SETTINGS
ETCD_NAME=$name
ETCD_DATA_DIR=/var/lib/etcd/klamm
ETCD_LISTEN_CLIENT_URLS=https://$address:2379
ETCD_ADVERTISE_CLIENT_URLS=https://$address:2379
ETCD_LISTEN_PEER_URLS=https://$address:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://$address:2380
ETCD_INITIAL_CLUSTER=$cluster
ETCD_INITIAL_CLUSTER_TOKEN=klamm
ETCD_CERT_FILE=/etc/etcd/klamm/member.crt
ETCD_KEY_FILE=/etc/etcd/klamm/member.key
ETCD_TRUSTED_CA_FILE=/etc/etcd/klamm/ca.crt
ETCD_CLIENT_CERT_AUTH=true
ETCD_PEER_CERT_FILE=/etc/etcd/klamm/member.crt
ETCD_PEER_KEY_FILE=/etc/etcd/klamm/member.key
ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/klamm/ca.crt
ETCD_PEER_CLIENT_CERT_AUTH=true
ETCD_AUTO_COMPACTION_MODE=periodic
ETCD_AUTO_COMPACTION_RETENTION=10m
ETCD_PRE_VOTE=true
# etcd 3.4 would log a warning for every request to its JSON gateway.
ETCD_LOG_PACKAGE_LEVELS=auth=ERROR
# For round trips of up to 25 ms between the hosts. Otherwise raise both.
ETCD_HEARTBEAT_INTERVAL=50
ETCD_ELECTION_TIMEOUT=500
SETTINGS
    chmod 644 "$root/etc/default/etcd"
    # tar maps these names to the users of the host. Should one be missing there, root owns the files.
    tar -C "$root" -cf "$name.tar" --owner=root:0 --group=root:0 etc/default/etcd
    tar -C "$root" -rf "$name.tar" --owner=etcd:0 --group=root:0 etc/etcd/klamm
    tar -C "$root" -rf "$name.tar" --owner=klammd:0 --group=root:0 etc/klamm/etcd
    echo "wrote $directory/$name.tar"
done
echo "endpoints: $endpoints"
