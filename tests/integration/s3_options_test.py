"""A proxy, server-side encryption, a storage class and temporary credentials. Every service is a local mock."""
import base64
import json
import os
import re
import socket
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import patch
from urllib.parse import parse_qs

from harness import ROOT, long, run, until
from managed_objects import Stored, create_topic, produce
from object_scrub_test import READS, list_losses
from object_stores import set_object_store
from tiered import TieredCluster
from tiered_test import consume, log_of, number, start_topic

sys.path.insert(0, str(ROOT / "tests/objects"))
from memory_store import MemoryStore, make_error  # noqa: E402

PASSWORD = "proxy-password"
LIFETIME = timedelta(seconds=10)


class Services(MemoryStore):
    """The store, its proxy, STS and a container endpoint. Only the proxy reaches `endpoint`, where nothing listens."""

    def __init__(self):
        super().__init__()
        self.closed = socket.socket()
        self.closed.bind(("127.0.0.1", 0))
        self.endpoint = f"http://127.0.0.1:{self.closed.getsockname()[1]}"
        self.proxy = f"http://user:{PASSWORD}@127.0.0.1:{self.port}"
        self.tokens, self.writes = [], []
        self.issues_keys = self.encrypts = True

    def __exit__(self, *details):
        self.closed.close()
        super().__exit__(*details)

    def issue_key(self, token, is_sts):
        if not self.issues_keys:
            return make_error("InternalError")
        self.tokens.append(token)
        fields = {"AccessKeyId": f"KEY{len(self.tokens)}", "SecretAccessKey": "temporary-secret",
                  "SessionToken" if is_sts else "Token": "session",
                  "Expiration": (datetime.now(UTC) + LIFETIME).isoformat()}
        text = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        for parent in ("Credentials", "AssumeRoleWithWebIdentityResult", "AssumeRoleWithWebIdentityResponse"):
            text = f"<{parent}>{text}</{parent}>"
        return 200, (text if is_sts else json.dumps(fields)).encode(), {}

    def execute(self, method, key, query, headers, body):
        if key == "container-key":
            return self.issue_key(headers["Authorization"], is_sts=False)
        if headers["Proxy-Authorization"] != "Basic " + base64.b64encode(f"user:{PASSWORD}".encode()).decode():
            return 407, b"", {}
        if key == "sts":
            return self.issue_key(parse_qs(body.decode())["WebIdentityToken"][0], is_sts=True)
        status, data, reply = super().execute(method, key, query, headers, body)
        if method == "PUT":
            self.writes.append((key, len(body), headers))
            if self.encrypts:
                reply["x-amz-server-side-encryption"] = headers["X-Amz-Server-Side-Encryption"]
        return status, data, reply

    def find_newest_key(self):
        """The number of the newest key with which a broker has uploaded records."""
        return max((int(re.search(r"Credential=KEY(\d+)/", headers["Authorization"])[1])
                    for key, _, headers in list(self.writes) if key.endswith(".segment")), default=0)

    def check_writes(self):
        classes = set()
        for key, size, headers in list(self.writes):
            assert headers["X-Amz-Server-Side-Encryption"] == "aws:kms", key
            assert headers["X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"] == "alias/kafka", key
            is_cold = (key.endswith(".segment") and size >= 128 << 10) or key.startswith("klamm-probe-")
            assert headers["X-Amz-Storage-Class"] == ("STANDARD_IA" if is_cold else None), (key, size)
            classes.add((key.rpartition(".")[2], is_cold))
        assert ("segment", True) in classes, classes


def set_aws_variables(**variables):
    """Returns a context in which new processes have these AWS settings, and none of the user's."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "KLAMM_CRED"))}
    return patch.dict(os.environ, clear=True, **inherited, **variables, AWS_SHARED_CREDENTIALS_FILE=os.devnull,
                      AWS_CONFIG_FILE=os.devnull, AWS_EC2_METADATA_DISABLED="true")


def standalone_brokers_use_a_container_endpoint():
    with Services() as s, set_aws_variables(
            AWS_CONTAINER_CREDENTIALS_FULL_URI=f"http://127.0.0.1:{s.port}/v1/container-key",
            AWS_CONTAINER_AUTHORIZATION_TOKEN="task-token"), TieredCluster({
                "klamm.remote.endpoint": s.endpoint, "klamm.remote.bucket": "b", "klamm.remote.proxy": s.proxy,
                "klamm.remote.server.side.encryption": "aws:kms", "klamm.remote.kms.key.id": "alias/kafka",
                "klamm.remote.storage.class": "STANDARD_IA"}) as c:
        start_topic(c)
        assert number(consume(c, 3500)) == list(range(3500))
        s.check_writes()
        assert set(s.tokens) == {"task-token"}
        assert not re.search(f"{PASSWORD}|task-token|temporary-secret", "".join(map(log_of, c.brokers)))


class Archive(MemoryStore):
    archived = None

    def read_object(self, key, *rest):
        return make_error("InvalidObjectState") if key == self.archived else super().read_object(key, *rest)


def an_archived_object_is_reported_and_kept_until_it_can_be_read():
    with Archive() as s, set_aws_variables(AWS_ACCESS_KEY_ID="key", AWS_SECRET_ACCESS_KEY="secret"), TieredCluster(
            {**READS, "klamm.remote.endpoint": f"http://127.0.0.1:{s.port}", "klamm.remote.bucket": "b"}) as c:
        start_topic(c)
        s.archived = key = min(key for key in list(s.objects) if key.endswith(".segment"))
        until(lambda: any(key in reason for reason in list_losses(c)), 30, "the object is reported")
        assert any("is archived" in log_of(node) for node in c.brokers)
        s.archived = None
        until(lambda: not list_losses(c), 30, "the report ends")
        assert key in s.objects and number(consume(c, 3500)) == list(range(3500))


def list_store_findings(k):
    findings = json.loads(k.klamm("doctor", "-o", "json", ok=False).stdout)["findings"]
    return [text for text in map(json.dumps, findings) if "object-store" in text and "cannot use" in text]


@long
def klammd_hands_out_the_credentials_of_a_web_identity():
    with Services() as s, Stored() as k:
        token = k.dir / "web-identity"
        token.write_text("first-token")
        set_object_store(k.config, endpoint=s.endpoint, bucket="b", proxy=s.proxy, temporary_credentials="true",
                         server_side_encryption="aws:kms", kms_key_id="alias/kafka", storage_class="STANDARD_IA")
        with set_aws_variables(AWS_WEB_IDENTITY_TOKEN_FILE=str(token), AWS_ROLE_ARN="arn:aws:iam::1:role/kafka",
                               AWS_ENDPOINT_URL_STS=f"{s.endpoint}/v1/sts"):
            k.start_klammd()
        k.start_nodes()
        arn = k.create_express("orders")
        k.wait_state(arn)
        servers, pids = k.servers(arn), k.pids(arn)
        create_topic(servers, "t")

        def uploads_with(key):
            produce(servers, "t", 10)
            return s.find_newest_key() >= key

        s.issues_keys = False
        until(lambda: "object_store_credentials_unavailable" in k.log("klammd"), 30, "the outage is logged", 0.2)
        uploads = sum(key.endswith(".segment") for key, _, _ in list(s.writes))
        produce(servers, "t", 100)
        until(lambda: sum(key.endswith(".segment") for key, _, _ in list(s.writes)) > uploads, 30,
              "an upload with the old key", 0.2)
        token.write_text("second-token")
        next_key, s.issues_keys = len(s.tokens) + 1, True
        until(lambda: uploads_with(next_key), 60, "an upload with a new key", 0.5)
        assert s.tokens[0] == "first-token" and s.tokens[-1] == "second-token" and k.pids(arn) == pids

        assert not list_store_findings(k)
        s.check_writes()
        s.encrypts = False
        findings = list_store_findings(k)
        assert findings and all("object_store.server_side_encryption" in text for text in findings), findings
        holders = subprocess.run(["grep", "-rlE", "-D", "skip", f"{PASSWORD}|temporary-secret|second-token",
                                  *(k.dir / name for name in ("agents", "logs", "klammd"))],
                                 capture_output=True, text=True, check=True).stdout.split()
        assert {Path(path).name for path in holders} == {"wanted.json", "server.properties",
                                                         "object-store-credentials"}, holders
        assert all(Path(path).stat().st_mode & 0o007 == 0 for path in holders)


if __name__ == "__main__":
    run([standalone_brokers_use_a_container_endpoint, an_archived_object_is_reported_and_kept_until_it_can_be_read,
         klammd_hands_out_the_credentials_of_a_web_identity])
