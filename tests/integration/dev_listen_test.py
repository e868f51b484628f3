"""The listen options and variables of `klamm dev`. tests/containers/service_test.py covers --listen 0.0.0.0."""
import os
import subprocess
from unittest.mock import patch

from harness import Dev, cluster_request, run

SECRET = "a#b=c;d'e\"f$g/h+i\\"
KEY = {"KLAMM_DEV_ACCESS_KEY_ID": "mine", "KLAMM_DEV_SECRET_ACCESS_KEY": SECRET}


def run_with_variables(command, variables):
    return subprocess.run(command, env=variables, capture_output=True, text=True, timeout=300, check=False)


def run_beside(dev, *words):
    """Runs `klamm` as `docker exec` does."""
    return run_with_variables([dev.build / "klamm", *words], {"KLAMM_DEV_DATA_DIR": str(dev.dir)})


def assert_refused(dev, message, *options, **variables):
    done = run_with_variables([*dev.command(), "--once", *options], variables)
    assert done.returncode == 2 and message in done.stderr and SECRET not in done.stderr, done


def brokers_share_an_address_and_advertise_a_name():
    with Dev(start=False) as dev:
        address, name = f"{dev.network}.0.9", f"{dev.network}.0.10"  # nothing listens at the second
        dev.endpoint = f"http://{address}:{dev.port}"
        dev.options = ("--listen", address)
        with patch.dict(os.environ, KEY, KLAMM_DEV_ADVERTISE=name, KLAMM_DEV_LISTEN="overridden"):
            dev.start()
        assert dev.bootstrap == f"{name}:20048,{name}:20064,{name}:20080", dev.bootstrap
        assert "written and read back" in dev.shown("record") and "warning" not in dev.output.read_text()
        assert (dev.dir / "secret").read_text() == SECRET + "\n"
        assert run_beside(dev, "dev", "--check").returncode == 0
        dev.client().create_cluster(**cluster_request("other"))
        dev.client().delete_cluster(ClusterArn=dev.arn)
        assert run_beside(dev, "wait", "dev", "--for", "deleted").returncode == 0
        assert run_beside(dev, "wait", "other").returncode == 0
        assert dev.stop() == 0
        assert run_beside(dev, "dev", "--check").returncode == 1
        assert_refused(dev, "must include 20000-20191", "--broker-ports", "20100-20999")
        assert_refused(dev, "would not reach the existing brokers", "--listen", "0.0.0.0", "--advertise", name)
        again = run_with_variables([*dev.command(), "--once"], {})
        assert again.returncode == 0 and "klamm is up" in again.stdout and "being created" not in again.stdout, again


def a_loopback_directory_ignores_aws_keys_and_keeps_its_mode():
    with patch.dict(os.environ, AWS_ACCESS_KEY_ID="real", AWS_SECRET_ACCESS_KEY=SECRET), Dev() as dev:
        assert SECRET not in (dev.dir / "credentials").read_text()
        assert dev.bootstrap.startswith(f"{dev.network}.1.11:9092") and "warning" not in dev.output.read_text()
        assert dev.stop() == 0
        assert_refused(dev, "created without --listen", "--listen", "127.0.0.1")


def wrong_settings_are_refused_by_name():
    with Dev(start=False) as dev:
        assert_refused(dev, "--listen: ", "--listen", "127.0.0.1:9198")
        for name in "", "0.0.0.0", "localhost:9092":
            assert_refused(dev, "--advertise: ", "--advertise", name)
        for ports in "20000", "20000-20010", "65500-65700", f"{dev.port}-{dev.port + 200}":
            assert_refused(dev, "--broker-ports: ", "--broker-ports", ports)
        assert_refused(dev, "12 brokers need 240 ports", "--listen", "127.0.0.1", "--brokers", "12")
        assert_refused(dev, "must be true or false", KLAMM_DEV_SECURE="maybe")
        assert_refused(dev, "CRLF", KLAMM_DEV_ADVERTISE="localhost\r")
        assert_refused(dev, "set both", KLAMM_DEV_SECRET_ACCESS_KEY=SECRET)
        for secret in "test", SECRET + "\r":
            assert_refused(dev, "16 to 256", **KEY | {"KLAMM_DEV_SECRET_ACCESS_KEY": secret})


if __name__ == "__main__":
    run([brokers_share_an_address_and_advertise_a_name, a_loopback_directory_ignores_aws_keys_and_keeps_its_mode,
         wrong_settings_are_refused_by_name])
