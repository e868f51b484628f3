"""The API of replicators, with simulated agents.

    replicator_test.py KLAMMD [TEST...]

The tests marked @long run only with KLAMM_FULL=1, or when they are named."""
import functools
import json
import re
import sys
import urllib.parse
from pathlib import Path

import klammd
import rest_test
from klammd import ACCOUNT, REGION, Klammd, long, run_tests, until
from replicators import ReplicatorAgent, create_role, make_external, make_managed, make_policy, make_request
from rest_test import active, client, gone, raw, refused, v1

BAD = "BadRequestException"
PASSWORD = "never-shown-anywhere"
IAM_ON = {"Sasl": {"Iam": {"Enabled": True}}}
DRY = {"x-klamm-dry-run": "true"}
STATUSES = {}
msk = functools.cache(client)


@functools.cache
def create_cluster(name):
    arn = msk().create_cluster(**v1(name, ClientAuthentication=IAM_ON))["ClusterArn"]
    active(arn)
    return arn


def create_secret(name, value, is_readable=True):
    arn = client("secretsmanager").create_secret(Name=name, SecretString=value)["ARN"]
    if is_readable:
        policy = make_policy({"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": arn})
        client("iam").put_role_policy(RoleName=create_role().split("/")[-1], PolicyName=name, PolicyDocument=policy)
    return arn


def with_scram(secret):
    return make_external("old", ClientAuthentication={"SaslScram": {"Mechanism": "SHA512", "SecretArn": secret}})


def describe(arn):
    return msk().describe_replicator(ReplicatorArn=arn)


def wait_for_state(arn, state):
    return until(lambda: (d := describe(arn))["ReplicatorState"] == state and d, 20, state)


def start(name, **members):
    arn = msk().create_replicator(**make_request(name, **members))["ReplicatorArn"]
    wait_for_state(arn, "RUNNING")
    return arn


def list_names(**members):
    return [r["ReplicatorName"] for r in msk().list_replicators(**members)["Replicators"]]


def delete(arn):
    assert msk().delete_replicator(ReplicatorArn=arn)["ReplicatorState"] == "DELETING"
    until(lambda: arn.split("/")[1] not in list_names(), 20, "deleted")


def send(method, path, body=None, headers=None):
    status, _, text = raw(method, path, json.dumps(body).encode() if body is not None else b"", headers)
    return status, json.loads(text)


def call_own(method, arn, part, body=None, headers=None):
    return send(method, f"/klamm/v1/replicators/{urllib.parse.quote(arn, safe='')}/{part}", body, headers)


def list_events(arn):
    return call_own("GET", arn, "events")[1]["events"]


def find_spec(name):
    return next((r["spec"] for a in rest_test.K.agents for r in a.replicators if r["spec"]["name"] == name), {})


def report(name, members):
    STATUSES[name] = members
    for agent in rest_test.K.agents:
        agent.report()


def make_topic_update(*included):
    return {"TopicsToReplicate": list(included), "TopicsToExclude": [], "CopyAccessControlListsForTopics": False,
            "CopyTopicConfigurations": True, "DetectAndCopyNewTopics": True}


def update(arn, **members):
    return msk().update_replication_info(ReplicatorArn=arn, CurrentVersion=describe(arn)["CurrentVersion"], **members)


def make_dry_client():
    dry = rest_test.create_client()
    dry.meta.events.unregister("before-parse.kafka", rest_test.judge)
    dry.meta.events.register("before-call.kafka", lambda params, **_: params["headers"].update(DRY))
    dry.meta.events.register("after-call.kafka", lambda http_response, parsed, **_: parsed.update(
        json.loads(http_response.content)))
    return dry


def test_the_settings_of_a_way_back_survive_an_update():
    def create(name, naming, is_on):
        def extend(params, **_):
            body = json.loads(params["body"])
            body["replicationInfoList"][0].update(wayBack=is_on, keepSourceCompression=is_on)
            params["body"] = json.dumps(body).encode()
        extended = rest_test.create_client()
        extended.meta.events.register("before-call.kafka", extend)
        request = make_request(name, topics={"TopicNameConfiguration": {"Type": naming}})
        return extended.create_replicator(**request)["ReplicatorArn"]

    refused(create, BAD, "wayBack requires", name="back", naming="PREFIXED_WITH_SOURCE_CLUSTER_ALIAS", is_on=True)
    for is_on in (True, False):
        arn = create("back", "IDENTICAL", is_on)
        read = functools.partial(send, "GET", f"/replication/v1/replicators/{urllib.parse.quote(arn, safe='')}")
        found = until(lambda read=read: (d := read()[1])["replicatorState"] == "RUNNING" and d, 20, "RUNNING")
        topics = found["replicationInfoList"][0]["topicReplication"]
        assert topics["copyTopicConfigurations"] == topics["copyAccessControlListsForTopics"] != is_on
        msk().update_replication_info(ReplicatorArn=arn, CurrentVersion=found["currentVersion"],
                                      TopicReplication=make_topic_update("a"))
        flow = read()[1]["replicationInfoList"][0]
        assert flow.get("wayBack") is flow.get("keepSourceCompression") is (is_on or None), flow
        delete(arn)


def test_a_description_has_the_request_with_defaults_and_aliases():
    vpc = {"SubnetIds": ["subnet-b", "subnet-a"], "SecurityGroupIds": ["sg-1"]}
    source, target = (make_managed(create_cluster(name), VpcConfig=vpc) for name in ("east", "west"))
    request = make_request("described", source, target, {"TopicsToExclude": ["b", "a"]}, Description="é" * 1024,
                           Tags={"team": "a"})
    request["KafkaClusters"].reverse()
    created = msk().create_replicator(**request)
    arn = created["ReplicatorArn"]
    assert re.fullmatch(f"arn:aws:kafka:{REGION}:{ACCOUNT}:replicator/described/[0-9a-f-]{{36}}-1", arn), arn
    assert (created["ReplicatorName"], created["ReplicatorState"]) == ("described", "CREATING"), created
    d = wait_for_state(arn, "RUNNING")
    west, east = (side.pop("KafkaClusterAlias") for side in d["KafkaClusters"])
    assert re.fullmatch("east-[0-9a-f]{8}", east) and re.fullmatch("west-[0-9a-f]{8}", west), (east, west)
    assert d["KafkaClusters"] == [target, source]
    assert d["ReplicationInfoList"] == [{
        "SourceKafkaClusterAlias": east, "TargetKafkaClusterAlias": west, "TargetCompressionType": "NONE",
        "TopicReplication": {
            "TopicsToReplicate": [".*"], "TopicsToExclude": ["b", "a"], "CopyAccessControlListsForTopics": True,
            "CopyTopicConfigurations": True, "DetectAndCopyNewTopics": True, "StartingPosition": {"Type": "LATEST"},
            "TopicNameConfiguration": {"Type": "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS"}},
        "ConsumerGroupReplication": {
            "ConsumerGroupsToReplicate": [".*"], "ConsumerGroupsToExclude": [], "DetectAndCopyNewConsumerGroups": True,
            "SynchroniseConsumerGroupOffsets": True, "ConsumerGroupOffsetSyncMode": "LEGACY"}}]
    assert (d["ReplicatorDescription"], d["Tags"]) == (request["Description"], {"team": "a"})
    assert (d["ReplicatorResourceArn"], d["IsReplicatorReference"]) == (arn, False)
    assert d["ServiceExecutionRoleArn"] == create_role() and "StateInfo" not in d and "LogDelivery" not in d
    assert [find_spec("described")[side]["alias"] for side in ("source", "target")] == [east, west]

    summary, = msk().list_replicators(ReplicatorNameFilter="described")["Replicators"]
    assert summary["KafkaClustersSummary"] == [
        {"AmazonMskCluster": side["AmazonMskCluster"], "KafkaClusterAlias": alias}
        for side, alias in ((target, west), (source, east))]
    assert summary["ReplicationInfoSummaryList"] == [{"SourceKafkaClusterAlias": east, "TargetKafkaClusterAlias": west}]
    assert (summary["CurrentVersion"], summary["CreationTime"]) == (d["CurrentVersion"], d["CreationTime"])
    refused(msk().describe_replicator, "NotFoundException", "replicator", ReplicatorArn=arn + "0")
    refused(msk().describe_replicator, BAD, "not a replicator ARN", ReplicatorArn=create_cluster("east"))


def test_an_update_replaces_one_object_and_keeps_what_cannot_change():
    fixed = {"StartingPosition": {"Type": "EARLIEST"}, "TopicNameConfiguration": {"Type": "IDENTICAL"}}
    arn = start("updated", topics={"TopicsToExclude": ["x"], **fixed},
                groups={"ConsumerGroupOffsetSyncMode": "ENHANCED"})
    before, topics = describe(arn), make_topic_update("orders")
    sides = {"SourceKafkaClusterArn": "", "SourceKafkaClusterId": "old", "TargetKafkaClusterId": "new"}
    assert update(arn, TopicReplication=topics, **sides)["ReplicatorState"] == "UPDATING"
    after = wait_for_state(arn, "RUNNING")
    assert after["ReplicationInfoList"] == [{**before["ReplicationInfoList"][0], "TopicReplication": topics | fixed}]
    assert find_spec("updated")["topicReplication"]["topicsToReplicate"] == ["orders"]

    groups = {"ConsumerGroupsToReplicate": [], "ConsumerGroupsToExclude": ["a b"],
              "DetectAndCopyNewConsumerGroups": False, "SynchroniseConsumerGroupOffsets": False}
    update(arn, ConsumerGroupReplication=groups)
    flow, = wait_for_state(arn, "RUNNING")["ReplicationInfoList"]
    assert flow["ConsumerGroupReplication"] == {**groups, "ConsumerGroupOffsetSyncMode": "ENHANCED"}

    for members in ({}, {"TopicReplication": topics}):
        refused(update, BAD, "The specified replication info is identical to the current value.", arn=arn, **members)
    refused(update, BAD, "cannot be changed", "'('", arn=arn, SourceKafkaClusterId="new",
            TopicReplication=make_topic_update("("))
    stale = {"ReplicatorArn": arn, "CurrentVersion": before["CurrentVersion"]}
    refused(msk().update_replication_info, BAD, "isn't current", TopicReplication=make_topic_update("a"), **stale)
    refused(msk().delete_replicator, BAD, "isn't current", **stale)
    changes = [e["changed"] for e in list_events(arn) if e["type"] == "REPLICATOR_UPDATED"]
    assert changes == [["topicReplication"], ["consumerGroupReplication"]], changes


def test_a_replicator_that_does_not_run_can_only_be_deleted():
    STATUSES["failed"] = None
    arn = msk().create_replicator(**make_request("failed"))["ReplicatorArn"]
    refused(update, BAD, "in CREATING state", arn=arn, TopicReplication=make_topic_update("a"))
    assert "in CREATING state" in call_own("POST", arn, "cutover")[1]["message"]
    problem = {"code": "ConnectivityError.SourceApacheClusterIdInvalid", "message": "Another id.", "sinceMs": 1}
    report("failed", {"state": "STARTING", "problems": [problem]})
    assert wait_for_state(arn, "FAILED")["StateInfo"]["Code"] == problem["code"]
    refused(update, BAD, "in FAILED state", arn=arn, TopicReplication=make_topic_update("a"))
    delete(arn)


def test_a_request_is_checked_against_the_installation():
    east = create_cluster("east")
    start("taken", source=make_managed(east))
    refused(msk().create_replicator, "ConflictException", "taken", **make_request("taken"))
    east_id = find_spec("taken")["source"]["clusterId"]
    for words, members in (
            (["different clusters"], {"source": make_external(east_id), "target": make_managed(east)}),
            (["different clusters"], {"source": make_managed(east), "target": make_managed(east)}),
            (["as an apacheKafkaCluster"], {"source": make_managed(east + "0")}),
            (["existing IAM role"], {"ServiceExecutionRoleArn": create_role().replace("role/", "role/path/")}),
            (["kafka.amazonaws.com"], {"ServiceExecutionRoleArn": create_role("for-ec2", "ec2.amazonaws.com")}),
            (["'subnet-x'", "'sg-x'"], {"target": make_managed(east, VpcConfig={"SubnetIds": ["subnet-x"],
                                                                               "SecurityGroupIds": ["sg-x"]})}),
            (["'-a'", "kafkaClusters[0]", "no port", "'['", "IDENTICAL", "aws:"], {
                "name": "-a", "source": make_external("old", "broker.invalid"), "topics": {"TopicsToExclude": ["["]},
                "groups": {"ConsumerGroupOffsetSyncMode": "ENHANCED"}, "Tags": {"aws:a": "b"}})):
        refused(msk().create_replicator, BAD, *words, **make_request(**{"name": "refused", **members}))
    assert "refused" not in list_names()


def test_secrets_are_checked_and_never_shown():
    value = json.dumps({"username": "u", "password": PASSWORD})
    good = create_secret("good", value)
    for word, secret in (("secretsmanager:GetSecretValue", create_secret("forbidden", value, is_readable=False)),
                         ("JSON", create_secret("text", PASSWORD)),
                         ("username", create_secret("partial", json.dumps({"password": PASSWORD}))),
                         ("missing", good.replace("good", "missing")), ("ARN of a secret", PASSWORD)):
        refused(msk().create_replicator, BAD, "kafkaClusters[0]", word, **make_request("secret", with_scram(secret)))
    arn = start("secret", source=with_scram(good))
    assert find_spec("secret")["source"]["sasl"]["password"] == PASSWORD
    assert describe(arn)["KafkaClusters"][0]["ClientAuthentication"] == with_scram(good)["ClientAuthentication"]
    shown = [describe(arn), list_events(arn), call_own("GET", arn, "status"), rest_test.K.log(),
             Path(rest_test.K.path("audit.jsonl")).read_text()]
    assert PASSWORD not in str(shown)


def test_oauth_settings_are_checked_and_described():
    client = {"client_id": "mirror", "client_secret": PASSWORD, "extension.logicalCluster": "lkc-1"}

    def store_client(name, changes):
        return {"ClientCredentials": {"TokenRequestSecretArn": create_secret(name, json.dumps(client | changes))}}

    def with_oauth(changes):
        return {**with_scram(""), "ClientAuthentication": {"SaslOAuthBearer": good | changes}}

    good = {"TokenEndpointUrl": "https://login.invalid/token?a=b", "TokenEndpointAuthenticationMethod": "POST",
            "Scope": "a b", **store_client("oauth", {})}
    jwt = {"Audience": "a", "SigningAlgorithm": "RS256"}
    urls = ("http://login.invalid/", "http://127.0.0.1.invalid/", "http://localhost@login.invalid/",
            f"https://a:{PASSWORD}@login.invalid/", "https://login.invalid/a b", "login.invalid", "")
    for word, changes in (
            ("iamJwtBearer is not supported", {"IamJwtBearer": jwt}),
            ("clientCredentialsAssertion is not supported", {"ClientCredentialsAssertion": jwt}),
            ("POST or BASIC", {"TokenEndpointAuthenticationMethod": "NONE"}),
            ("ARN of a secret", {"TokenEndpointTlsCertificateArn": "ca.pem"}),
            ("ARN of a secret", {"ClientCredentials": {"TokenRequestSecretArn": PASSWORD}}),
            ('"client_secret" must', store_client("oauth-empty", {"client_secret": ""})),
            ('"poolId" is not supported', store_client("oauth-unknown", {"poolId": "a"})),
            ("letters", store_client("oauth-name", {"extension.auth": "a"})),
            ("printable", store_client("oauth-value", {"extension.a": "a\1"})),
            ("other than", store_client("oauth-grant", {"custom_param.grant_type": "password"})),
            *(("tokenEndpointUrl", {"TokenEndpointUrl": url}) for url in urls)):
        refused(msk().create_replicator, BAD, word, **make_request("oauth", with_oauth(changes)))
    arn = start("oauth", source=with_oauth({}))
    assert find_spec("oauth")["source"]["sasl"]["client"] == client and "tls" in find_spec("oauth")["source"]
    assert describe(arn)["KafkaClusters"][0]["ClientAuthentication"] == {"SaslOAuthBearer": good}


def test_authentication_methods_outside_the_model():
    def create(method):
        sides = [{"apacheKafkaCluster": {"apacheKafkaClusterId": name, "bootstrapBrokerString": "broker.invalid:1"}}
                 for name in ("old", "new")]
        sides[0]["clientAuthentication"] = method
        return send("POST", "/replication/v1/replicators", {
            "replicatorName": "iam", "serviceExecutionRoleArn": create_role(), "kafkaClusters": sides,
            "replicationInfoList": [{"sourceKafkaClusterId": "old", "targetKafkaClusterId": "new",
                                     "targetCompressionType": "ZSTD", "topicReplication": {"topicsToReplicate": ["a"]},
                                     "consumerGroupReplication": {"consumerGroupsToReplicate": []}}]})

    status, answer = create({"saslPlain": {"secretArn": PASSWORD}})
    assert status == 400 and "saslPlain.secretArn must be" in answer["message"], answer
    keys = create_secret("keys", json.dumps({"accessKeyId": "AKID", "secretAccessKey": PASSWORD}))
    status, answer = create({"iam": {"secretArn": keys, "region": "eu-west-1"}})
    assert status == 200, answer
    sasl = until(lambda: find_spec("iam"), 20, "a spec")["source"]["sasl"]
    assert (sasl["mechanism"], sasl["region"], sasl["accessKeyId"]) == ("AWS_MSK_IAM", "eu-west-1", "AKID"), sasl


def test_log_destinations_are_checked_as_for_brokers():
    def deliver(**destinations):
        return {"LogDelivery": {"ReplicatorLogDelivery": destinations}}

    group = {"Enabled": True, "LogGroup": "replicators"}
    for word, logs in (("firehose", deliver(Firehose={"Enabled": True, "DeliveryStream": "s"})),
                       ("replicatorLogDelivery.cloudWatchLogs.logGroup", deliver(CloudWatchLogs={"Enabled": True})),
                       ("'replicators' does not exist", deliver(CloudWatchLogs=group)),
                       ("not a valid bucket name", deliver(S3={"Enabled": True, "Bucket": "A"})),
                       ("replicatorLogDelivery.s3", deliver(S3={"Enabled": True, "Bucket": "logs", "Prefix": "../"}))):
        refused(msk().create_replicator, BAD, word, **make_request("logged", **logs))
    client("logs").create_log_group(logGroupName="replicators")
    Path(rest_test.K.path("objects/logs")).mkdir()
    logs = deliver(CloudWatchLogs=group, Firehose={"Enabled": False}, S3={"Enabled": True, "Bucket": "logs"})
    arn = start("logged", **logs)
    assert describe(arn)["LogDelivery"] == logs["LogDelivery"]
    refused(update, BAD, "'other' does not exist", arn=arn, **deliver(CloudWatchLogs={**group, "LogGroup": "other"}))
    off = deliver(CloudWatchLogs={"Enabled": False})
    update(arn, **off)
    assert wait_for_state(arn, "RUNNING")["LogDelivery"] == off["LogDelivery"]


@long
def test_a_cluster_and_a_security_group_in_use_cannot_be_deleted():
    cluster, ec2 = create_cluster("used"), client("ec2")
    group = ec2.create_security_group(GroupName="used", Description="d")["GroupId"]
    vpc = {"SubnetIds": ["subnet-a"], "SecurityGroupIds": [group]}
    arn = start("user", target=make_managed(cluster, VpcConfig=vpc))
    refused(msk().delete_cluster, BAD, "replicator user", ClusterArn=cluster)
    refused(ec2.delete_security_group, "DependencyViolation", "replicator user", GroupId=group)
    delete(arn)
    ec2.delete_security_group(GroupId=group)
    msk().delete_cluster(ClusterArn=cluster)
    gone(cluster)


def test_tags_and_events_survive_a_restart_and_events_a_deletion():
    arn = start("tagged", Tags={"a": "1", "b": "2"})
    version = describe(arn)["CurrentVersion"]
    msk().tag_resource(ResourceArn=arn, Tags={"c": "3"})
    msk().untag_resource(ResourceArn=arn, TagKeys=["a"])
    rest_test.K.kill()
    rest_test.K.start()
    assert msk().list_tags_for_resource(ResourceArn=arn)["Tags"] == describe(arn)["Tags"] == {"b": "2", "c": "3"}
    assert describe(arn)["CurrentVersion"] == version
    delete(arn)
    refused(msk().describe_replicator, "NotFoundException", ReplicatorArn=arn)
    events = list_events(arn)
    assert [e["type"] for e in events if "by" in e] == ["REPLICATOR_CREATED", "TAGS_SET", "TAGS_REMOVED",
                                                        "REPLICATOR_DELETING"], events
    assert events[-1]["type"] == "REPLICATOR_DELETED", events
    assert call_own("GET", arn + "0", "events")[0] == 404
    assert call_own("GET", create_cluster("east"), "events")[0] == 400
    audit = [json.loads(line) for line in Path(rest_test.K.path("audit.jsonl")).read_text().splitlines()]
    assert any((line.get("action"), line.get("resource")) == ("DeleteReplicator", arn) for line in audit)


def test_a_stale_status_has_no_figures():
    STATUSES["watched"] = {"totals": {"messageLag": 7}}
    arn = start("watched")
    status = call_own("GET", arn, "status")[1]
    assert (status["fresh"], status["totals"], status["replicatorArn"]) == (True, {"messageLag": 7}, arn), status
    assert status["node"].startswith("node-") and "reportedAt" in status, status
    report("watched", None)
    status = call_own("GET", arn, "status")[1]
    assert status["fresh"] is False and not {"totals", "problems", "state"} & set(status), status
    assert "has not reported" in call_own("POST", arn, "resolve", {"topic": "t"})[1]["message"]


def test_only_the_selected_problems_are_resolved():
    def make_problem(code, partition, **token):
        return {"code": "ReplicationError." + code, "message": code, "sinceMs": 1, "topic": "t",
                "partition": partition, **token}

    def resolve(**members):
        return call_own("POST", arn, "resolve", members)

    def expect_tokens(*tokens):
        until(lambda: find_spec("lossy")["resolutions"] == list(tokens), 20, str(tokens))

    arn = start("lossy")
    large, deleted = make_problem("RecordTooLarge", 0, token="a"), make_problem("SourceRecordsDeleted", 1, token="b")
    report("lossy", {"problems": [large, deleted, make_problem("SourcePartitionUnavailable", 2)]})
    for word, members in (("required parameter: topic", {}), ("No current problem", {"topic": "other"}),
                          ("No current problem", {"topic": "t", "partition": 0, "token": "b"}),
                          ("cannot be resolved", {"topic": "t", "partition": 2}),
                          ("unknown parameter: partitions", {"topic": "t", "partitions": 0}),
                          ("must be an integer", {"topic": "t", "partition": "0"})):
        status, answer = resolve(**members)
        assert status == 400 and word in answer["message"], (members, answer)
    plan = call_own("POST", arn, "resolve", {"topic": "t"}, DRY)[1]
    assert plan["risk"] == "high" and len(plan["risks"]) == 2, plan
    for _ in range(2):
        assert resolve(topic="t", partition=0) == (200, {"resolved": [large]})
    expect_tokens("a")
    assert resolve(topic="t", code=deleted["code"]) == (200, {"resolved": [deleted]})
    expect_tokens("a", "b")
    report("lossy", {"problems": [deleted, {**large, "token": "c"}]})
    assert len(resolve(topic="t")[1]["resolved"]) == 2
    expect_tokens("b", "c")
    assert [e["type"] for e in list_events(arn)].count("REPLICATOR_LOSS_ACCEPTED") == 3


def test_a_cutover_shows_only_the_result_of_the_latest_check():
    arn = start("moving")
    for body in ({"quietSeconds": 0}, {"quietSeconds": 3601}, {"quiet": 5}, {"topics": ["("]}, {"groups": ["("]},
                 {"groups": []}, {"accept": ["all"]}, {"groups": ["g"], "blockWrites": True}, {"blockWrites": True}):
        assert call_own("POST", arn, "cutover", body)[0] == 400, body
    first = call_own("POST", arn, "cutover")[1]["id"]
    until(lambda: find_spec("moving").get("cutover") == {"id": first, "quietMs": 10000}, 20, "the check")
    report("moving", {"cutover": {"id": first, "phase": "READY"}})
    assert call_own("GET", arn, "status")[1]["cutover"]["phase"] == "READY"
    options = {"topics": ["a.*"], "groups": [], "full": True, "accept": ["partitions"]}
    second = call_own("POST", arn, "cutover", {"quietSeconds": 2, **options})[1]["id"]
    until(lambda: find_spec("moving")["cutover"] == {"id": second, "quietMs": 2000, **options}, 20, "the check")
    status = call_own("GET", arn, "status")[1]
    assert second > first and status["cutoverId"] == second and "cutover" not in status, status
    assert [call_own("DELETE", arn, "cutover") for _ in range(2)] == [(200, {"id": second}), (200, {})]
    until(lambda: "cutover" not in find_spec("moving"), 20, "no check")


def test_dry_runs_change_nothing():
    dry = make_dry_client()
    plan = dry.create_replicator(**make_request("planned"))
    assert plan["steps"] == [{"action": "launch", "process": "replicator", "id": "planned"}], plan
    assert "planned" not in list_names()
    arn = start("planned")
    refused(dry.create_replicator, "ConflictException", **make_request("planned"))
    before, events = describe(arn), list_events(arn)
    plans = [dry.update_replication_info(ReplicatorArn=arn, CurrentVersion=before["CurrentVersion"],
                                         TopicReplication=make_topic_update("a")),
             call_own("POST", arn, "cutover", None, DRY)[1], dry.delete_replicator(ReplicatorArn=arn)]
    assert [(p["steps"][0]["action"], p["risk"]) for p in plans] == [("apply", "none"), ("verify", "none"),
                                                                     ("remove", "medium")], plans
    dry.tag_resource(ResourceArn=arn, Tags={"a": "b"})
    assert {**describe(arn), "ResponseMetadata": None} == {**before, "ResponseMetadata": None}
    assert list_events(arn) == events


def test_lists_are_paged_and_filtered():
    names = ["paged-c", "other-paged", "paged-b", "paged-a"]
    arns = [msk().create_replicator(**make_request(name))["ReplicatorArn"] for name in names]
    first = msk().list_replicators(MaxResults=2, ReplicatorNameFilter="paged")
    assert [r["ReplicatorName"] for r in first["Replicators"]] == ["paged-c", "paged-b"]
    delete(arns.pop(2))
    assert list_names(NextToken=first["NextToken"], ReplicatorNameFilter="paged") == ["paged-a"]
    refused(msk().list_replicators, BAD, "nextToken", NextToken="x")


@long
def test_the_number_of_replicators_is_limited():
    arns = [msk().create_replicator(**make_request(f"r{n}"))["ReplicatorArn"]
            for n in range(100 - len(list_names()))]
    refused(msk().create_replicator, BAD, "limit of 100", **make_request("more"))
    delete(arns[0])
    msk().create_replicator(**make_request("more"))


def main():
    klammd.Agent = functools.partial(ReplicatorAgent, STATUSES)
    rest_test.K = Klammd(sys.argv[1])
    Path(rest_test.K.path("objects")).mkdir()
    with Path(rest_test.K.path("klammd.yaml")).open("a") as config:  # klammd restarts when the agents are added
        config.write(f"object_store:\n  endpoint: file://{rest_test.K.path('objects')}\n")
    return run_tests(rest_test.K, globals(), sys.argv[2:], rest_test.violations)


if __name__ == "__main__":
    sys.exit(main())
