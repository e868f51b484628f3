#!/bin/sh
# Apache Kafka's command line tools must get the same answers from klamm as from Apache Kafka.
#
#   run.sh [TEST...]             compare klamm with the answers in recorded/, then time quotas on both brokers
#   run.sh --recorded [TEST...]  only compare with recorded/; no Apache Kafka broker starts
#   run.sh --record [TEST...]    rewrite recorded/ from a live Apache Kafka cluster (with TEST: only its file)
#   run.sh --live [TEST...]      compare with a live Apache Kafka cluster; KLAMM_CONTROLLERS sets the quorum size
#
# The tests of a file share one cluster. Except with --live, a named test runs after those that precede it.
set -u
cd "$(dirname "$0")" || exit 1
../require.sh java javac mvn || exit 1
mode=replay
files="tools directories requests"
case ${1:-} in
--recorded) shift ;;
--record) mode=record && shift ;;
--live) mode=live files="$files quotas" && shift ;;
-*)
    echo "run.sh: unknown option $1: use --recorded, --record or --live" >&2
    exit 2
    ;;
*) files="$files quotas" ;;
esac
python=$(../../integration/venv.sh) || exit 1
export PYTHONDONTWRITEBYTECODE=1 KLAMM_INTEROP_MODE=$mode
bad=0
for file in $files; do
    "$python" "${file}_interop.py" "$@" || bad=1
done
exit $bad
