#!/bin/sh
# Installs klamm's systemd units for the folder that contains this script, and links the programs into /usr/local/bin.
# It starts and restarts nothing, and keeps all configuration and data.
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin
root=$(dirname "$(realpath "$0")")
templates=$root/share/klamm/systemd
units=/etc/systemd/system
marker="# Written by klamm's install-services. To change a setting, use systemctl edit."

fail() {
    echo "install-services: $*" >&2
    exit 1
}

check_folder() {
    case $root in
    *[\"\'\\\$%\&\|\`:[:cntrl:]]*) fail "the folder's path must not contain quotes or any of \\ \$ % & | :" ;;
    /tmp/* | /var/tmp/*) fail "services cannot run from a temporary folder; unpack the archive in /opt" ;;
    esac
    "$root/bin/klammd" --version >/dev/null || fail "klamm does not run here. $(grep ^Requires "$root/README")"
    # klammd and each cluster have their own users.
    chroot --userspec=65534:65534 --groups=65534 / "$root/bin/klammd" --version >/dev/null 2>&1 ||
        fail "other users cannot read $root; unpack the archive as root in a folder such as /opt"
    [ -z "$(find "$root/bin" "$root/lib" ! -user root)" ] ||
        echo "install-services: warning: the agent runs as root, but another user owns files in $root" >&2
}

check_conflicts() {
    for template in "$templates"/*.service "$templates"/*.timer; do
        unit=$units/${template##*/}
        [ ! -e "$unit" ] || grep -qxF "$marker" "$unit" || fail "$unit was not written by this script; move it away"
    done
    for program in "$root"/bin/klamm*; do
        link=/usr/local/bin/${program##*/}
        [ ! -e "$link" ] || [ -L "$link" ] || fail "$link belongs to another installation; remove it first"
    done
}

write_units() {
    case $root in
    /home/* | /root/*) protect_home=read-only ;;
    *) protect_home=yes ;;
    esac
    for template in "$templates"/*.service "$templates"/*.timer; do
        sed -e "1i $marker" -e "s|\(-\?\)@bin@\(/[a-z-]*\)|\"\1$root/bin\2\"|g" \
            -e "s|^ProtectHome=yes|ProtectHome=$protect_home|" "$template" >"$units/${template##*/}"
    done
}

[ $# = 0 ] || fail "run this without arguments to install klamm's systemd services for $root"
[ "$(id -u)" = 0 ] || fail "run this as root"
check_folder
check_conflicts

id klammd >/dev/null 2>&1 ||
    useradd --system --user-group --home-dir /var/lib/klammd --no-create-home --shell /sbin/nologin klammd
mkdir -p /etc/klamm /etc/default /usr/local/bin $units
[ -d /var/lib/klammd ] || install -d -m 700 -o klammd -g klammd /var/lib/klammd
[ -d /var/lib/klamm-agent ] || install -d -m 700 /var/lib/klamm-agent
for service in klammd klamm-agent; do
    [ -e /etc/default/$service ] || cp "$templates/$service.default" /etc/default/$service
done
write_units
ln -sf "$root"/bin/klamm* /usr/local/bin/
[ ! -d /run/systemd/system ] || systemctl daemon-reload
echo "Installed the services for $root."
echo "Continue with \`klammd init\` or \`klamm-agent join\`. After an upgrade, restart the services instead."
