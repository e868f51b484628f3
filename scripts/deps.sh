#!/bin/sh
# Installs the packages that klamm lacks on Debian and Ubuntu. On other systems, it lists the missing libraries and
# tools, and fails. It does nothing if all are present, so it works offline. It must not depend on other files.
#
#   scripts/deps.sh build          compiler and libraries: make, make run
#   scripts/deps.sh terraform      what the Terraform provider is built with
#   scripts/deps.sh package        the above, and what make package needs
#   scripts/deps.sh test           what build has, and what make test needs
#   scripts/deps.sh check          the above, and what make check needs (linters, Java, Maven, Go, Node.js)
#   scripts/deps.sh interop        the above, and what the slower suites need (clang, Chromium, debootstrap)
#   scripts/deps.sh soak           the above, and a virtual machine
#   scripts/deps.sh containers     what check has, and container engines
set -eu
set -- "${1:-build}"

build="gcc make pkg-config ca-certificates libc6-dev libevent-dev libcurl4-openssl-dev libjansson-dev
 libyaml-dev libsqlite3-dev libssl-dev liblz4-dev libzstd-dev zlib1g-dev libsnappy-dev libxxhash-dev
 libcbor-dev libexpat1-dev"
test="$build libcmocka-dev librdkafka-dev python3 python3-venv kcat procps iproute2 nftables git xfsprogs e2fsprogs"
package="debhelper dpkg-dev"
check="$test $package clang-tidy shellcheck nftables"
interop="$check lintian clang debootstrap fonts-dejavu-core qemu-user"
containers="$check debootstrap podman buildah runc containerd containernetworking-plugins
 golang-github-containernetworking-plugin-dnsname dnsmasq-base iptables catatonit jq"

os_release=${KLAMM_OS_RELEASE:-/etc/os-release}
# shellcheck disable=SC1090 # the system's file
system=$([ ! -r "$os_release" ] || . "$os_release"
    echo " ${ID:-} ${ID_LIKE:-} ${UBUNTU_CODENAME:-${VERSION_CODENAME:-}} ")
case $system in
*" jammy "*) interop="$interop chromium-browser" ;; # Ubuntu 22.04, whose clang includes its runtime
*" ubuntu "*) interop="$interop chromium-browser libclang-rt-dev" ;;
*" bookworm "*) interop="$interop chromium libclang-rt-14-dev" ;;
*) interop="$interop chromium libclang-rt-dev" ;;
esac
# An arm64 machine has no cross compiler for itself.
[ "$(uname -m)" = aarch64 ] || interop="$interop gcc-aarch64-linux-gnu libc6-dev-arm64-cross"

case $1 in
build) wanted=$build ;;
terraform) wanted=ca-certificates ;;
package) wanted="$build $package" ;;
test) wanted=$test ;;
check) wanted=$check ;;
interop) wanted=$interop ;;
containers) wanted=$containers ;;
soak) wanted="$interop qemu-system-x86 e2fsprogs" ;;
*)
    echo "deps.sh: unknown package set '$1';" \
        "expected one of build, terraform, package, test, check, interop, soak, containers" >&2
    exit 2
    ;;
esac

has_program() {
    (PATH=$PATH:/usr/sbin:/sbin && command -v "$1") >/dev/null 2>&1
}

# Many machines have their own Go (any version works: scripts/go.sh), JDK or Node.js.
case $1 in
terraform | check | interop | soak | containers) has_program go || wanted="$wanted golang-go" ;;
esac
case $1 in
check | interop | soak | containers)
    has_program java && has_program javac || wanted="$wanted default-jdk-headless"
    has_program mvn || wanted="$wanted maven"
    has_program npm || wanted="$wanted nodejs npm"
    ;;
esac

# Each check_ function prints what is missing.
check_program() {
    has_program "$1" || echo "the program $1"
}

check_module() { # PKG_CONFIG_NAME [MINIMUM_VERSION]
    pkg-config --exists "$1${2:+ >= $2}" 2>/dev/null || echo "the library $1${2:+ $2 or newer}, with its headers"
}

check_header() { # LIBRARY HEADER [COMPILER]
    # shellcheck disable=SC2086 # the compiler and its flags are words
    echo "#include <$2>" | ${3:-${CC:-cc}} ${CFLAGS:-} -E - >/dev/null 2>&1 || echo "$1, with the header $2"
}

check_files() { # DESCRIPTION PATH...: one is enough
    description=$1
    shift
    for path; do
        [ ! -e "$path" ] || return 0
    done
    echo "$description"
}

check_package() { # DEBIAN_PACKAGE
    case $1 in
    gcc) compiler=${CC:-cc} && check_program "${compiler%% *}" ;;
    ca-certificates) check_files "CA certificates" /etc/ssl/certs/* /etc/pki/tls/cert.pem ;;
    libc6-dev) check_header glibc gnu/libc-version.h && check_header "Linux 5.13 or newer" linux/landlock.h ;;
    libevent-dev) check_module libevent_openssl 2.1 ;;
    libcurl4-openssl-dev) check_module libcurl 7.81 ;;
    libjansson-dev) check_module jansson 2.13 ;;
    libyaml-dev) check_module yaml-0.1 ;;
    libsqlite3-dev) check_module sqlite3 3.37 ;;
    libssl-dev) check_module openssl 3.0 ;;
    liblz4-dev | libzstd-dev) check_module "${1%-dev}" ;;
    libxxhash-dev | libcbor-dev) check_module "${1%-dev}" 0.8 ;;
    zlib1g-dev) check_module zlib ;;
    libsnappy-dev) check_header "the library snappy" snappy-c.h ;;
    libexpat1-dev) check_module expat ;;
    libcmocka-dev) check_module cmocka ;;
    librdkafka-dev) check_module rdkafka ;;
    python3-venv) python3 -c 'import ensurepip, venv' 2>/dev/null || echo "Python's venv and ensurepip modules" ;;
    procps) check_program pgrep ;;
    iproute2) check_program ip ;;
    nftables) check_program nft ;;
    xfsprogs) check_program mkfs.xfs ;;
    e2fsprogs) check_program mkfs.ext4 ;;
    debhelper) check_program dh ;;
    dpkg-dev) check_program dpkg-gencontrol ;;
    golang-go) check_program go ;;
    default-jdk-headless) check_program java && check_program javac ;;
    maven) check_program mvn ;;
    nodejs) check_program node ;;
    libclang-rt-*) check_header "clang's runtime" sanitizer/asan_interface.h clang ;;
    fonts-dejavu-core) fc-list 2>/dev/null | grep -q DejaVu || echo "the DejaVu fonts" ;;
    qemu-user) check_program qemu-aarch64 ;;
    qemu-system-x86) check_program qemu-system-x86_64 ;;
    gcc-aarch64-linux-gnu) check_program aarch64-linux-gnu-gcc ;;
    libc6-dev-arm64-cross) check_header "glibc for arm64" stdio.h aarch64-linux-gnu-gcc ;;
    containernetworking-plugins) check_files "the CNI plugins" /usr/lib*/cni/bridge /opt/cni/bin/bridge ;;
    *-dnsname) check_files "the CNI plugin dnsname" /usr/lib*/cni/dnsname /opt/cni/bin/dnsname ;;
    dnsmasq-base) check_program dnsmasq ;;
    *) check_program "$1" ;;
    esac
}

require_recent_python() {
    case $wanted in *python3*) ;; *) return 0 ;; esac
    python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' && return
    echo "deps.sh: the tests need Python 3.11 or newer as python3; put one first in PATH" >&2
    exit 1
}

case $system in
*" debian "* | *" ubuntu "*) ;;
*)
    missing=$(for package in $wanted; do check_package "$package"; done | sort -u | sed 's/^/  /')
    if [ -n "$missing" ]; then
        printf '%s\n' "deps.sh: install the following with this system's package manager:" "$missing" >&2
        exit 1
    fi
    require_recent_python
    exit
    ;;
esac

missing=
for package in $wanted; do
    # A package has one line for each architecture.
    dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed && continue
    # Docker's own packages provide these programs, and apt would remove Docker to install the system's.
    case $package in runc | containerd) ! has_program "$package" || continue ;; esac
    missing="$missing $package"
done
if [ -z "$missing" ]; then
    require_recent_python
    exit
fi

echo "installing packages:$missing"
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
require_recent_python
