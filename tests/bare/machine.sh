# shellcheck shell=sh disable=SC2154 # $machine is the suite's
# A bare Debian in a folder, for suites that source this: tests/bare, tests/dist, tests/packages, tests/systemd.

# machine_make DIRECTORY PACKAGE,... [RELEASE]: installs a minimal Debian (12 by default) with these packages.
machine_make() {
    case ${3:-12} in
    12 | bookworm) codename=bookworm ;;
    13 | trixie) codename=trixie ;;
    *) echo "unknown Debian release '$3'; expected 12 or 13" >&2 && return 2 ;;
    esac
    mkdir -p "$1/etc/dpkg/dpkg.cfg.d"
    echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/unsafe-io" # it need not outlive a power cut
    debootstrap --variant=minbase --include="$2" $codename "$1" >"$1.log" 2>&1 || {
        tail -n 20 "$1.log"
        return 1
    }
    rm -f "$1.log"
    chmod 755 "$1" # mktemp has made it for root alone, and services have users of their own
}

# machine_open DIRECTORY: with the kernel's file systems, and this machine's way out to the network: its resolver, its
# authorities, its proxies. Only in a mount namespace that ends with the suite.
machine_open() {
    mount --bind "$1" "$1" # a machine's root is a file system
    for mount in proc dev sys; do
        mount --rbind /$mount "$1/$mount"
    done
    mount -t proc proc "$1/proc"
    cp /etc/resolv.conf /etc/hosts "$1/etc/"
    cp -r /usr/local/share/ca-certificates "$1/usr/local/share/"
    chroot "$1" update-ca-certificates >/dev/null 2>&1
}

# machine_run DIRECTORY COMMAND: as root with a new user's environment.
machine_run() {
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root TERM=dumb LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive \
        ${PIP_CERT:+"PIP_CERT=$PIP_CERT"} ${https_proxy:+"https_proxy=$https_proxy"} timeout 1500 chroot "$1" sh -c "$2"
}

passed=0
failed=0
# claim NAME COMMAND...: must succeed; what it says is shown when it does not.
claim() {
    name=$1
    shift
    set +e # and not `if`, under which a function goes on after a command that fails
    (set -e && "$@") >"$machine/out" 2>&1
    status=$?
    set -e
    if [ $status = 0 ]; then
        echo "ok    $name"
        passed=$((passed + 1))
    else
        tail -n 60 "$machine/out"
        echo "FAIL  $name"
        failed=$((failed + 1))
    fi
}
