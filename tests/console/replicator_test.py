"""The console's replicator screens, in Chromium against `klamm dev` with two clusters."""
import json
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from browser import Browser, Page
from harness import Dev, run, until
from pages import MARKUP, check_appearance, choose, confirm, list_buttons, make_link, open_console

DEV: Dev
BROWSER: Browser
ROLE: str
SETTINGS = ("KafkaClusters", "ReplicationInfoList", "ReplicatorDescription", "ServiceExecutionRoleArn")


def create_role() -> str:
    def make_policy(**statement: object) -> str:
        return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})
    iam = DEV.client("iam")
    trust = make_policy(Principal={"Service": "kafka.amazonaws.com"}, Action="sts:AssumeRole")
    arn = iam.create_role(RoleName="copier", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="copier", PolicyName="secrets",
                        PolicyDocument=make_policy(Action="secretsmanager:GetSecretValue", Resource="*"))
    return arn


def describe(name: str) -> dict | None:
    found = DEV.client().list_replicators(ReplicatorNameFilter=name)["Replicators"]
    return DEV.client().describe_replicator(ReplicatorArn=found[0]["ReplicatorArn"]) if found else None


def wait_until_running(name: str) -> dict:
    return until(lambda: (r := describe(name)) and r["ReplicatorState"] == "RUNNING" and r, 60, f"{name} runs", 0.2)


@contextmanager
def run_replicator(name: str, *options: str) -> Iterator[str]:
    """Yields the ARN of a replicator for the new topic `name`."""
    DEV.klamm("topic", "create", "dev", name, "--partitions", "1")
    yield DEV.klamm("replicator", "create", name, "--source", "dev", "--target", "standby", "--role", ROLE,
                    "--topics", name, "--start", "earliest", "--topic-names", "identical", *options).stdout.strip()
    DEV.klamm("replicator", "delete", name)


def read_card(page: Page, title: str) -> str:
    return str(page.until(f"document.querySelector('.card[aria-label=\"{title}\"]')?.innerText"))


def submit(page: Page, verb: str) -> None:
    page.click("dialog button", verb)
    page.until("!document.querySelector('dialog[open]')")


def a_replicator_is_created_edited_and_deleted() -> None:
    DEV.klamm("topic", "create", "dev", "orders")
    DEV.klamm("topic", "produce", "dev", "orders", "--value", "first")
    with open_console(BROWSER, make_link(DEV), "#/replicators") as page:
        page.click("button", "Create replicator")
        for name, text in (("name", "second-site"), ("description", MARKUP), ("role", f" {ROLE} "),
                           ("topicsToReplicate", "orders(\n"), ("consumerGroupsToExclude", f"{MARKUP}\n-a b")):
            page.type(f"dialog [name={name}]", text)
        for name, text in (("source", "External"), ("source", "dev"), ("target", "standby"), ("position", "All"),
                           ("compression", "zstd")):
            choose(page, f"dialog [name={name}]", text)
        page.click("dialog button", "Preview changes")
        assert "orders(" in page.until("document.querySelector('dialog [role=alert]')?.innerText")
        page.type("dialog [name=topicsToReplicate]", " orders \r\n\npay.*")
        check_appearance(page, "replicator-create")
        creation = confirm(page, "Create replicator")
        created = wait_until_running("second-site")
        flow = created["ReplicationInfoList"][0]
        assert flow["TopicReplication"]["TopicsToReplicate"] == ["orders", "pay.*"], flow
        page.says(f"copied to {flow['SourceKafkaClusterAlias']}.orders", 20)
        page.says("Copied\n1 record", 20)
        assert "reachable" in read_card(page, "Target") and MARKUP in read_card(page, "Filters")

        page.click("button", "Set tag")
        page.type("dialog [name=key]", "team")
        page.type("dialog [name=value]", "shop")
        submit(page, "Set tag")
        page.says("team\n")
        assert describe("second-site")["Tags"] == {"team": "shop"}
        for title in ("Lag", "Throughput", "Lag by topic"):
            page.until(f"!!document.querySelector('figure[aria-label=\"{title}\"] polyline')", 40)
        check_appearance(page, "replicator")
        page.click("main button", "Remove")
        submit(page, "Remove tag")
        page.says("No tags.")

        page.click("button", "Edit filters")
        page.type("dialog [name=topicsToExclude]", "payroll")
        page.click("dialog label", "Copy topic ACLs")
        check_appearance(page, "replicator-filters")
        update = confirm(page, "Apply changes")
        assert update[4:] == ["--exclude-topics=payroll", "--copy-acls", "off"], update
        updated = wait_until_running("second-site")
        assert updated["ReplicationInfoList"][0]["TopicReplication"]["TopicsToExclude"] == ["payroll"], updated
        page.says("Replicator updated")
        page.until("document.querySelector('main .badge').innerText === 'running'")
        page.click("button", "Change log delivery")
        page.type("dialog [name=logBucket]", "logs")
        confirm(page, "Apply changes")
        page.says("s3://logs/")

        page.go("#/replicators")
        page.says("no problems", 20)
        check_appearance(page, "replicators")
        page.click("a", "second-site")
        page.click("main button", "Delete")
        confirm(page, "Delete replicator")
        page.says("No replicators.", 20)
        page.go("#/replicators/second-site")
        page.says("This replicator does not exist.")
    DEV.klamm(*creation[1:])
    DEV.klamm(*update[1:])
    again = describe("second-site")
    assert [again[name] for name in SETTINGS] == [updated[name] for name in SETTINGS], "the commands differ in effect"
    DEV.klamm("replicator", "delete", "second-site")


def an_external_source_with_a_wrong_id_fails_with_its_reason() -> None:
    secret = DEV.client("secretsmanager").create_secret(
        Name="old-user", SecretString=json.dumps({"username": "mirror", "password": "not-shown"}))["ARN"]
    with open_console(BROWSER, make_link(DEV), "#/replicators") as page:
        page.click("button", "Create replicator")
        choose(page, "dialog [name=source]", "External")
        choose(page, "dialog [name=target]", "standby")
        for name, text in (("name", "wrong-id"), ("role", ROLE), ("sourceBrokers", DEV.bootstrap.replace(",", ", ")),
                           ("sourceId", "A" * 22), ("sourceSecret", secret)):
            page.type(f"dialog [name={name}]", text)
        check_appearance(page, "replicator-create-external")
        page.click("dialog button", "Preview changes")
        page.says(f"--source-scram={secret} --source-mechanism=SHA512")
        page.click("dialog button", "Back")
        choose(page, "dialog [name=sourceLogin]", "None, without")
        page.click("dialog button", "Preview changes")
        page.says("without encryption.")
        check_appearance(page, "replicator-create-review")
        submit(page, "Create replicator")
        page.until("document.querySelector('main .badge')?.innerText === 'failed'", 30)
        page.says("ConnectivityError.SourceApacheClusterIdInvalid")
        assert "never started" in page.text()
        assert not {"Edit filters", "Check cutover"} & set(list_buttons(page))
        check_appearance(page, "replicator-failed")
    DEV.klamm("replicator", "delete", "wrong-id")


def a_way_back_with_oauth_has_an_equivalent_command() -> None:
    """The brokers have no SASL listener, and klammd issues no tokens, so the replicator never runs."""
    secret = DEV.client("secretsmanager").create_secret(
        Name="old-client", SecretString=json.dumps({"client_id": "mirror", "client_secret": "not-shown"}))["ARN"]
    with open_console(BROWSER, make_link(DEV), "#/replicators") as page:
        page.click("button", "Create replicator")
        for name, text in (("wayBack", "Yes"), ("naming", "Identical"), ("source", "standby"), ("target", "External"),
                           ("targetLogin", "SASL/OAUTHBEARER"), ("targetEncryption", "None")):
            choose(page, f"dialog [name={name}]", text)
        for name, text in (("name", "back"), ("role", ROLE), ("targetBrokers", DEV.bootstrap), ("targetId", "A" * 22),
                           ("targetSecret", secret), ("targetTokenUrl", f"{DEV.endpoint}/token")):
            page.type(f"dialog [name={name}]", text)
        check_appearance(page, "replicator-create-oauth")
        command = " ".join(confirm(page, "Create replicator"))
        for option in (f"--target-oauth={secret}", "--target-plaintext", "--way-back on", "--copy-acls off"):
            assert option in command, command
        assert "SASL/OAUTHBEARER" in read_card(page, "Target") and "Encryption\nnone" in read_card(page, "Target")
        page.says("Way back\nyes")
    DEV.klamm("replicator", "delete", "back")


def a_loss_is_accepted_and_the_cutover_completes() -> None:
    DEV.klamm("topic", "create", "standby", "large", "--partitions", "1", "--config", "max.message.bytes=1000")
    with run_replicator("large", "--copy-configs", "off"), \
            open_console(BROWSER, make_link(DEV), "#/replicators/large") as page:
        for value in ("before", "x" * 5000, "after"):
            DEV.klamm("topic", "produce", "dev", "large", "--value", value)
        page.until("!!document.querySelector('table[aria-label=Problems] button')", 20)
        assert "ReplicationError.RecordTooLarge" in read_card(page, "Problems")
        page.click("button", "Check cutover")
        page.type("dialog [name=quiet]", "1")
        submit(page, "Start check")
        page.says("waiting for lag", 20)
        check_appearance(page, "replicator-problem")

        page.click("button", "Resolve")
        page.says("skips this one record")
        page.click("dialog button", "Accept the loss")
        assert not [r for r in page.requests if r.endswith("/resolve")], "resolved without the user's acceptance"
        page.click("dialog label", "I accept")
        check_appearance(page, "replicator-resolve")
        submit(page, "Accept the loss")
        page.says("Clients can switch to the target.", 30)
        copied = DEV.klamm("topic", "read", "standby", "large").stdout
        assert "before" in copied and "after" in copied and "xxx" not in copied, copied
        check_appearance(page, "replicator-ready")
        page.click("main button", "End check")
        submit(page, "End check")
        page.until("!document.querySelector('[aria-label=Cutover]')")


def buttons_follow_the_permissions() -> None:
    reads = ("kafka:ListClustersV2", "kafka:ListReplicators", "kafka:DescribeReplicator")
    with run_replicator("guarded") as arn:
        with open_console(BROWSER, make_link(DEV, "reader", reads), "#/replicators") as page:
            page.says("You need the klamm:DescribeReplicatorStatus permission")
            assert "Create replicator" not in list_buttons(page)
            page.click("a", "guarded")
            page.says("You need the klamm:ListReplicatorEvents permission")
            assert not {"Delete", "Edit filters", "Check cutover", "Set tag"} & set(list_buttons(page))
        link = make_link(DEV, "owner", reads)
        DEV.client("iam").put_user_policy(UserName="owner", PolicyName="own", PolicyDocument=json.dumps({
            "Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": arn}]}))
        with open_console(BROWSER, link, "#/replicators/guarded") as page:
            page.says("no problems")
            assert {"Delete", "Edit filters", "Check cutover", "Set tag"} <= set(list_buttons(page))


def replace_status(page: Page, status: dict) -> None:
    """Answers the page's requests for the status, to show states that take long to cause."""
    page.value("window.realFetch ||= window.fetch; window.fetch = async (url, options) => url.endsWith('/status') ? "
               f"new Response({json.dumps(json.dumps(status))}) : realFetch(url, options); "
               "document.dispatchEvent(new Event('visibilitychange'))")


def unknown_large_and_hostile_statuses_are_shown_as_they_are() -> None:
    topics = [{"name": f"{i}-{'t' * 200}", "targetName": f"{i}-{'t' * 200}", "partitions": 1, "messageLag": i,
               "latencyMs": None, "records": 2**62 + 1, "bytes": 2**62} for i in range(750)]
    topics[3]["messageLag"] = None
    problem = {"code": "GroupSyncError.Offsets", "message": MARKUP, "sinceMs": int(time.time() * 1000), "group": MARKUP}
    with run_replicator("shown"), open_console(BROWSER, make_link(DEV), "#/replicators/shown") as page:
        page.says("no problems")
        replace_status(page, {"fresh": True, "topics": topics, "topicCount": 750,
                              "problems": [problem] * 2, "problemCount": 300,
                              "totals": {"messageLag": None, "latencyMs": None}, "cutoverId": 7,
                              "blocks": {"moved": {"state": "BLOCKED"}},
                              "cutover": {"id": 7, "phase": "FAILED", "message": MARKUP, "findings": [MARKUP],
                                          "warnings": ["an accepted risk"]}})
        page.says("an accepted risk")
        page.says("klamm replicator unblock")
        page.says("Showing the 2 most serious of 300 problems.")
        assert "Lag\nunknown" in read_card(page, "Status") and "Do not switch" in read_card(page, "Cutover")
        rows = page.value("[...document.querySelectorAll('table[aria-label=Topics] tbody tr')]"
                          ".map((row) => [...row.cells].map((cell) => cell.innerText))")
        assert [row[2] for row in rows[:3]] == ["unknown", "749", "748"] and len(rows) == 25, rows[:3]
        assert rows[0][4] == f"{2**62 + 1:,}" and "Resolve" not in list_buttons(page), rows[0]
        page.type("input[type=search]", "123-")
        page.until("document.querySelectorAll('table[aria-label=Topics] tbody tr').length === 1")
        check_appearance(page, "replicator-large")

        replace_status(page, {"fresh": False, "node": "a", "reportedAt": "2020-01-01T00:00:00Z", "cutoverId": 7})
        page.says("The replicator's current status is unknown.")
        assert "no problems" not in page.text() and "reachable" not in page.text()
        assert "unknown" in read_card(page, "Cutover")
        assert not page.value("/undefined|NaN|null/.test(document.querySelector('main').innerText)"), page.text()
        check_appearance(page, "replicator-stale")


if __name__ == "__main__":
    with Dev() as DEV, Browser() as BROWSER:
        ROLE = create_role()
        DEV.klamm("cluster", "create", "standby")
        run([a_replicator_is_created_edited_and_deleted, an_external_source_with_a_wrong_id_fails_with_its_reason,
             a_loss_is_accepted_and_the_cutover_completes, buttons_follow_the_permissions,
             a_way_back_with_oauth_has_an_equivalent_command, unknown_large_and_hostile_statuses_are_shown_as_they_are])
