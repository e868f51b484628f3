"""`klamm replicator` as an operator uses it, and the commands of docs/guides/replicator.md."""
import contextlib
import json
import os
import pty
import re
import signal
import socket
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from guides import Guide
from harness import PATIENCE, ROOT, Klamm, Parts, cluster_request, long, run, until
from managed import Managed
from tls_test import Certificates

PASSWORD = "correct horse"
ESCAPE = "\x1b[2J\x9b"


def expect(k, code, line, *words):
    """Runs `klamm replicator` without a terminal, and returns all of its output."""
    done = subprocess.run([k.build / "klamm", "replicator", *line.split(), *words], env=k.env(), cwd=k.dir,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120 * PATIENCE)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def query(k, *words):
    return json.loads(k.klamm("replicator", *words, "-o", "json").stdout)


def list_roles(k):
    return [role["RoleName"] for role in k.client("iam").list_roles()["Roles"]]


class Background:
    """A `klamm replicator` command whose standard input is a terminal."""

    def __init__(self, k, line):
        self.log = k.dir / "command.txt"
        self.keyboard, terminal = pty.openpty()
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([k.build / "klamm", "replicator", *line.split()], env=k.env(),
                                            stdin=terminal, stdout=log, stderr=log)
        os.close(terminal)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.keyboard)
        if kind:
            print(self.log.read_text())

    def wait_for(self, text):
        until(lambda: text in self.log.read_text(), 30, f"the command prints '{text}'")

    def answer(self, text):
        self.wait_for("Type yes")
        os.write(self.keyboard, f"{text}\n".encode())

    def finish(self, code):
        assert self.process.wait(60 * PATIENCE) == code
        return self.log.read_text()


def check_secrets(k):
    certificates = Certificates(k.dir)
    certificates.make("client", "/CN=client")
    (k.dir / "password.txt").write_bytes(f"\ufeff{PASSWORD}\r\n".encode())
    (k.dir / "aws").write_text("[old]\naws_access_key_id = AKIAOLD\naws_secret_access_key = old-secret\n")
    expect(k, 0, "secret user --username alice --password-file password.txt")
    expect(k, 0, "secret identity --certificate client.crt --private-key client.key")
    expect(k, 0, "secret key --access-key aws --key-profile old")
    expect(k, 0, "secret ca --ca client.pem")
    assert "--replace" in expect(k, 1, "secret user --username bob --password-file password.txt")
    expect(k, 0, "secret user --replace --username bob --password-file password.txt")
    expect(k, 0, "secret user --replace --username eve --password-file password.txt --dry-run")
    expect(k, 5, "secret missing --replace --ca ca.pem")
    for line in ("", "--username a", "--ca ca.pem --username a", "--ca password.txt", "--certificate client.crt",
                 "--certificate client.crt --private-key ca.key", "--access-key aws", "--access-key="):
        expect(k, 2, f"secret wrong {line}")
    secrets = k.client("secretsmanager")
    values = {s["Name"]: secrets.get_secret_value(SecretId=s["ARN"])["SecretString"]
              for s in secrets.list_secrets()["SecretList"]}
    assert set(values) == {"user", "identity", "key", "ca"} and "PRIVATE KEY" not in values["ca"]
    assert json.loads(values["user"]) == {"username": "bob", "password": PASSWORD}
    assert json.loads(values["key"]) == {"accessKeyId": "AKIAOLD", "secretAccessKey": "old-secret"}


def check_refusals(k, sides):
    for code, text, line in (
            (2, "either --source CLUSTER", ""), (2, "requires --source-id", "--source-brokers a:1"),
            (2, "requires --source-region", f"{sides} --source-iam key"),
            (2, "only one of", f"{sides} --target-scram user --target-mtls identity"),
            (2, "latest or earliest", f"{sides} --start first"), (2, "on or off", f"{sides} --copy-acls no"),
            (2, "cannot be combined", "--request request.json --start earliest"),
            (5, "no cluster is named 'a'", "--source a --target b"), (5, "--role", f"{sides} --role missing"),
            (5, "secret does not exist", f"{sides} --source-scram missing"),
            (1, "not a valid regular expression", f"{sides} --topics ("),
            (1, '"username"', f"{sides} --source-scram key"), (0, "nothing was changed", f"{sides} --dry-run")):
        assert text in expect(k, code, f"create wrong {line}"), line
    assert not list_roles(k) and not query(k, "list")


def check_way_back(k, sides):
    """The replicator `first` copies between `sides`, with identical names."""
    back = re.sub("source|target", lambda side: "target" if side[0] == "source" else "source", sides)
    assert "requires --topic-names" in expect(k, 2, f"create back {back} --way-back on")
    for options, has_notice, expected in (
            (back, True, (True, False, False)), (f"{back} --copy-acls on", True, (True, False, True)),
            (f"{back} --way-back off", False, (None, True, True)), (sides, False, (None, True, True)),
            (f"{sides} --way-back on", False, (True, False, False))):
        output = expect(k, 0, f"create back {options} --topic-names identical --no-wait")
        flow = query(k, "describe", "back")["replicationInfoList"][0]
        topics = flow["topicReplication"]
        assert ("creating a way back" in output) == has_notice and flow["keepSourceCompression"], output
        assert flow.get("copyEarlyRecords", False) == has_notice, flow
        assert (flow.get("wayBack"), topics["copyTopicConfigurations"],
                topics["copyAccessControlListsForTopics"]) == expected, options
        expect(k, 0, "delete back")


def log_in(k, iam, *denied):
    """Returns the option for a new user who may do everything except these actions."""
    name = f"user-{os.urandom(4).hex()}"
    policy = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "NotAction": denied, "Resource": "*"}}
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=json.dumps(policy))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    with open(k.dir / "credentials", "a") as file:
        file.write(f"[{name}]\naws_access_key_id = {key['AccessKeyId']}\n"
                   f"aws_secret_access_key = {key['SecretAccessKey']}\n")
    return f"--profile {name}"


def check_permissions_of_check(k, sides):
    iam, credentials = k.client("iam"), (k.dir / "credentials").read_text()
    new = f"new {sides} --source-scram user"
    with_role = f"{new} --role {list_roles(k)[0]}"
    for action, refused in (("kafka:CreateReplicator", (new, with_role, "first")), ("iam:CreateRole", (new,)),
                            ("iam:PassRole", (new, with_role, "first")), ("secretsmanager:GetSecretValue", (new,))):
        user = log_in(k, iam, action)
        for line in (new, with_role, "first"):
            assert (action in expect(k, 1 if line in refused else 4, f"check {line} {user}")) == (line in refused)
    assert "were not checked" in expect(k, 0, f"create {new} --no-wait {log_in(k, iam, 'klamm:*')}")
    expect(k, 0, "delete new")
    (k.dir / "credentials").write_text(credentials)


def options_become_requests_that_the_aws_sdk_reads_back():
    """Without nodes, no process starts, so nothing connects to the two addresses."""
    with Parts() as k:
        k.start_klammd()
        sides = f"--source-brokers {k.network}.1.1:9096 --source-id AAAAAAAAAAAAAAAAAAAAAQ " \
                f"--target-brokers {k.network}.1.2:9094 --target-id AAAAAAAAAAAAAAAAAAAAAg"
        check_secrets(k)
        check_refusals(k, sides)
        expect(k, 0, f"create first {sides} --source-scram user --source-mechanism scram-sha-256 --source-ca ca "
               "--target-mtls identity --topics a{1,2} --topics b --exclude-groups c --copy-acls off --tag team=x "
               "--start Earliest --topic-names identical --compression zstd --offset-sync enhanced --no-wait")
        arn = query(k, "list")[0]["replicatorArn"]
        found = k.client().describe_replicator(ReplicatorArn=arn)
        flow = found["ReplicationInfoList"][0]
        assert flow["TopicReplication"] == {
            "TopicsToReplicate": ["a{1,2}", "b"], "TopicsToExclude": [], "CopyAccessControlListsForTopics": False,
            "CopyTopicConfigurations": True, "DetectAndCopyNewTopics": True, "StartingPosition": {"Type": "EARLIEST"},
            "TopicNameConfiguration": {"Type": "IDENTICAL"}}
        assert flow["ConsumerGroupReplication"]["ConsumerGroupsToExclude"] == ["c"]
        assert flow["TargetCompressionType"] == "ZSTD" and found["Tags"] == {"team": "x"}
        text = expect(k, 0, "describe", arn)
        for line in ("source login +SCRAM SHA256", "target login +mutual TLS", "offset sync +ENHANCED"):
            assert re.search(f"^{line}", text, re.M), text
        assert re.search("^lag +unknown$", expect(k, 0, "status first"), re.M)
        assert "CREATING" in expect(k, 1, "cutover first")
        check_way_back(k, sides)
        assert "no node is connected" in expect(k, 4, "check first")
        assert '"username"' in expect(k, 1, f"check new {sides} --source-scram key")
        check_permissions_of_check(k, sides)

        role, = list_roles(k)
        assert "replicator first-2" in expect(k, 0, f"create first-2 {sides} --role {role} --dry-run")
        assert "CREATING" in expect(k, 4, f"create first-2 {sides} --role {role} --timeout 0")
        expect(k, 5, "describe firs")
        expect(k, 1, "delete first --current-version K1")
        assert "kept the role" in expect(k, 0, "delete first")
        assert "DELETED" in expect(k, 0, "delete first-2") and not list_roles(k)
        assert "REPLICATOR_CREATED" in expect(k, 0, "events", arn)
    # The codes of the process itself are generated.
    codes = re.findall(r'"(\w+Error\.\w+)"', (ROOT / "controlplane/fleet/tasks/trouble.h").read_text())
    page = (ROOT / "docs/reference/replicator.md").read_text()
    assert codes and not [code for code in codes if f"`{code}`" not in page], codes


class ScriptedKlammd(Klamm):
    """Answers each status request with the next of `statuses`, and then repeats the last. A number is an HTTP error."""
    ARN = "arn:aws:kafka:us-east-1:123456789012:replicator/r/1"

    def __init__(self):
        super().__init__()
        (self.dir / "credentials").write_text("[default]\naws_access_key_id = a\naws_secret_access_key = b\n")
        self.statuses, self.changes = [], []
        answer = self.answer

        class Handler(BaseHTTPRequestHandler):
            def respond(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                result = answer(self.command, self.path.rsplit("/", 1)[1], json.loads(body or "{}"))
                self.send_response(result if isinstance(result, int) else 200)
                self.end_headers()
                self.wfile.write(json.dumps({} if isinstance(result, int) else result).encode())
            do_GET = do_POST = do_DELETE = respond

            def log_message(self, *_):
                pass
        self.server = ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def __exit__(self, *error):
        self.server.shutdown()
        self.server.server_close()
        super().__exit__(*error)

    def answer(self, method, route, body):
        if method != "GET":
            self.changes.append(f"{method} {body}")
            return {"id": 7, "resolved": [body]}
        if route == "status":
            return self.statuses.pop(0) if self.statuses[1:] else self.statuses[0]
        sides = [{"kafkaClusterAlias": name, "apacheKafkaCluster": {"bootstrapBrokerString": f"{name}:9092"}}
                 for name in ("west", "east")]
        return {"replicatorArn": self.ARN, "replicatorName": "r", "kafkaClusters": sides, "replicationInfoList": [
            {"sourceKafkaClusterAlias": "east", "targetKafkaClusterAlias": "west"}]}

    def play(self, statuses, code, command, options=""):
        self.statuses, self.changes = list(statuses), []
        output = expect(self, code, f"{command} {self.ARN} {options}")
        assert not set(output) & set("\x1b\x9b"), output
        return output


def make_status(phase, checked=7, **members):
    return {"fresh": True, "cutoverId": 7, **members,
            "cutover": {"id": checked, "phase": phase, "message": ESCAPE, "findings": [f"a finding{ESCAPE}"]}}


@long
def cutover_succeeds_only_on_a_fresh_verdict_of_its_own_check():
    with ScriptedKlammd() as k:
        doubtful = [make_status("READY", checked=6), make_status("READY", fresh=False), 503, 502]
        for status in doubtful:
            assert "can switch" not in k.play([status], 4, "cutover", "--timeout 0")
            assert k.changes == ["POST {}", "DELETE {}"]
        output = k.play([*doubtful, make_status("VERIFYING"), make_status("READY")], 0, "cutover", "--quiet-period 3")
        assert "VERIFYING" in output and "bootstrap.servers to west:9092" in output and "east.TOPIC" in output
        assert k.changes == ["POST {'quietSeconds': 3}", "DELETE {}"]
        assert "older release" in output and "too old" in k.play([make_status("READY")], 1, "cutover", "--full")
        ready = make_status("READY")
        ready["cutover"].update(full=False, topics=["a", "ab"], warnings=[f"a risk{ESCAPE}"])
        output = k.play([ready], 0, "cutover", "--topics a.* --groups= --accept partitions")
        assert "producers of a, ab" in output and "warning: a risk" in output and "groups that" not in output, output
        assert k.changes[0] == "POST {'topics': ['a.*'], 'groups': [], 'accept': ['partitions']}"
        assert "- a finding" in k.play([make_status("FAILED")], 1, "cutover") and k.changes[1:] == ["DELETE {}"]
        assert "replaced" in k.play([make_status("READY", checked=8, cutoverId=8)], 1, "cutover")
        assert k.changes == ["POST {}"]

        k.statuses, k.changes = [make_status("WAITING_FOR_LAG")], []
        with Background(k, f"cutover {k.ARN}") as command:
            command.wait_for("WAITING_FOR_LAG")
            command.process.send_signal(signal.SIGINT)
            assert "do not switch" in command.finish(1) and k.changes[1:] == ["DELETE {}"]


@long
def text_from_clusters_is_safe_and_only_shown_problems_are_resolved():
    def make_problem(topic, token):
        return {"code": "ReplicationError.RecordTooLarge", "message": ESCAPE, "topic": topic, "partition": 0,
                "token": token}
    with ScriptedKlammd() as k:
        status = {"fresh": True, "problemCount": 5, "source": {"clusterId": ESCAPE}, "topics": [{"name": ESCAPE}],
                  "problems": [make_problem("a'; b", "1"), make_problem("t", "2"), {"code": "New.Code"}]}
        output = k.play([status], 0, "status")
        assert "--topic 'a'\\''; b' --partition 0" in output and "2 more problems" in output, output
        assert "No problems" not in k.play([{"fresh": False}], 0, "status")
        assert "--yes" in k.play([status], 2, "resolve", "--topic t") and not k.changes
        k.play([status], 1, "resolve", "--topic t --partition 1 --yes")
        k.play([{**status, "fresh": False}], 1, "resolve", "--topic t --yes")
        k.play([status], 0, "resolve", "--topic t --yes")
        assert k.changes == ["POST {'topic': 't', 'token': '2'}"]


class Installation(Managed):
    def prepare(self):
        with open(self.dir / "klammd.yaml", "a") as config:
            config.write("produce_records: true\nread_records: true\n")


def produce(k, cluster, topic, *values):
    for value in values:
        k.klamm("topic", "produce", cluster, topic, "--partition", "0", "--value", value)


def wait_for_values(k, cluster, topic, *expected):
    def read():
        done = k.klamm("topic", "read", cluster, topic, "--from", "earliest", "-o", "json", ok=False)
        return [record["value"] for record in json.loads(done.stdout)["records"]] if not done.returncode else []
    until(lambda: len(read()) >= len(expected), 30, f"{expected} in {topic} of {cluster}", 0.2)
    assert read() == list(expected), read()


def check_resolution(k):
    """A record that is too large for the target stops its partition until the operator gives it up."""
    k.klamm("topic", "update", "standby", "payments", "--config", "max.message.bytes=1000")
    produce(k, "orders", "payments", os.urandom(2000).hex(), "after")
    line = until(lambda: re.search("klamm replicator (resolve .*)", expect(k, 0, "status outbound")), 30,
                 "the status offers a resolution", 0.2)[1]
    assert "RecordTooLarge" in expect(k, 4, "cutover outbound --quiet-period 1 --timeout 5")
    assert "loss would be accepted" in expect(k, 0, f"{line} --dry-run")
    for answer, code in (("no", 1), ("yes", 0)):
        with Background(k, line) as command:
            command.answer(answer)
            assert "never reaches the target" in command.finish(code)
    wait_for_values(k, "standby", "payments", "one", "two", "three", "after")


def check_update(k):
    before = query(k, "describe", "outbound")
    expect(k, 0, "update outbound --exclude-groups test-.*")
    after = query(k, "describe", "outbound")
    before["replicationInfoList"][0]["consumerGroupReplication"]["consumerGroupsToExclude"] = ["test-.*"]
    assert after["replicationInfoList"] == before["replicationInfoList"]
    assert "already has" in expect(k, 0, "update outbound --exclude-groups test-.*")
    expect(k, 0, "update outbound --exclude-groups=")
    expect(k, 2, "update outbound")
    flow = k.aws("describe-replicator", "--replicator-arn", after["replicatorArn"])["ReplicationInfoList"][0]
    assert flow["TopicReplication"]["TopicsToExclude"] == ["scratch-.*"]
    assert flow["ConsumerGroupReplication"]["ConsumerGroupsToExclude"] == []


def check_cutover_survives_klammd(k):
    with Background(k, "cutover outbound --quiet-period 5") as command:
        command.wait_for("WAITING_FOR_PRODUCERS")
        k.kill("klammd")
        command.wait_for("waiting for klammd")
        k.start_klammd()
        assert "Clients can switch to standby now" in command.finish(0)
    assert "cutoverId" not in query(k, "status", "outbound")


def check_completion(k):
    script = '. <(klamm completion bash); COMP_WORDS=(klamm replicator status out); COMP_CWORD=3; _klamm; ' \
             'echo "${COMPREPLY[@]}"'
    environment = {**k.env(), "PATH": f"{k.build.resolve()}:{os.environ['PATH']}"}
    assert subprocess.check_output(["bash", "-c", script], env=environment, text=True) == "outbound\n"


@long
def the_guide_for_a_second_site_works():
    with Installation() as k, Guide("docs/guides/replicator.md", k) as guide:
        k.create("standby")
        k.klamm("topic", "create", "orders", "payments", "--partitions", "1")
        produce(k, "orders", "payments", "one", "two")
        guide.follow("Keep a second site")
        wait_for_values(k, "standby", "payments", "one", "two")
        for heading in ("Watch a replicator", "Fail over"):
            guide.follow(heading)
        produce(k, "standby", "payments", "three")
        guide.follow("Fail back")
        wait_for_values(k, "orders", "payments", "one", "two", "three")
        guide.follow("Choose what is copied")
        for check in (check_update, check_cutover_survives_klammd, check_completion):
            check(k)
        expect(k, 0, "delete return")
        check_resolution(k)
        expect(k, 0, "delete outbound")

        for cluster in ("orders", "standby"):
            k.klamm("topic", "create", cluster, "clicks", "--partitions", "1")
            produce(k, cluster, "clicks", f"at {cluster}")
        guide.follow("Run two active sites")
        flow = query(k, "describe", "east-west")["replicationInfoList"][0]
        wait_for_values(k, "standby", f"{flow['sourceKafkaClusterAlias']}.clicks", "at orders")
        wait_for_values(k, "orders", f"{flow['targetKafkaClusterAlias']}.clicks", "at standby")
        guide.follow("Delete a replicator")
        assert len(list_roles(k)) == 1


def check_external_login(k):
    """`orders` plays an external cluster, as Amazon MSK would be: with IAM, and with a wrong cluster ID."""
    cluster_id = query(k, "status", "own")["source"]["clusterId"]
    brokers = k.klamm("bootstrap", "orders", "--kind", "iam").stdout.strip()
    expect(k, 0, "secret ca --ca klammd/pki/ca.crt")
    (k.dir / "wrong").write_text("[default]\naws_access_key_id = AKIATEST\naws_secret_access_key = wrong\n")
    expect(k, 0, "secret key --access-key wrong")
    options = f"--target standby --source-brokers {brokers} --source-iam key --source-region us-east-1 " \
              "--source-ca ca --start earliest"
    with Background(k, f"create external {options} --source-id {cluster_id}") as command:
        command.wait_for("Authentication with the source cluster failed")
        assert "--replace" in expect(k, 0, "status external")
        expect(k, 0, "secret key --replace --access-key credentials")
        command.finish(0)
    alias = query(k, "describe", "external")["replicationInfoList"][0]["sourceKafkaClusterAlias"]
    wait_for_values(k, "standby", f"{alias}.payments", "one")
    output = expect(k, 1, f"create mistaken {options} --source-id AAAAAAAAAAAAAAAAAAAAAQ")
    assert "SourceApacheClusterIdInvalid" in output and cluster_id in output, output
    expect(k, 0, "delete mistaken")


class SecuredInstallation(Installation):
    def create(self, name):
        request = {**cluster_request(name), "ClientAuthentication": {"Sasl": {"Iam": {"Enabled": True}}},
                   "EncryptionInfo": {"EncryptionInTransit": {"ClientBroker": "TLS", "InCluster": True}}}
        self.client().create_cluster(**request)
        self.klamm("wait", name)
        return self.klamm("bootstrap", name, "--kind", "iam").stdout.strip()


@long
def the_generated_role_allows_everything_that_a_replicator_does():
    with SecuredInstallation() as k:
        k.create("standby")
        k.klamm("topic", "create", "orders", "payments", "--partitions", "1")
        k.klamm("acl", "add", "orders", "--principal", "alice", "--operation", "READ", "--topic", "payments")
        produce(k, "orders", "payments", "one")
        k.klamm("group", "reset", "orders", "billing", "--topic", "payments", "--to", "latest")
        expect(k, 0, "create own --source orders --target standby --start earliest --topic-names identical")
        wait_for_values(k, "standby", "payments", "one")
        k.klamm("topic", "update", "orders", "payments", "--partitions", "2")
        k.klamm("topic", "update", "orders", "payments", "--config", "retention.ms=987654321")
        until(lambda: "987654321" in k.klamm("topic", "describe", "standby", "payments").stdout, 60,
              "the configuration is copied", 0.5)
        result = query(k, "cutover", "own", "--quiet-period", "1")
        assert result["cutover"]["partitions"] == 2 and result["cutover"]["groups"] == 1, result
        assert "alice" in k.klamm("acl", "list", "standby").stdout
        assert "payments" in k.klamm("group", "describe", "standby", "billing").stdout
        check_external_login(k)


@long
def a_node_checks_the_clusters_and_keeps_nothing():
    with SecuredInstallation() as k, socket.create_server(("127.0.0.1", 0)) as silent:
        k.create("standby")
        k.klamm("topic", "create", "orders", "payments", "--partitions", "1")
        produce(k, "orders", "payments", "one" * 200)
        options = "--source orders --target standby --start earliest --topic-names identical"
        assert query(k, "check", "own", *options.split())["findings"] == []
        assert "matches no topic" in expect(k, 0, f"create own {options} --topics a,b --dry-run")
        assert not list_roles(k)
        assert k.klamm("replicator", "create", "own", *options.split()).stdout.startswith("arn:")
        wait_for_values(k, "standby", "payments", "one" * 200)
        assert query(k, "check", "own")["findings"] == []
        assert "The replicator own copies it" in expect(k, 1, f"check again {options}")
        assert "matches no group" in expect(k, 0, "update own --exclude-groups a,b")
        expect(k, 0, "delete own")
        assert "copies again" in expect(k, 1, f"check again {options}")

        broker = f"127.0.0.1:{silent.getsockname()[1]}"
        external = f"--target standby --source-id AAAAAAAAAAAAAAAAAAAAAQ --source-brokers {broker}"
        assert "cannot be reached" in expect(k, 0, f"create slow {external} --dry-run")
        with Background(k, f"create slow {external}{f',{broker}' * 9} --dry-run") as command:
            check_session_is_only_for_brokers(k)
            assert "Not examined" in command.finish(0)
        until(lambda: not list(k.dir.glob("agents/*/processes/*/replicator")), 30, "the checks are removed")


def check_session_is_only_for_brokers(k):
    def read_session():
        with contextlib.suppress(FileNotFoundError):  # an earlier check is being removed
            for path in k.dir.glob("agents/*/processes/*/replicator/files/spec.json"):
                return json.loads(path.read_text())["check"]["target"]["sasl"]
    with open(k.dir / "credentials", "a") as file:
        file.write("[node]\naws_access_key_id = {accessKeyId}\naws_secret_access_key = {secretAccessKey}\n"
                   "aws_session_token = {sessionToken}\n".format(**until(read_session, 30, "the check starts")))
    assert "HTTP 403" in expect(k, 1, "list --profile node")


if __name__ == "__main__":
    run([options_become_requests_that_the_aws_sdk_reads_back, cutover_succeeds_only_on_a_fresh_verdict_of_its_own_check,
         text_from_clusters_is_safe_and_only_shown_problems_are_resolved, the_guide_for_a_second_site_works,
         the_generated_role_allows_everything_that_a_replicator_does, a_node_checks_the_clusters_and_keeps_nothing])
