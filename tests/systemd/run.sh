#!/bin/sh
# klamm's packages under a real systemd: a Debian 12 in a virtual machine, set up as docs/getting-started/install.md says.
#
#   tests/systemd/run.sh          (programs of KLAMM_BUILD, default build/debug)
# The machine goes through inside.sh twice, with a reboot between. Needs root to make its disk; without
# KVM a boot takes a minute. Closes with `N passed, N failed`.
set -eu
cd "$(dirname "$0")/../.."
if [ "${KLAMM_BARE_ALONE:-}" != 1 ]; then # mounts end with this namespace
    KLAMM_BARE_ALONE=1 exec unshare --mount --pid --fork --kill-child --propagation private "$0"
fi
. tests/bare/machine.sh
mode=$(basename "${KLAMM_BUILD:-debug}")
work=$(mktemp -d "$PWD/build/systemd-XXXXXX")
root=$work/root
trap 'umount -R "$root" 2>/dev/null || true; rm -rf --one-file-system "$work"' EXIT

machine_make "$root" systemd,systemd-sysv,dbus,initramfs-tools,linux-image-cloud-amd64,iproute2,nftables,procps,ca-certificates,kcat,xfsprogs,e2fsprogs,etcd-server,openssl
machine_open "$root"
scripts/package.sh "$mode" "$root/root/packages"
machine_run "$root" 'apt-get update -qq && apt-get install -y --no-install-recommends /root/packages/*.deb' >"$work/log" 2>&1 || {
    tail -n 20 "$work/log"
    exit 1
}
cp -r tests/systemd/machine/. "$root/"
install -m 755 tests/systemd/inside.sh "$root/usr/local/bin/klamm-inside"
# A second node in the same machine, by the same unit.
units=$root/lib/systemd/system
sed 's|/var/lib/klamm-agent|&-b|; s|/etc/klamm/agent|&-b|' "$units/klamm-agent.service" >"$units/klamm-agent-b.service"
chroot "$root" systemctl enable -q klamm-agent-b klamm-inside
chroot "$root" systemctl mask -q serial-getty@ttyS0.service getty@tty1.service
cp "$root"/boot/vmlinuz-* "$work/kernel"
cp "$root"/boot/initrd.img-* "$work/initrd"
umount -R "$root"
rm -rf "$root/var/cache/apt" "$root/var/lib/apt/lists"
mke2fs -q -t ext4 -d "$root" "$work/disk" 4G
rm -rf "$root"

# KVM may be there and not work: in a virtual machine of its own, for one.
accelerator=tcg
if timeout 10 qemu-system-x86_64 -accel kvm -cpu host -m 512 -nodefaults -display none -no-reboot -serial stdio \
    -kernel "$work/kernel" -append "console=ttyS0 panic=-1" </dev/null 2>&1 | grep -aq 'Linux version'; then
    accelerator=kvm
fi
boot() { # until the machine reboots or is switched off
    timeout 1800 qemu-system-x86_64 -M q35 -m 3072 -smp 2 -accel $accelerator -cpu max -nodefaults -display none -no-reboot \
        -serial stdio -kernel "$work/kernel" -initrd "$work/initrd" \
        -append "root=/dev/vda rw console=ttyS0 quiet net.ifnames=0 panic=-1" \
        -drive "file=$work/disk,format=raw,if=virtio,cache=unsafe" </dev/null | sed -u 's,\r,,'
}

boot >"$work/first"
boot >"$work/second"
grep -hE '^(ok|FAIL) ' "$work/first" "$work/second" || true
passed=$(cat "$work/first" "$work/second" | grep -c '^ok ' || true)
failed=$(cat "$work/first" "$work/second" | grep -c '^FAIL ' || true)
if [ "$failed" != 0 ] || ! grep -q '^all claims were tried' "$work/second"; then
    tail -n 150 "$work/first" "$work/second"
    [ "$failed" != 0 ] || failed=1
fi
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
