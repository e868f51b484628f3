#!/bin/sh
# Builds the container images, and tags each with `latest` and with the release, such as klamm:0.4.0.
#
#   deploy/images/build.sh [klamm-broker] [klamm]
#
#   ENGINE         docker or podman (default: the first that works)
#   BASE_IMAGE     a Debian 12 image (default: Debian's own)
#   BUILD_OPTIONS  more options for `ENGINE build`
#   PROGRAMS       an image that has the programs in /programs (default: compile them)
set -eu
cd "$(dirname "$0")/../.."

for engine in ${ENGINE:-docker podman} ""; do
    [ -n "$engine" ] && "$engine" info >/dev/null 2>&1 && break
done
if [ -z "$engine" ]; then
    echo "cannot build the images: install Docker or Podman, and check that \`${ENGINE:-docker} info\` works" >&2
    exit 1
fi
export BUILDAH_FORMAT=docker # Podman's default format has no health checks
version=$(scripts/version.sh)

build_image() {
    # shellcheck disable=SC2086 # the options are words
    "$engine" build ${BUILD_OPTIONS:-} ${BASE_IMAGE:+--build-arg "BASE_IMAGE=$BASE_IMAGE"} "$@"
}

if [ -z "${PROGRAMS:-}" ]; then
    PROGRAMS=localhost/klamm-programs
    build_image --build-arg "VERSION=$version" -t $PROGRAMS -f deploy/images/programs.Containerfile .
fi
[ $# -gt 0 ] || set -- klamm-broker klamm
for image; do
    case $image in
    klamm-broker) folder=deploy/images/broker ;;
    klamm) folder=deploy/images/service ;;
    *) echo "there is no image named $image; use klamm-broker or klamm" >&2 && exit 2 ;;
    esac
    build_image --build-arg "PROGRAMS=$PROGRAMS" --label "org.opencontainers.image.version=$version" \
        -t "$image:latest" -t "$image:${version%%+*}" -f "$folder/Containerfile" "$folder"
    echo "built $image:latest and $image:${version%%+*}"
done
