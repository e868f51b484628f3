#!/bin/sh
# go.sh ARGUMENTS...: Go, new enough for terraform/go.mod.
#
# A Go that is older fetches the one that is needed as a module, as newer ones do by themselves: Debian 12's 1.19 is
# enough to begin with. Without any Go it says how to get one.
set -eu
mod=$(dirname "$0")/../terraform/go.mod
need=$(sed -n 's/^go //p' "$mod")
command -v go >/dev/null || {
    echo "go.sh: go is not on PATH. Install Debian's golang-go package, or Go $need from https://go.dev/dl" >&2
    exit 1
}
have=$(go env GOVERSION)
have=${have#go}
at_least() { # WANTED
    [ "$(printf '%s\n' "$1" "$have" | sort -V | head -n 1)" = "$1" ]
}
if at_least "$need"; then
    exec go "$@"
elif at_least 1.21; then
    GOTOOLCHAIN=go$need exec go "$@"
fi
newer=golang.org/toolchain@v0.0.1-go$need.$(go env GOOS)-$(go env GOARCH)
root=$(go env GOMODCACHE)/$newer
if [ ! -x "$root/bin/go" ]; then
    echo "go.sh: downloading Go $need, which the Terraform provider requires" >&2
    (cd / && go mod download "$newer") >&2
    chmod +x "$root"/bin/* "$root"/pkg/tool/*/*
fi
GOROOT=$root GOTOOLCHAIN=local exec "$root/bin/go" "$@"
