#!/bin/sh
# Runs the archive of `make dist` on bare systems. Needs root, Debian 12 on x86-64 and micromamba.
#
#   tests/dist/run.sh [SYSTEM...]      uses the objects in KLAMM_BUILD (default build/debug)
#
# The systems are 12 and 13 (Debian), and oldest: Debian 12 with glibc 2.34, GCC 11's libstdc++ and Red Hat's CA path.
set -eu
cd "$(dirname "$0")/../.."
if [ "${KLAMM_BARE_ALONE:-}" != 1 ]; then # mounts and processes end with this namespace
    KLAMM_BARE_ALONE=1 exec unshare --mount-proc --pid --fork --kill-child --propagation private tests/dist/run.sh "$@"
fi
# shellcheck source=tests/bare/machine.sh
. tests/bare/machine.sh
[ $# != 0 ] || set -- 12 13 oldest
machine=$(mktemp -d /tmp/klamm-dist-XXXXXX)
trap 'rm -rf --one-file-system "$machine"' EXIT
mode=$(basename "${KLAMM_BUILD:-debug}")

# In a copy, so that the older version does not reach the programs of other suites.
build_archives() {
    mkdir -p "$machine/source/build"
    git ls-files -co --exclude-standard | xargs cp -a --parents -t "$machine/source"
    cp -a "build/$mode" "$machine/source/build/"
    cd "$machine/source"
    make dist MODE="$mode" VERSION=0.0.1 && mv build/dist "$machine/older"
    make dist MODE="$mode" && mv build/dist "$machine/newer"
    tar -xOf "$machine"/newer/* klamm/README | grep 'Requires glibc 2.34 '
}

downgrade_system() { # ROOT
    old=$machine/conda
    micromamba create -q -y -p "$old" -c conda-forge sysroot_linux-64=2.34 libstdcxx-ng=11 libgcc-ng=11
    for name in ld-linux-x86-64.so.2 libc.so.6 libm.so.6 libresolv.so.2 librt.so.1 libpthread.so.0; do
        cp --remove-destination "$old/x86_64-conda-linux-gnu/sysroot/lib64/$name" "$1/lib/x86_64-linux-gnu/"
    done
    cp --remove-destination "$old/lib/libstdc++.so.6" "$old/lib/libgcc_s.so.1" "$1/lib/x86_64-linux-gnu/"
    chroot "$1" /lib/x86_64-linux-gnu/libc.so.6 | grep 'version 2.34'
    install -D -m 644 "$1/etc/ssl/certs/ca-certificates.crt" "$1/etc/pki/ca-trust/bundle.pem"
    rm -r "$1/etc/ssl/certs"
    ln -sf /etc/pki/ca-trust/bundle.pem "$1/usr/lib/ssl/cert.pem"
}

test_system() { # SYSTEM
    root=$machine/root-$1
    release=$1
    [ "$1" != oldest ] || release=12
    [ -d "$machine/$release" ] || machine_make "$machine/$release" ca-certificates "$release"
    cp -a "$machine/$release" "$root"
    cp -r "$machine/older" "$machine/newer" tests/dist/inside.sh "$root/root/"
    cat "$machine/store.crt" >>"$root/etc/ssl/certs/ca-certificates.crt"
    [ "$1" != oldest ] || downgrade_system "$root"
    # shellcheck disable=SC2016 # for the inner shell
    unshare --net --pid --fork --kill-child --mount sh -ec '
        ip link set lo up
        mount --bind "$1" "$1" && mount --rbind /dev "$1/dev" && mount -t proc proc "$1/proc"
        python3 -B tests/dist/store.py "$2/store.crt" "$2/store.key" "$1/root/store" &
        . tests/bare/machine.sh
        machine_run "$1" "sh /root/inside.sh"' - "$root" "$machine"
}

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=store -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$machine/store.key" -out "$machine/store.crt" 2>/dev/null
claim archives_need_only_glibc_2_34 build_archives
for system; do
    claim "the_archive_runs_and_upgrades_on_$system" test_system "$system"
done
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
