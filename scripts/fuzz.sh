#!/bin/sh
# Fuzz targets: `fuzz.sh replay BUILD` replays the committed corpus (built with sanitizers by make),
# `fuzz.sh run SECONDS [TARGET]` builds with clang's libFuzzer and looks for more.
set -u
cd "$(dirname "$0")/.."

replay() {
    passed=0
    failed=0
    for target in tests/fuzz/*_fuzz.c; do
        name=$(basename "$target" _fuzz.c)
        if out=$("$1/tests/fuzz/${name}_fuzz" "tests/fuzz/corpus/$name" 2>"$1/$name.fuzz.log"); then
            n=${out%% *}
            passed=$((passed + n))
        else
            echo "FAILED $name:"
            tail -n 40 "$1/$name.fuzz.log"
            failed=$((failed + 1))
        fi
    done
    echo "$passed passed, $failed failed"
    [ $failed = 0 ]
}

run() {
    seconds=$1
    for target in tests/fuzz/${2:-*}_fuzz.c; do
        name=$(basename "$target" _fuzz.c)
        out=build/fuzz/$name
        mkdir -p "$out/corpus"
        # This target replaces the storage that these files call, so only it can link them.
        more=
        folders="common api broker"
        [ "$name" != metric_math ] || more=$(find controlplane/metrics -name '*.c' ! -name '*_test.c' \
            ! -name db.c ! -name file.c ! -name history.c)
        [ "$name" != replicator_state ] || more="replicator/copy/rebuild.c replicator/state/records.c
            replicator/state/runs.c"
        [ "$name" != log_recovery ] || more=tests/lib/batches.c
        parsers=
        libraries=
        case $name in
        ec2_request) parsers=controlplane/permissions/models.c ;;
        log_filter) parsers="agent/logs/lines.c controlplane/logs/query.c controlplane/logs/filter.c" ;;
        replica) parsers="controlplane/config/edit.c controlplane/store/changes.c
            controlplane/store/tables.c" ;;
        esac
        if [ -n "$parsers" ]; then # they are instrumented; what they call comes from the usual build
            make -s MODE=debug build/debug/libcontrolplane.a || exit 1
            more=$parsers
            libraries="build/debug/libcontrolplane.a -lsqlite3"
            folders="common api" # the broker has a config_load too
        fi
        # shellcheck disable=SC2046,SC2086 # the sources are words
        clang -std=gnu17 -g -O1 -D_GNU_SOURCE -I. -pthread -fsanitize=fuzzer,address,undefined \
            -fno-sanitize-recover=undefined -o "$out/$name" "$target" $more \
            $(find $folders controlplane/spec controlplane/call/form.c controlplane/aws/cloudwatch/wire*.c controlplane/aws/cloudwatch/shape*.c controlplane/backup/sealed.c controlplane/backup/contents.c agent/network/ruleset.c agent/network/connections.c \
                agent/metrics/outbox.c agent/metrics/page_line.c agent/metrics/page_scan.c agent/metrics/reading.c \
                -name '*.c' ! -name '*_test.c' ! -name main.c ! -path 'api/cli/*') \
            $libraries \
            -lcurl -ljansson -lyaml -lssl -lcrypto -llz4 -lzstd -lz -lsnappy -lxxhash -lcbor -lexpat -lm || exit 1
        echo "fuzzing $name for $seconds s"
        "$out/$name" -max_total_time="$seconds" -timeout=10 -artifact_prefix="$out/" "$out/corpus" \
            "tests/fuzz/corpus/$name" >"$out/log" 2>&1 || { tail -n 40 "$out/log"; exit 1; }
        tail -n 2 "$out/log"
    done
}

case ${1:-} in
replay) replay "$2" ;;
run) run "${2:-60}" ${3:+"$3"} ;;
*)
    echo "usage: fuzz.sh replay BUILD | run SECONDS [TARGET]" >&2
    exit 2
    ;;
esac
