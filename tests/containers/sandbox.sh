#!/bin/sh
# Runs a command in namespaces and cgroups of its own, where Podman and Kubernetes work and cannot change the machine.
# /run, /var/lib and /var/log start empty, kernel settings are read-only, and the network has only a loopback interface.
# Everything that the command started ends with it. Needs root.
#
#   tests/containers/sandbox.sh [--online] COMMAND...
#   tests/containers/sandbox.sh --join STATE COMMAND...   in the running sandbox whose $KLAMM_SANDBOX is STATE
#
# --online keeps the machine's network, for builds that install packages. Pass `--network host` to Podman then.
set -eu

list_hierarchies() { # prints TYPE OPTIONS DIRECTORY
    awk '$3 ~ /^cgroup2?$/ && $2 ~ "^/sys/fs/cgroup" { print $3, $4, $2 }' /proc/mounts
}

find_own_cgroup() { # TYPE OPTIONS
    awk -F: -v type="$1" -v options=",$2," \
        'type == "cgroup2" ? $1 == 0 : $2 != "" && index(options, "," $2 ",") { print $3 }' /proc/self/cgroup
}

create_cgroups() {
    while read -r type options directory; do
        parent=$directory$(find_own_cgroup "$type" "$options")
        child=$parent/${state##*/}
        mkdir "$child"
        echo "$child" >>"$state/cgroups"
        if [ "$type" = cgroup ] && [ -f "$parent/cpuset.cpus" ]; then
            cat "$parent/cpuset.cpus" >"$child/cpuset.cpus"
            cat "$parent/cpuset.mems" >"$child/cpuset.mems"
        fi
    done <"$state/hierarchies"
}

join_cgroups() { # STATE
    while read -r child; do echo $$ >"$child/cgroup.procs"; done <"$1/cgroups"
}

clean_up() {
    while read -r child; do
        for _ in $(seq 100); do # the kernel needs a moment to end the processes
            # shellcheck disable=SC2038 # xargs reads process IDs, not file names
            find "$child" -name cgroup.procs -exec cat {} + | xargs -r kill -KILL 2>/dev/null || true
            find "$child" -depth -type d -exec rmdir {} + 2>/dev/null && break
            sleep 0.1
        done
        [ ! -d "$child" ] || left="${left:-} $child"
    done <"$state/cgroups"
    rm -rf --one-file-system "$state"
    [ -z "${left:-}" ] || { echo "sandbox.sh: cannot remove these cgroups:$left" >&2 && exit 1; }
}

mount_private_files() {
    umount -R /sys
    mount -t sysfs -o ro sysfs /sys 2>/dev/null || { mount -t sysfs sysfs /sys && mount -o remount,bind,ro /sys; }
    mount -t tmpfs tmpfs /sys/fs/cgroup
    while read -r type options directory; do
        mkdir -p "$directory"
        mount -t "$type" -o "$options" "$type" "$directory"
    done <"$state/hierarchies"
    mkdir "$state/etc" "$state/etc-work"
    cp /etc/resolv.conf /etc/hosts "$state/etc" # these are often mounts, or links into /run
    mount -t overlay -o "lowerdir=/etc,upperdir=$state/etc,workdir=$state/etc-work" overlay /etc
    mount -t tmpfs tmpfs /run
    mount -t tmpfs tmpfs /dev/shm
    for directory in lib log; do
        mkdir "$state/$directory"
        mount --bind "$state/$directory" "/var/$directory"
    done
    mount --bind /proc/sys /proc/sys
    [ -n "$online" ] || mount --bind /proc/sys/net /proc/sys/net
    mount -o remount,bind,ro /proc/sys
}

configure_podman() {
    mkdir -p /etc/containers
    printf '[storage]\ndriver = "overlay"\ngraphroot = "/var/lib/containers"\nrunroot = "/run/containers"\n' \
        >/etc/containers/storage.conf
    # The machine may not permit raising these limits to Podman's defaults.
    cat >/etc/containers/containers.conf <<END
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
compat_api_enforce_docker_hub = false
events_logger = "file"
runtime = "runc"
END
}

case ${1:-} in
--enter) # STATE ONLINE COMMAND...
    join_cgroups "$2"
    echo $$ >"$2/pid"
    shift
    [ -n "$2" ] || network=--net
    exec unshare --cgroup --mount ${network:+"$network"} --uts --ipc --pid --fork --kill-child --mount-proc \
        "$0" --inside "$@"
    ;;
--inside)
    state=$2 online=$3
    shift 3
    mount_private_files
    configure_podman
    if [ -z "$online" ]; then
        ip link set lo up
        echo nameserver 127.0.0.1 >/etc/resolv.conf
    fi
    KLAMM_SANDBOX=$state exec catatonit -- "$@"
    ;;
--join)
    state=$2
    shift 2
    pid=$(cat "$state/pid" 2>/dev/null) || { echo "sandbox.sh: the sandbox $state has ended" >&2 && exit 1; }
    join_cgroups "$state"
    exec nsenter --target "$pid" --cgroup --mount --net --uts --ipc --pid="/proc/$pid/ns/pid_for_children" \
        env --chdir "$PWD" KLAMM_SANDBOX="$state" "$@"
    ;;
--online) online=1 && shift ;;
esac

if [ "$(id -u)" != 0 ] || ! command -v catatonit >/dev/null; then
    echo "sandbox.sh: run this as root, after \`scripts/deps.sh containers\`" >&2
    exit 1
fi
state=$(mktemp -d /var/tmp/klamm-sandbox-XXXXXX)
: >"$state/cgroups"
trap clean_up EXIT
trap 'exit 1' INT TERM HUP
list_hierarchies >"$state/hierarchies"
create_cgroups
# In the background, so that a signal runs the trap at once.
{ "$0" --enter "$state" "${online:-}" "$@" <&3 3<&- & } 3<&0
wait $!
