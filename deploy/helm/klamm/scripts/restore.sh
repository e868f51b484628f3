#!/bin/bash
# Restores klammd's backup in a pod whose volume is empty. control.sh then starts klammd.
#
#   /chart/restore.sh FILE [OPTION...]   the options are those of `klammd restore`
set -euo pipefail
if [ -e /data/klammd ]; then
    echo "this pod already has data; to discard it, delete the pod and its claim" >&2
    exit 1
fi
rm -rf /data/restored
klammd restore "$@" --data-dir /data/restored | sed 's|/data/restored|/data/klammd|; /^Next steps/,$d'
mv -T /data/restored /data/klammd
echo "klammd starts now. Repeat the changes that you made after the backup (docs/guides/backup.md)."
