#!/bin/sh
# Fails when a header does not compile alone.
cd "$(dirname "$0")/../.." || exit 1
alone() {
    echo "#include \"$1\"" | ${CC:-gcc} -std=gnu17 -D_GNU_SOURCE -I. -fsyntax-only -Wall -Wno-unused-function -x c - || {
        echo "$1 does not compile alone"
        return 1
    }
}
if [ "${1:-}" = --one ]; then
    alone "$2"
    exit
fi
# The build has already compiled a header alone if it is the first directive of its own source file.
covered=$(git grep -m 1 '^ *#' -- 'common/*.c' 'api/*.c' 'broker/*.c' 'controlplane/*.c' 'agent/*.c' \
    'replicator/*.c' |
    sed -n 's/^\(.*\)\.c:#include "\1\.h"$/\1.h/p')
git ls-files '*.h' ':!:tests/lib/test.h' | grep -vxF "$covered" | xargs -P "$(nproc)" -n 1 tests/lint/headers.sh --one || exit 1
echo "lint headers: ok"
