#!/bin/sh
# Checks the Terraform provider's source: gofmt, go vet, staticcheck, the generated manual and the unit tests.
# Needs Go, but neither terraform nor klamm's programs. Closes with `N passed, N failed`.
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

set +e
check_format
record_result gofmt $?
"$go" vet ./...
record_result "go vet" $?
run_staticcheck
record_result staticcheck $?
"$go" run ./internal/manual -check
record_result manual $?
"$go" test -vet=off ./internal/...
record_result "unit tests" $?
echo "$passed passed, $failed failed"
[ $failed = 0 ]
