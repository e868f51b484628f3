#!/bin/bash
# build.sh PROGRAMS DIRECTORY STATIC_LIBRARY...: packs the archive of `make dist` into DIRECTORY.
#
# glibc, libstdc++, zlib and OpenSSL come from the target system, so its CAs, crypto policy and providers apply.
# The small libraries are linked statically, so a broker starts even where its user cannot read the archive.
# libcurl with its dependencies, and libcbor, cannot be linked statically on Debian and go into lib/klamm.
set -euo pipefail
umask 022
export LC_ALL=C
cd "$(dirname "$0")/../.."
programs=$1
directory=$2
shift 2
command -v dpkg-query >/dev/null || {
    echo "make dist takes libraries and their licenses from Debian packages; run it on Debian 12" >&2
    exit 1
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/klamm
licenses=$root/share/doc/klamm/licenses

add_license() { # LIBRARY_FILE
    local package
    package=$(dpkg-query -S "*/$(realpath "$1" | cut -d / -f 3-)" | sed -n '1s/: .*//p')
    install -D -m 644 "/usr/share/doc/${package%:*}/copyright" "$licenses/${package%:*}"
    dpkg-query -W -f "${1##*/} \${Package} \${source:Package}=\${source:Version}\n" "$package" >>"$work/libraries"
}

scripts/install.sh "$programs" "$work" /klamm >/dev/null
strip --strip-debug "$root"/bin/*
# install-services fills in the units' paths.
rm -r "$root/lib/systemd"
install -D -m 644 -t "$root/share/klamm/systemd" scripts/systemd/* debian/*.default
sed -i 's/^#debian //' "$root"/share/klamm/systemd/*.service
install -m 755 deploy/dist/install-services.sh "$root/install-services"

ldd "$root"/bin/* | awk '$2 == "=>" { print $1, $3 }' | sort -u | while read -r name path; do
    case ${name%%.so*} in
    libc | libm | libresolv | libgcc_s | libstdc++ | libz | libssl | libcrypto) continue ;;
    esac
    install -D -m 644 "$path" "$root/lib/klamm/$name"
    add_license "$path"
done
for name; do
    add_license "$(${CC:-cc} -print-file-name="lib$name.a")"
done
cp -rL /usr/share/common-licenses "$licenses/"

glibc=$(objdump -p "$root"/bin/* "$root"/lib/klamm/* | grep -oP 'GLIBC_\K[0-9.]+' | sort -V | tail -n 1)
version=$(scripts/version.sh)
cat - "$work/libraries" >"$root/README" <<END
klamm $version

Requires glibc $glibc or newer, OpenSSL 3, libstdc++ and zlib.

  bin/klamm dev         runs a cluster on this machine
  ./install-services    installs the systemd services for this folder, as root

The archive includes these unmodified libraries of $(grep -oP '^PRETTY_NAME="\K[^"]+' /etc/os-release).
Their licenses are in share/doc/klamm/licenses. Each line has the library, its package, and the argument with which
\`apt-get source\` downloads its source code.

END
archive=$directory/klamm-$version-linux-$(uname -m).tar.gz
tar -C "$work" --owner=0 --group=0 --sort=name -czf "$work/archive" klamm
rm -f "$directory"/klamm-*-linux-*.tar.gz
install -D -m 644 "$work/archive" "$archive"
echo "$archive (requires glibc $glibc or newer)"
