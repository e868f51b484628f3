#!/bin/sh
# Prepares the sandbox for cluster.py: mounts, network, certificates and the pause image.
#
#   prepare_node.sh DIRECTORY NODE_NAME NODE_ADDRESS POD_PREFIX SERVICE_PREFIX    a prefix is the first half of a /16
set -eu
: "${KLAMM_SANDBOX:?Kubernetes runs only in a sandbox; use tests/kubernetes/run.sh}"
name=$2 address=$3 pods=$4 services=$5
mkdir "$1"
cd "$1"

# The kubelet exits unless it finds or can set these values, which would apply to the whole machine.
for setting in kernel/panic=10 kernel/panic_on_oops=1 vm/overcommit_memory=1 vm/panic_on_oom=0 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    echo "${setting#*=}" >"${setting##*/}"
    mount --bind "${setting##*/}" "/proc/sys/${setting%=*}"
done
mount --make-rshared /

hostname "$name"
printf '127.0.0.1 localhost\n%s %s\n' "$address" "$name" >/etc/hosts
printf 'nameserver %s\nsearch svc.cluster.local cluster.local\n' "$address" >/etc/resolv.conf
# Without a fixed MAC address, the bridge would change it when pods come and go.
ip link add cni0 address 02:00:00:00:00:01 up type bridge
ip address add "$pods.0.1/16" dev cni0
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables # replies between pods must pass through a Service's NAT

client=${address%.*}.254
ip netns add outside
ip link add eth0 up type veth peer name eth0 netns outside
ip address add "$address/24" dev eth0
ip route add "$services.0.0/16" dev eth0
ip -n outside link set lo up
ip -n outside link set eth0 up
ip -n outside address add "$client" peer "$address" dev eth0

# All components share one certificate, as servers and as administrators.
create_certificate() { # NAME OPTION...
    file=$1
    shift
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$file.key" -out "$file.crt" "$@"
}
create_certificate ca -subj /CN=kubernetes
names=DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local
create_certificate node -subj /O=system:masters/CN=admin -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE \
    -addext "subjectAltName=$names,DNS:$name,IP:$address,IP:$services.0.1"

install -D "$(command -v catatonit)" pause/pause
tar -C pause -c . | podman import -q --change 'ENTRYPOINT ["/pause", "-P"]' --change 'USER 65535' - localhost/pause:1
podman save -q localhost/pause:1 >pause.tar
