"""The CLI's options for tiered storage, Express brokers and log delivery, against `klamm dev`."""
import json
import re

from harness import Dev, run

DEV: Dev
USAGE, REFUSED = 2, 1


def check_failure(line, code, text):
    done = DEV.klamm(*line.split(), ok=False)
    assert done.returncode == code and text in done.stderr, (line, done.returncode, done.stderr)


def read_fields(name):
    lines = DEV.klamm("cluster", "describe", name).stdout.splitlines()
    return {key: value.strip() for key, value in (line.split("  ", 1) for line in lines)}


def invalid_options_are_refused_by_name():
    express = "cluster create x --instance-type express.m7g.large"
    check_failure(f"{express} --volume-gib 20", USAGE, "--volume-gib")
    check_failure(f"{express} --throughput-mib 250", USAGE, "--throughput-mib")
    check_failure(f"{express} --storage-mode LOCAL", REFUSED, "storageMode")
    check_failure("cluster create x --rebalancing PAUSED", REFUSED, "rebalancing")
    check_failure("cluster create x --log-prefix a/", USAGE, "--log-prefix requires --log-bucket")
    check_failure("cluster monitor dev --log-bucket logs --no-log-bucket", USAGE, "not both")
    check_failure("cluster balancing dev off", USAGE, "ACTIVE or PAUSED")
    check_failure("cluster balancing dev PAUSED", REFUSED, "only to Express brokers")


def an_express_cluster_has_a_cache_and_a_rebalancing_status():
    types = {t["instanceType"]: t for t in json.loads(DEV.klamm("types", "-o", "json").stdout)}
    cache = types["express.m7g.large"]["cacheGiB"]
    assert re.search(rf"^express\.m7g\.large .* {cache}$", DEV.klamm("types").stdout, re.MULTILINE)
    DEV.klamm("cluster", "create", "fast", "--instance-type", "express.m7g.large", "--rebalancing", "PAUSED")
    fields = read_fields("fast")
    assert fields["rebalancing"] == "PAUSED" and "volume GiB" not in fields, fields
    DEV.klamm("cluster", "balancing", "fast", "ACTIVE", "--dry-run")
    DEV.klamm("cluster", "balancing", "fast", "ACTIVE")
    assert read_fields("fast")["rebalancing"] == "ACTIVE"
    text = DEV.klamm("storage", "fast").stdout
    assert "as a cache" in text and "autoscale" not in text, text
    text = DEV.klamm("doctor", ok=False).stdout
    assert "cluster encrypt dev" in text and "cluster encrypt fast" not in text, text
    DEV.klamm("cluster", "delete", "fast")


def tiering_is_enabled_and_log_destinations_change_one_at_a_time():
    assert "restart  broker 1" in DEV.klamm("plan", "cluster", "tier", "dev").stdout
    DEV.client("logs").create_log_group(logGroupName="brokers")
    DEV.klamm("cluster", "create", "cold", "--storage-mode", "TIERED", "--log-bucket", "logs", "--log-prefix", "a/")
    fields = read_fields("cold")
    assert (fields["storage mode"], fields["broker logs"]) == ("TIERED", "s3://logs/a/"), fields
    check_failure("cluster tier cold", REFUSED, "already uses TIERED")
    for options, expected in (("--log-group brokers", "log group brokers, s3://logs/a/"),
                              ("--no-log-bucket", "log group brokers"), ("--no-log-group", None)):
        DEV.klamm("cluster", "monitor", "cold", *options.split())
        assert read_fields("cold").get("broker logs") == expected, options
    DEV.klamm("cluster", "delete", "cold")
    progress = DEV.klamm("cluster", "tier", "dev").stderr
    assert all(step == broker for step, broker in re.findall(r"UPDATE_BROKER_(\d): broker (\d)", progress)), progress
    assert read_fields("dev")["storage mode"] == "TIERED"


if __name__ == "__main__":
    with Dev() as DEV:
        run([invalid_options_are_refused_by_name, an_express_cluster_has_a_cache_and_a_rebalancing_status,
             tiering_is_enabled_and_log_destinations_change_one_at_a_time])
