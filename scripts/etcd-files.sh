#!/bin/sh
# Creates the certificates and settings of an etcd cluster for klammd (docs/guides/high-availability.md).
#
#   etcd-files [--replace NAME] DIRECTORY NAME=ADDRESS...
#
# Writes DIRECTORY/NAME.tar for each host, to be unpacked in / there, and the CA in DIRECTORY/ca.key and ca.crt.
# An existing CA is reused, so running it again renews the certificates and updates the settings.
# With --replace, it writes only the files of that host, which joins the running cluster after
# `klammd etcd replace-member`.
set -eu
umask 077
days=3650
drop_in=etc/systemd/system/etcd.service.d/klamm.conf

fail() {
    echo "etcd-files: $1" >&2
    exit 2
}

usage="usage: etcd-files [--replace NAME] DIRECTORY NAME=ADDRESS..."
replaced=
state=new
if [ "${1:-}" = --replace ] && [ -n "${2:-}" ]; then
    replaced=$2
    state=existing
    shift 2
fi
[ $# -ge 2 ] || fail "$usage"
case $1 in -*) fail "$usage" ;; esac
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
if [ -n "$replaced" ]; then
    case ,$cluster in *",$replaced="*) ;; *) fail "'$replaced' is not one of the hosts" ;; esac
fi
# The running members would reject certificates from a new CA.
if [ -n "$replaced" ] || [ -e "$directory/ca.crt" ] || [ -e "$directory/ca.key" ]; then
    [ -e "$directory/ca.key" ] || fail "$directory/ca.key is missing: use the directory from etcd's setup"
    [ -e "$directory/ca.crt" ] || fail "$directory/ca.crt is missing: copy /etc/klamm/etcd/ca.crt from any host"
fi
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
    [ "${replaced:-$name}" = "$name" ] || continue
    root=$work/$name
    mkdir -p "$root/etc/etcd/klamm" "$root/etc/klamm/etcd" "$root/etc/default" "$root/${drop_in%/*}"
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
ETCD_INITIAL_CLUSTER_STATE=$state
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
    cat >"$root/$drop_in" <<UNIT
# etcd exits if its address is missing, as when the network comes up late after a power failure.
[Unit]
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Restart=always
RestartSec=2
# etcd reports that it is ready only once it has a quorum. With Type=notify, systemd would hold up the boot until
# then, and kill a member that waits for the others.
Type=exec
NotifyAccess=main
UNIT
    chmod 644 "$root/etc/default/etcd" "$root/$drop_in"
    # tar maps these names to the users of the host. Should one be missing there, root owns the files.
    tar -C "$root" -cf "$name.tar" --owner=root:0 --group=root:0 etc/default/etcd $drop_in
    tar -C "$root" -rf "$name.tar" --owner=etcd:0 --group=root:0 etc/etcd/klamm
    tar -C "$root" -rf "$name.tar" --owner=klammd:0 --group=root:0 etc/klamm/etcd
    echo "wrote $directory/$name.tar"
done
if [ -n "$replaced" ]; then
    echo "on $replaced only, continue with the steps that \`klammd etcd replace-member\` has printed"
else
    echo "on each host, run: tar -C / -xf NAME.tar && systemctl daemon-reload && systemctl restart etcd"
fi
echo "endpoints: $endpoints"
