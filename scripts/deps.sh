#!/bin/sh
# Installs what klamm lacks from Debian's packages, says what, and does nothing when
# all is there (so it works offline once installed).
#
#   scripts/deps.sh build          compiler and libraries: make, make run
#   scripts/deps.sh terraform      what the Terraform provider is built with
#   scripts/deps.sh package        the above, and what make package needs
#   scripts/deps.sh test           what build has, and what make test needs
#   scripts/deps.sh check          the above, and what make check needs (linters, Java, Maven, Go, Node.js)
#   scripts/deps.sh interop        the above, and what the slower suites need (clang, Chromium, debootstrap)
#   scripts/deps.sh soak           the above, and a virtual machine
set -eu

build="gcc make pkg-config ca-certificates libc6-dev libevent-dev libcurl4-openssl-dev libjansson-dev
 libyaml-dev libsqlite3-dev libssl-dev liblz4-dev libzstd-dev zlib1g-dev libsnappy-dev libxxhash-dev
 libcbor-dev libexpat1-dev"
test="$build libcmocka-dev librdkafka-dev python3 python3-venv kcat procps iproute2 nftables git xfsprogs e2fsprogs"
package="debhelper dpkg-dev"
check="$test $package clang-tidy shellcheck nftables"
interop="$check lintian clang libclang-rt-14-dev debootstrap chromium fonts-dejavu-core qemu-user"
# An arm64 machine has no cross compiler for itself.
[ "$(dpkg --print-architecture 2>/dev/null)" = arm64 ] || interop="$interop gcc-aarch64-linux-gnu libc6-dev-arm64-cross"

case ${1:-build} in
build) wanted=$build ;;
terraform) wanted=ca-certificates ;;
package) wanted="$build $package" ;;
test) wanted=$test ;;
check) wanted=$check ;;
interop) wanted=$interop ;;
soak) wanted="$interop qemu-system-x86 e2fsprogs" ;;
*)
    echo "deps.sh: unknown package set '$1'; expected one of build, terraform, package, test, check, interop, soak" >&2
    exit 2
    ;;
esac

# Any Go will do (scripts/go.sh).
if [ "$1" = terraform ] || [ "$1" = check ] || [ "$1" = interop ] || [ "$1" = soak ]; then
    command -v go >/dev/null 2>&1 || wanted="$wanted golang-go"
fi
# Java and Maven by what runs, not by package: many machines have a JDK of their own.
if [ "$1" = check ] || [ "$1" = interop ] || [ "$1" = soak ]; then
    command -v java >/dev/null 2>&1 && command -v javac >/dev/null 2>&1 || wanted="$wanted default-jdk-headless"
    command -v mvn >/dev/null 2>&1 || wanted="$wanted maven"
    command -v npm >/dev/null 2>&1 || wanted="$wanted nodejs npm"
fi

missing=
for package in $wanted; do
    case $(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true) in
    installed) ;;
    *) missing="$missing $package" ;;
    esac
done
[ -n "$missing" ] || exit 0

echo "installing Debian packages:$missing"
if [ "$(id -u)" = 0 ]; then
    sudo=
elif command -v sudo >/dev/null 2>&1; then
    sudo=sudo
else
    echo "deps.sh: root privileges are required to install these missing packages:$missing" >&2
    exit 1
fi
export DEBIAN_FRONTEND=noninteractive
$sudo apt-get update -qq
# shellcheck disable=SC2086 # the packages are words
$sudo apt-get install -y -qq --no-install-recommends $missing >/dev/null
