#!/bin/sh
# Cross-compiles klamm for ARM64 and runs its unit tests under qemu-user. Ends with `N passed, N failed`.
#
#   tests/arm/run.sh [TEST...]
#
# A TEST is a unit test program, such as common/crc32c_test. Without arguments, all of them run, and so do the four
# programs. Libraries, objects and logs stay in build/arm, so a second run builds only what has changed.
# skipped.txt lists the tests that the emulator cannot run.
set -u
cd "$(dirname "$0")/../.." || exit 1

sysroot=$PWD/build/arm/sysroot
build=build/arm/debug
compiler="aarch64-linux-gnu-gcc --sysroot=$sysroot"
programs="klamm klammd klamm-agent klamm-broker klamm-replicator"
passed=0
failed=0

report_failure() { # NAME [LOG]
    echo "FAIL  $1"
    [ $# = 1 ] || tail -n 40 "$2" | sed 's/^/    /'
    failed=$((failed + 1))
}

finish_suite() {
    echo "$passed passed, $failed failed"
    [ $failed = 0 ] && [ $passed != 0 ]
    exit
}

# The programs contain the paths of the loader and the libraries, because qemu's -L option would also redirect the
# files that a test opens. MAKEFLAGS is cleared so that the calling make's mode and job count do not apply.
build_targets() {
    libraries=$sysroot/lib/aarch64-linux-gnu:$sysroot/usr/lib/aarch64-linux-gnu
    MAKEFLAGS='' CFLAGS=-g0 \
        LDLIBS="-Wl,--dynamic-linker=$sysroot/lib/ld-linux-aarch64.so.1,--disable-new-dtags,-rpath,$libraries" \
        nice make -s -k MODE=debug B=$build CC="$compiler" "$@" &&
        $compiler -D_GNU_SOURCE -I. -Wall -Wextra -Werror -shared -fPIC -o $build/skip_tests.so tests/arm/skip_tests.c
}

# Neoverse N1 is the core of AWS Graviton2. qemu's default processor has pointer authentication, which is slow to
# emulate.
run_emulated() {
    nice timeout 900 qemu-aarch64 -cpu neoverse-n1 \
        -E "OPENSSL_MODULES=$sysroot/usr/lib/aarch64-linux-gnu/ossl-modules" "$@" </dev/null
}

check_program() {
    if run_emulated "$build/$1" --version >"$build/$1.log" 2>&1; then
        echo "ok    $1 --version"
        passed=$((passed + 1))
    else
        report_failure "$1 --version" "$build/$1.log"
    fi
}

# Prints "TEST REASON" for each test of a program that skipped.txt lists.
list_skipped() {
    awk -v program="$1" 'sub(/^reason: /, "") { reason = $0 } $1 == program { print $2, reason }' tests/arm/skipped.txt
}

report_skipped() { # PROGRAM LOG
    for name in $(list_skipped "$1" | cut -d ' ' -f 1); do
        grep -qxF "[  SKIPPED ] $name" "$2" || report_failure "$1 has no test $name; remove it from skipped.txt"
    done
    sed -n 's/^\[  SKIPPED \] \([^ ]*\)$/\1/p' "$2" | sort -u | while read -r name; do
        reason=$(list_skipped "$1" | sed -n "s/^$name //p")
        echo "[  SKIPPED ] $1 $name: ${reason:-the test found a requirement missing; see $2}"
    done
}

run_test() {
    log=$build/$1.log
    began=$(date +%s)
    skipped=$(list_skipped "$1" | cut -d ' ' -f 1 | xargs)
    run_emulated ${skipped:+-E "LD_PRELOAD=$PWD/$build/skip_tests.so" -E "KLAMM_SKIP_TESTS=$skipped"} "$build/$1" \
        >"$log" 2>&1
    status=$?
    if [ $status != 0 ]; then
        report_failure "$1 (exit status $status)" "$log"
        return
    fi
    count=$(grep -c '^\[       OK \]' "$log")
    passed=$((passed + count))
    echo "ok    $1: $count tests, $(($(date +%s) - began)) s"
    report_skipped "$1" "$log"
}

# The unit test passes with any implementation, so look for the instructions in the code that qemu has executed.
check_crc_instructions() {
    trace=$build/crc32c.trace
    run_emulated -d in_asm -D "$trace" "$build/common/crc32c_test" >/dev/null 2>&1
    for instruction in crc32cx crc32cb pmull; do
        if grep -qw $instruction "$trace"; then
            echo "ok    common/crc32c_test executes $instruction"
            passed=$((passed + 1))
        else
            report_failure "common/crc32c_test does not execute $instruction"
        fi
    done
}

for tool in aarch64-linux-gnu-gcc qemu-aarch64; do
    if ! command -v $tool >/dev/null; then
        report_failure "$tool is missing; to install it, run scripts/deps.sh interop"
        finish_suite
    fi
done
if [ $# = 0 ]; then
    tests=$(find common api broker controlplane agent tests/lib -name '*_test.c' | sed 's/\.c$//' | sort)
else
    tests=$*
    programs=
fi
if ! tests/arm/sysroot.sh "$sysroot"; then
    report_failure "download of the arm64 libraries"
    finish_suite
fi
# shellcheck disable=SC2046,SC2086 # one argument for each target
if ! build_targets $(printf "$build/%s\n" $programs $tests); then
    report_failure "build for ARM64"
    finish_suite
fi

for program in $programs; do
    check_program "$program"
done
for test in $tests; do
    run_test "$test"
    [ "$test" != common/crc32c_test ] || check_crc_instructions
done
finish_suite
