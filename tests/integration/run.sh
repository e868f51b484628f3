#!/bin/sh
# Runs the integration tests against the programs of KLAMM_BUILD (default build/debug).
#
#   tests/integration/run.sh --core   a few files that cover the main paths: make test
#   tests/integration/run.sh          all other files: make check
#   tests/integration/run.sh --full   1 M records, more kills, and the long tests: make slow. Files
#                                     that have none of these are left to the gate
#   tests/integration/run.sh FILE...  these alone
# Each file closes with `N passed, N failed`. They wait more than they work, so three run at a time.
set -u
cd "$(dirname "$0")" || exit 1

# A file that does not say how it ended, as one that cannot be loaded, is a failed test.
if [ "${1:-}" = --one ]; then
    said=$2/$3
    began=$(date +%s)
    "$python" "$3" >"$said" 2>&1
    status=$?
    grep -q '^[0-9]* passed, [0-9]* failed' "$said" || printf 'FAIL  %s (exit %s)\n0 passed, 1 failed\n' "$3" $status >>"$said"
    echo "$3 took $(($(date +%s) - began)) s" >>"$said"
    flock "$0" cat "$said"
    exit $status
fi
python=$(./venv.sh) || exit 1
export python PYTHONDONTWRITEBYTECODE=1
if [ "${1:-}" = --full ]; then
    export KLAMM_FULL=1 KLAMM_RECORDS=1000000 KLAMM_KILLS="${KLAMM_KILLS:-25}" KLAMM_COPY_RECORDS=1000000 KLAMM_COPY_KILLS=25
    shift
fi
bad=0

wanted() { # FILE...: those that have something for this run
    [ -n "${KLAMM_FULL:-}" ] || { printf '%s\n' "$@"; return; }
    grep -lE '^@long|KLAMM_(KILLS|RECORDS|COPY)' "$@"
}

out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
core="dev_test.py operations_test.py replication_test.py failover_test.py groups_test.py txn_test.py
    tls_test.py admin_test.py"
if [ "${1:-}" = --core ]; then
    echo "$core" | xargs -P 3 -n 1 ./run.sh --one "$out"
    exit
fi
if [ $# = 0 ]; then
    # shellcheck disable=SC2086 # names without spaces
    wanted ${KLAMM_FULL:+$core} managed_security_test.py revocation_test.py broker_revocation_test.py restored_access_test.py \
        ca_rotation_test.py node_keys_test.py delivery_test.py iam_conditions_test.py iam_sessions_test.py \
        reconcile_test.py jwks_test.py providers_test.py health_test.py maintenance_test.py drain_test.py isolation_test.py \
        throughput_test.py replica_throttle_test.py silent_broker_test.py dry_run_test.py node_interplay_test.py \
        harness_test.py secured_test.py nodes_test.py backup_test.py certificates_test.py \
        crash_test.py config_test.py damage_test.py power_test.py \
        largest_request_test.py damage_matrix_test.py repair_test.py open_files_test.py verify_test.py \
        large_batch_test.py produce_fetch_limits_test.py request_quotas_test.py controller_limits_test.py list_offsets_test.py \
        credentials_test.py internal_topics_test.py share_test.py acls_test.py delegation_tokens_test.py \
        sasl_test.py iam_test.py join_test.py doctor_test.py vpc_test.py network_test.py \
        aborted_test.py exactly_once_test.py copy_job_test.py compaction_test.py monitoring_test.py moving_test.py \
        rebalance_test.py deposed_test.py overload_test.py scaling_test.py service_test.py \
        stale_metadata_test.py late_request_test.py first_batch_test.py discovery_test.py lag_test.py serverless_test.py \
        vpc_networks_test.py legacy_version_test.py region_test.py topic_values_test.py format_test.py \
        tls_stores_test.py check_config_test.py threads_test.py tiered_test.py tiered_limits_test.py \
        tiered_restart_test.py safe_stop_test.py dev_listen_test.py broker_tools_test.py \
        copy_checks_test.py s3_options_test.py express_history_test.py object_scrub_test.py \
        express_recovery_test.py \
        express_restore_test.py express_cache_test.py cli_storage_test.py express_cluster_test.py \
        managed_objects_test.py managed_restore_test.py managed_copy_test.py \
        object_store_health_test.py tmpfs_recovery_test.py \
        request_metrics_test.py logs_test.py record_search_test.py metric_collection_test.py live_alarm_test.py \
        replicator_agent_test.py replicator_metrics_test.py replicator_cli_test.py replicator_fleet_test.py |
        xargs -P 3 -n 1 ./run.sh --one "$out" || bad=1
    # shellcheck disable=SC2046 # names without blanks; these are of the machine as a whole, or of time
    set -- $(wanted quotas_test.py volumes_test.py encrypted_volumes_test.py backing_test.py limits_test.py hang_test.py)
fi
for tests in "$@"; do
    ./run.sh --one "$out" "$tests" || bad=1
done
exit $bad
