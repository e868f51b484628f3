#!/usr/bin/env python3
"""Runs the object store client against MinIO and SeaweedFS. Ends with `N passed, N failed`.

    contract_test.py PROGRAM [SERVER...]

PROGRAM is built from contract.c. A SERVER is minio, minio-tls or seaweedfs; the default is all of them."""
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

from servers import SECRET_KEY, Proxy, Server, create_environment, run_minio, run_seaweedfs, write_credentials

CHECKS_SECONDS = 900


@dataclass
class Client:
    program: str
    server: Server

    @property
    def home(self) -> Path:
        return self.server.credentials_file.parent

    def run_command(self, command: str, **overrides: object) -> str:
        options = {"endpoint": self.server.endpoint, "bucket": self.server.bucket, "region": self.server.region,
                   "credentials_file": self.server.credentials_file, "ca_file": self.server.ca_file or "",
                   "timeout_ms": 60000, **overrides}
        done = subprocess.run([self.program, command, *(f"{name}={value}" for name, value in options.items())],
                              env=create_environment(self.home), check=False, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=CHECKS_SECONDS)
        assert done.returncode == 0, done.stdout
        assert SECRET_KEY not in done.stdout, done.stdout
        return done.stdout

    def expect_results(self, error: str, text: str = "", calls: str = "put,get,list,delete",
                       **overrides: object) -> None:
        """Checks that each of the calls has this result."""
        lines = self.run_command("probe", calls=calls, **overrides).splitlines()
        assert len(lines) == len(calls.split(",")), lines
        assert all(line.split()[0] == error and text in line for line in lines), "\n".join(lines)


def the_shared_checks_pass(client: Client) -> None:
    client.run_command("checks")
    sizes = client.server.list_objects("checks/")
    assert [size for key, size in sizes.items() if key.endswith("/large")] == [(9 << 20) + 17], sizes


def the_server_applies_encryption_and_storage_classes(client: Client) -> None:
    client.run_command("checks", encryption="aws:kms")
    for encryption in ("AES256", "aws:kms"):
        client.expect_results("OK", calls="doctor", encryption=encryption, storage_class="REDUCED_REDUNDANCY")
    client.expect_results("IO", "storage class", calls="doctor", storage_class="UNKNOWN")


def a_wrong_secret_is_named(client: Client) -> None:
    file = write_credentials(client.home / "wrong-secret", secret_key="not-the-secret")
    client.expect_results("UNAUTHENTICATED", "check the secret access key", credentials_file=file)


def an_unknown_key_is_named(client: Client) -> None:
    file = write_credentials(client.home / "unknown-key", access_key="unknown")
    client.expect_results("UNAUTHENTICATED", "does not know the access key ID", credentials_file=file)


def a_missing_bucket_is_unreachable(client: Client) -> None:
    client.expect_results("UNREACHABLE", "the bucket does not exist", bucket="missing")


def a_missing_bucket_is_unreachable_until_a_put_creates_it(client: Client) -> None:
    """SeaweedFS creates a bucket when an administrator first writes to it."""
    client.expect_results("UNREACHABLE", "the bucket does not exist", calls="get,list,delete", bucket="missing")
    client.expect_results("OK", bucket="missing")


def a_wrong_region_is_named(client: Client) -> None:
    client.expect_results("UNREACHABLE", "check the region", region="eu-west-1")


def network_faults_end_in_errors(client: Client) -> None:
    with Proxy(client.server.port, delay=0.25) as proxy:
        began = time.monotonic()
        client.expect_results("OK", endpoint=proxy.endpoint)
        assert proxy.requests == 4 and time.monotonic() - began >= 4 * proxy.delay
        proxy.delay = 0
        proxy.hang()
        client.expect_results("TIMEOUT", "gave up after 4 attempts", endpoint=proxy.endpoint, timeout_ms=100)
        proxy.refuse()
        client.expect_results("UNREACHABLE", "the connection failed", endpoint=proxy.endpoint)
        proxy.forward()
        client.expect_results("OK", endpoint=proxy.endpoint)


def an_untrusted_certificate_is_refused(client: Client) -> None:
    client.expect_results("UNREACHABLE", "TLS certificate was rejected", ca_file="")


def a_certificate_for_another_name_is_refused(client: Client) -> None:
    client.expect_results("UNREACHABLE", "TLS certificate was rejected",
                          endpoint=f"https://localhost:{client.server.port}")


def a_missing_ca_file_is_named(client: Client) -> None:
    client.expect_results("UNREACHABLE", "CA file for TLS cannot be read", ca_file=client.home / "missing")


Test = Callable[[Client], None]
COMMON: list[Test] = [the_shared_checks_pass, a_wrong_secret_is_named, an_unknown_key_is_named]
SERVERS: dict[str, tuple[Callable[[], AbstractContextManager[Server]], list[Test]]] = {
    "minio": (run_minio, [*COMMON, a_missing_bucket_is_unreachable, a_wrong_region_is_named,
                          network_faults_end_in_errors]),
    "minio-tls": (lambda: run_minio(tls=True), [*COMMON, an_untrusted_certificate_is_refused,
                                                a_certificate_for_another_name_is_refused, a_missing_ca_file_is_named,
                                                the_server_applies_encryption_and_storage_classes]),
    "seaweedfs": (run_seaweedfs, [*COMMON, a_missing_bucket_is_unreachable_until_a_put_creates_it,
                                  network_faults_end_in_errors]),
}


def run_test(name: str, test: Test, client: Client) -> bool:
    try:
        test(client)
    except Exception:
        print(f"FAIL  {name}: {test.__name__}\n{traceback.format_exc()}", flush=True)
        return False
    print(f"ok    {name}: {test.__name__}", flush=True)
    return True


def main() -> int:
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(SERVERS):
        sys.exit(__doc__)
    results: list[bool] = []
    for name in sys.argv[2:] or SERVERS:
        start, tests = SERVERS[name]
        try:
            with start() as server:
                results += [run_test(name, test, Client(sys.argv[1], server)) for test in tests]
        except Exception:
            print(f"FAIL  {name}\n{traceback.format_exc()}", flush=True)
            results.append(False)
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
