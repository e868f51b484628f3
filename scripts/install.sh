#!/bin/sh
# install.sh BUILD_DIR DESTDIR PREFIX [debian]: what `make install` puts where, and what debian/rules packages.
#
# A line of a unit that begins with `#debian ` counts in packages alone: those make the user that klammd runs as.
set -eu
build=$1
to=$2$3
cd "$(dirname "$0")/.."

units=$to/lib/systemd/system
zsh=share/zsh/site-functions
debian='/^#debian /d'
if [ "${4:-}" = debian ]; then
    units=$2/lib/systemd/system
    zsh=share/zsh/vendor-completions
    debian='s/^#debian //'
fi
for directory in bin share/man/man1 share/man/man5 share/man/man8 share/bash-completion/completions $zsh; do
    install -d "$to/$directory"
done
install -d "$units"
for program in klamm klammd klamm-agent klamm-broker klamm-replicator; do
    install -m 755 "$build/$program" "$to/bin/$program"
done
for page in docs/man/*; do
    install -m 644 "$page" "$to/share/man/man${page##*.}/${page##*/}"
done
"$build/klamm" man >"$to/share/man/man1/klamm.1"
"$build/klamm" completion bash >"$to/share/bash-completion/completions/klamm"
"$build/klamm" completion zsh >"$to/$zsh/_klamm"
install -D -m 644 -t "$to/share/klamm/monitoring" monitoring/* docs/guides/runbook.md
install -D -m 755 scripts/etcd-files.sh "$to/share/klamm/etcd-files"
for unit in scripts/systemd/*.service scripts/systemd/*.timer; do
    sed "$debian; s|@bin@|$3/bin|g" "$unit" >"$units/${unit##*/}"
done
echo "installed the programs, manual pages, shell completion and systemd units in $to"
