"""Keys that a released version shared with a removed node are revoked, and its agents survive a CA rotation.
KLAMM_RELEASED is the directory of the released version's programs."""
import json
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import BUILD, ZONES, run, state_of, until
from node_keys_test import files_on, is_admitted, keys_on, remove_node, revoked_in
from rolling_test import Installation
from secured_test import active, request, tls, ways
from service_test import Traffic


def shared_keys_are_replaced_and_revoked_under_load():
    with Installation() as parts:
        parts.start()
        arn, _ = active(parts, **request("orders"))
        parts.start_agent("b", "spare")
        remove_node(parts, "agent-b")
        until(lambda: len(files_on(parts, "spare")) == 2 and state_of(parts.client(), arn) == "ACTIVE", 60, "ACTIVE")
        shared = keys_on(parts, "agent-b")
        assert shared == keys_on(parts, "spare"), "the released version has given the replacement the same keys"
        config = tls(parts, ways(parts, arn)["Tls"])
        bootstrap = config.pop("bootstrap.servers")
        host = next(b for b in bootstrap.split(",") if b.startswith(f"{parts.network}.1.")).split(":")[0]
        parts.broker_program = BUILD / "klamm-broker"
        with Traffic(bootstrap, **config):
            parts.replace("klammd", BUILD)
            until(lambda: all(shared <= revoked_in(files) for files in files_on(parts, "agent-[ac]")), 40, "revoked")
            assert not shared & keys_on(parts, "spare")
            parts.replace("agent-a", BUILD)
            parts.klamm("cluster", "reboot", "orders", "1")  # the first broker that enforces the list
        assert not is_admitted(files_on(parts, "agent-b", "broker-*")[0], host)
        assert is_admitted(files_on(parts, "spare", "broker-*")[0], host)


def older_agents_delay_the_retirement_and_stay_connected():
    with Installation() as parts:
        parts.start()
        arn, _ = active(parts, **request("orders"))
        config = tls(parts, ways(parts, arn)["Tls"])

        def status():
            return json.loads(parts.klamm("ca", "status", "-o", "json").stdout)

        def only_old_agents_are_awaited():
            now = status()
            reasons = ["too old" in wait["reason"] for wait in now["waitingFor"]]
            return now["state"] == "REISSUING" and reasons == [True] * len(ZONES)

        with Traffic(config.pop("bootstrap.servers"), **config):
            parts.replace("klammd", BUILD)
            parts.klamm("ca", "rotate", "--timeout", "0")
            until(only_old_agents_are_awaited, 40, "the brokers have moved", 0.2)
            assert parts.klamm("ca", "retire", ok=False).returncode == 1
            parts.replace("klammd", BUILD)  # the agents connect again, with the old CA as their only anchor
            for zone in ZONES:
                parts.replace(f"agent-{zone}", BUILD)
            until(lambda: status()["state"] == "OVERLAP", 40, "OVERLAP", 0.2)


if __name__ == "__main__":
    run([shared_keys_are_replaced_and_revoked_under_load, older_agents_delay_the_retirement_and_stay_connected],
        together=2)
