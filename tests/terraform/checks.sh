#!/bin/sh
# Checks the Terraform provider's source: gofmt, go vet, staticcheck, the generated manual and the unit tests.
# Needs Go, but neither terraform nor klamm's programs. Closes with `N passed, N failed`.
#
# With --changed, go vet and staticcheck run only if the provider has changed since the suite lint-deep last passed.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
go=$root/scripts/go.sh
cd "$root/terraform"

# Most of the time goes into compiling dependencies, which the checks need neither optimized nor debuggable.
export CGO_ENABLED=0 GOGC=400 GOFLAGS="${GOFLAGS:-} -trimpath '-gcflags=all=-N -l -dwarf=false'"
goroot=$("$go" env GOROOT)
passed=0
failed=0

record_result() { # NAME STATUS
    if [ "$2" = 0 ]; then
        passed=$((passed + 1))
    else
        echo "FAIL  $1"
        failed=$((failed + 1))
    fi
}

check_format() {
    changes=$("$goroot/bin/gofmt" -d .) && [ -z "$changes" ] && return
    printf '%s\n' "$changes"
    return 1
}

# staticcheck has its own module because it requires a newer Go than the provider does.
run_staticcheck() {
    staticcheck=$root/build/terraform/staticcheck
    (cd tools && "$go" build -o "$staticcheck" honnef.co/go/tools/cmd/staticcheck) &&
        PATH=$goroot/bin:$PATH "$staticcheck" ./...
}

is_unchanged() {
    analyzed=$(sed -n 's/^ANALYZED = "\(.*\)"$/\1/p' "$root/tests/lint/new_files.py")
    git diff --quiet "$analyzed" -- . && [ -z "$(git ls-files --others --exclude-standard)" ]
}

set +e
check_format
record_result gofmt $?
if [ "${1:-}" = --changed ] && is_unchanged; then
    echo "go vet and staticcheck are left to the suite lint-deep: the provider has not changed since $analyzed"
else
    "$go" vet ./...
    record_result "go vet" $?
    run_staticcheck
    record_result staticcheck $?
fi
"$go" run ./internal/manual -check
record_result manual $?
"$go" test -vet=off ./internal/...
record_result "unit tests" $?
echo "$passed passed, $failed failed"
[ $failed = 0 ]
