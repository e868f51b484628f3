#!/bin/sh
# console.sh OUT.c FILE...: the web console's files as a table in C, gzipped (controlplane/console/assets.h).
#
# All modules become one, console.js (console_join.awk): a browser would ask for each by itself. All but
# index.html is served below a name made of the content, so browsers keep it for good; index.html has @version@
# where that name belongs.
set -eu
here=$(dirname "$0")
out=$1
shift
mkdir -p "$(dirname "$out")"
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
version=$(cat "$@" | sha256sum | cut -c 1-16)

type_of() { # FILE
    case $1 in
    *.html) echo 'text/html; charset=utf-8' ;;
    *.css) echo 'text/css; charset=utf-8' ;;
    *.js) echo 'text/javascript; charset=utf-8' ;;
    *.svg) echo 'image/svg+xml' ;;
    *)
        echo "console.sh: unknown media type for $1" >&2
        exit 1
        ;;
    esac
}

most=150000 # gzipped, all together: it should come at once by any line
total=0
n=0
table=
put() { # FILE NAME: it is served by that name
    type=$(type_of "$2")
    path=$2
    [ "$path" = index.html ] || path=$version/$path
    gzip -9nc "$1" >"$tmp/gz"
    echo "static const unsigned char file_${n}[] = {"
    od -An -v -tu1 "$tmp/gz" | sed 's/ *\([0-9][0-9]*\)/\1,/g'
    echo '};'
    tag=$(sha256sum "$tmp/gz" | cut -c 1-32)
    table="$table    { \"$path\", \"$type\", \"\\\"$tag\\\"\", file_$n, sizeof(file_$n), $(wc -c <"$1") },
"
    n=$((n + 1))
    total=$((total + $(wc -c <"$tmp/gz")))
    [ "$total" -le "$most" ] || {
        echo "console.sh: the gzipped console exceeds the limit of $most bytes" >&2
        exit 1
    }
}

{
    echo '#include "controlplane/console/assets.h"'
    for file in "$@"; do
        case $file in
        *.js) ;;
        *)
            sed "s/@version@/$version/g" "$file" >"$tmp/plain"
            put "$tmp/plain" "${file#console/}"
            ;;
        esac
    done
    awk -v main=console/main.js -f "$here/console_join.awk" "$@" >"$tmp/joined"
    put "$tmp/joined" console.js
    printf 'const struct asset console_assets[] = {\n%s};\nconst unsigned console_assets_n = %d;\n' "$table" $n
} >"$tmp/c"
mv "$tmp/c" "$out"
