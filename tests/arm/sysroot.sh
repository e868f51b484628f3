#!/bin/sh
# Unpacks Debian's arm64 builds of klamm's libraries into a directory, for the cross compiler and the emulator.
#
#   tests/arm/sysroot.sh DIRECTORY
#
# Uses the host's package sources with a private apt state, so it needs no root privileges and changes neither the
# host's packages nor its architectures. Does nothing if the directory already contains the same list of packages.
set -eu

sysroot=$(realpath -m "${1:?usage: tests/arm/sysroot.sh DIRECTORY}")
apt=$sysroot.apt
libraries=$(sed -n '/^build="/,/"$/p' "$(dirname "$0")/../../scripts/deps.sh" | grep -oE '[a-z0-9.+-]+-dev' | xargs)
packages="$libraries libcmocka-dev"

if [ -f "$sysroot/packages" ]; then
    [ "$(cat "$sysroot/packages")" != "$packages" ] || exit 0
elif [ -e "$sysroot" ]; then
    echo "sysroot.sh: $sysroot exists and is not a sysroot" >&2
    exit 1
fi

echo "downloading arm64 packages: $packages"
rm -rf "$apt"
mkdir -p "$apt/state/lists/partial" "$apt/cache/archives/partial" "$apt/root"
: >"$apt/state/status"
# The host's update hooks are cleared because they act on the host's package cache.
cat >"$apt/apt.conf" <<END
#clear APT::Architectures;
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
APT::Architecture "arm64";
APT::Architectures { "arm64"; };
APT::Sandbox::User "$(id -un)";
Acquire::Languages "none";
Dir::State "$apt/state";
Dir::State::status "$apt/state/status";
Dir::Cache "$apt/cache";
END
apt-get -c "$apt/apt.conf" -qq update
# shellcheck disable=SC2086 # one argument for each package
apt-get -c "$apt/apt.conf" -qq install --download-only --no-install-recommends $packages

for package in "$apt"/cache/archives/*.deb; do
    dpkg -x "$package" "$apt/root"
done
# An absolute link would point to the host's files.
find "$apt/root" -type l -lname '/*' | while read -r link; do
    ln -sfnr "$apt/root$(readlink "$link")" "$link"
done
# Debian 13 keeps all libraries under /usr.
[ -e "$apt/root/lib" ] || ln -s usr/lib "$apt/root/lib"

echo "$packages" >"$apt/root/packages"
rm -rf "$sysroot"
mv "$apt/root" "$sysroot"
rm -rf "$apt"
