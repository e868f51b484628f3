#!/bin/sh
# Builds the images on a base from debootstrap, and saves them as build/images/NAME.tar for `podman load`. Their names
# are localhost/NAME:latest. Needs root, and Debian 12 unless the programs are compiled in a container.
#
#   tests/containers/images.sh [NAME...]   with the programs of $KLAMM_BUILD
#   tests/containers/images.sh --compile   with `make images`, as users build them
set -eu
cd "$(dirname "$0")/../.."
mkdir -p build/images/storage build/tools
[ -n "${KLAMM_SANDBOX:-}" ] ||
    exec flock build/images.lock tests/containers/sandbox.sh --online tests/containers/images.sh "$@"
. tests/bare/machine.sh

# Like Debian's slim image, it has no documentation and no package lists.
make_base() {
    root=/var/lib/base
    machine_make $root apt
    rm -rf $root/usr/share/doc $root/usr/share/info $root/usr/share/locale $root/usr/share/man \
        $root/var/cache/apt $root/var/lib/apt/lists/*
    printf 'path-exclude /usr/share/%s/*\n' doc info locale man >$root/etc/dpkg/dpkg.cfg.d/slim
    printf '%s\n' 'DPkg::Post-Invoke { "rm -f /var/cache/apt/archives/*.deb"; };' 'Dir::Cache::pkgcache "";' \
        'Dir::Cache::srcpkgcache "";' >$root/etc/apt/apt.conf.d/clean
    tar -C $root -cf "$base.part" .
    mv "$base.part" "$base"
}

import_programs() {
    for program in klamm klammd klamm-agent klamm-broker klamm-replicator; do
        install -s -D -t /run/programs "${KLAMM_BUILD:-build/debug}/$program"
    done
    tar -C /run -c programs | podman import -q - localhost/klamm-programs
}

mkdir /var/lib/containers
mount --bind build/images/storage /var/lib/containers # keeps the layers for the next run
base=build/tools/debian-base.tar
export ENGINE=podman BASE_IMAGE=localhost/debian-base BUILD_OPTIONS="--network host --pull=never"
exec 3>&1 >build/images/build.log 2>&1
trap '[ $? = 0 ] || tail -n 40 build/images/build.log >&3' EXIT

[ -f $base ] || make_base
podman image exists $BASE_IMAGE ||
    podman import -q --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' $base $BASE_IMAGE
if [ "${1:-}" = --compile ]; then
    shift
    make images
else
    import_programs
    PROGRAMS=localhost/klamm-programs deploy/images/build.sh "$@"
fi
[ $# -gt 0 ] || set -- klamm-broker klamm
for image; do
    podman save -q "localhost/$image:latest" >"build/images/$image.part"
    mv "build/images/$image.part" "build/images/$image.tar"
done
podman image prune --force --filter until=24h
