#!/bin/sh
# The commands of the README on a new machine: a bare Debian in a folder of its own, with make and git. What a
# developer's machine has by chance is not there. Then the packages that it has built are installed, upgraded, removed
# and purged on it (tests/packages). Needs root; closes with `N passed, N failed`.
#
#   tests/bare/run.sh [RELEASE]      12 (the default) or 13
set -eu
cd "$(dirname "$0")/../.."
source=$PWD
[ "$(id -u)" = 0 ] || {
    echo "tests/bare/run.sh: making a Debian needs root" >&2
    exit 1
}
if [ "${KLAMM_BARE_ALONE:-}" != 1 ]; then # mounts and processes end with this namespace
    KLAMM_BARE_ALONE=1 exec unshare --mount --pid --fork --kill-child --propagation private "$0" "$@"
fi
. tests/bare/machine.sh

machine=$(mktemp -d /tmp/klamm-bare-XXXXXX)
trap 'umount -R "$machine" 2>/dev/null || true; rm -rf --one-file-system "$machine"' EXIT
machine_make "$machine" make,git,ca-certificates "${1:-12}"
machine_open "$machine"
git clone -q --depth 1 "file://$source" "$machine/root/klamm"

inside() { # COMMAND: in the clone
    machine_run "$machine" "cd /root/klamm && $1"
}

# Ctrl-C goes to the whole group, as a terminal sends it.
cat >"$machine/root/run-once.sh" <<'END'
set -m
make run >run.out 2>&1 &
until grep -q 'Ctrl-C stops everything' run.out 2>/dev/null; do
    kill -0 $! || { cat run.out; exit 1; }
    sleep 0.2
done
kill -INT -$!
wait
grep '^  record ' run.out
END
claim make_run_brings_up_a_cluster inside "bash /root/run-once.sh"
claim the_compiler_has_no_warning inside "! grep -A 5 warning: run.out"
claim make_test_finds_all_that_it_needs inside "make test"
claim make_package_builds_packages inside "make package MODE=debug"
claim and_older_ones inside "scripts/package.sh debug build/older 0.0.1"
. tests/packages/claims.sh
echo "$passed passed, $failed failed"
[ $failed = 0 ]
