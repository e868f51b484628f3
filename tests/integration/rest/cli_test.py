"""The `klamm` command against klammd whose agents only pretend (klammd.py).

    cli_test.py KLAMMD KLAMM [TEST...]

Each function named test_* makes a claim; the last line counts them."""
import collections
import functools
import json
import os
import pty
import random
import re
import sqlite3
import subprocess
import sys
import time

import yaml

from klammd import KEY, REGION, SEED, Klammd, run_tests, until

K = None  # the klammd under test
KLAMM = None


def env():
    return {**os.environ, "KLAMM_ENDPOINT": K.endpoint, "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": K.secret,
            "AWS_REGION": REGION}


def klamm(*words, code=0):
    done = subprocess.run([KLAMM, *words], env=env(), capture_output=True, text=True, timeout=60)
    assert done.returncode == code, "klamm %s: %d\n%s%s" % (" ".join(words), done.returncode, done.stdout, done.stderr)
    return done


def result(*words):
    return json.loads(klamm(*words, "-o", "json").stdout)


def store():
    """All that klammd has on disk, as SQL."""
    with sqlite3.connect("file:%s?mode=ro" % K.path("data/klammd.db"), uri=True) as db:
        return list(db.iterdump())


def create(name):
    klamm("cluster", "create", name, "--subnets", "subnet-a,subnet-b,subnet-c")


def delete(name):
    klamm("cluster", "delete", name)


CHANGES = [  # every command that changes something
    ("cluster create new --subnets subnet-a,subnet-b,subnet-c", "CreateClusterV2"),
    ("cluster delete c", "DeleteCluster"),
    ("cluster reboot c 1 2", "RebootBroker"),
    ("cluster configure c k", "UpdateClusterConfiguration"),
    ("cluster grow c --volume-gib 100", "UpdateStorage"),
    ("cluster throughput c --off", "UpdateStorage"),
    ("cluster scale c --brokers 6", "UpdateBrokerCount"),
    ("cluster retype c kafka.m5.large", "UpdateBrokerType"),
    ("cluster autoscale c --max-gib 100", "RegisterScalableTarget"),
    ("config create l --file FILE", "CreateConfiguration"),
    ("config update k --file FILE", "UpdateConfiguration"),
    ("config delete k", "DeleteConfiguration"),
    ("tags set c a=b", "TagResource"),
    ("tags remove c a", "UntagResource"),
    ("topic create c t", "CreateTopic"),
    ("topic update c t --partitions 2", "UpdateTopic"),
    ("topic update c t --replicas 2", "KlammSetReplicas"),
    ("acl add c --principal alice --operation READ --topic t", "KlammCreateAcls"),
    ("acl remove c --principal alice", "KlammDeleteAcls"),
    ("quota set c producer_byte_rate=1 --user alice", "KlammSetQuotas"),
    ("quota remove c --user alice", "KlammRemoveQuotas"),
    ("group reset c g --to earliest", "KlammResetGroup"),
    ("group delete c g", "KlammDeleteGroup"),
]


def test_every_change_has_a_plan_and_does_nothing():
    path = K.path("server.properties")
    with open(path, "w") as f:
        f.write("log.retention.ms=1000\n")
    create("c")
    klamm("config", "create", "k", "--file", path)
    for a in K.agents:
        a.on_ask = lambda ask: {} if ask["action"].startswith("try-") or ask.get("with", {}).get("dry") else {"error": "INVALID_REQUEST", "message": "!"}
    before = store()
    for line, call in CHANGES:
        words = [path if w == "FILE" else w for w in line.split()]
        plan = result("plan", *words)
        assert plan["dryRun"] and plan["operation"] == call, (line, plan)
        assert klamm(*words, "--dry-run").stdout.endswith("dry run: nothing was changed\n")
    def retype():
        text = klamm("plan", "cluster", "retype", "c", "kafka.m5.large").stdout
        return "restart  broker 1" in text and "low" in text  # once all agents are connected
    until(retype, 20, "a plan of low risk")
    assert "does not support dry runs" in klamm("plan", "topic", "delete", "c", "t", code=1).stderr
    assert "connected" in klamm("plan", "node", "remove", "node-a", "--data-is-lost", code=1).stderr
    assert "changes nothing" in klamm("plan", "cluster", "list", code=2).stderr
    klamm("plan", "cluster", "scale", "c", "--brokers", "5", code=1)
    klamm("plan", "cluster", "scale", "nobody", "--brokers", "6", code=5)
    assert store() == before
    klamm("config", "delete", "k")
    delete("c")


def test_a_terminal_gets_a_bar():
    create("bar")
    for a in K.agents:
        a.report = lambda: None  # nothing comes up meanwhile
    ours, theirs = pty.openpty()
    child = subprocess.Popen([KLAMM, "cluster", "reboot", "bar", "1", "2"], env=env(), stdout=subprocess.PIPE, stderr=theirs)
    seen = b""
    while b"[2/4] REBOOT_BROKER_1" not in seen:
        seen += os.read(ours, 4096)
    for a in K.agents:
        del a.report
        a.report()
    assert b"REBOOT_COMPLETE" in child.communicate(timeout=60)[0]
    assert seen.startswith(b"\r[") and b"[" + b"#" * 7 + b"-" * 23 + b"] [2/4]" in seen, seen
    os.close(theirs)
    os.close(ours)
    delete("bar")


def test_create_and_delete_follow_unless_told_otherwise():
    done = klamm("cluster", "create", "f", "--subnets", "subnet-a,subnet-b,subnet-c")
    info = result("cluster", "describe", "f")
    assert info["state"] == "ACTIVE" and done.stdout == info["clusterArn"] + "\n", done
    operation = [o for o in result("operations", "f") if o["operationType"] == "CREATE_CLUSTER"][0]
    assert operation["operationState"] == "UPDATE_COMPLETE", operation
    assert klamm("cluster", "delete", "f").stdout == info["clusterArn"] + " DELETED\n"
    klamm("cluster", "describe", "f", code=5)
    made = json.loads(klamm("cluster", "create", "f", "--subnets", "subnet-a,subnet-b,subnet-c", "--wait", "-o", "json").stdout)
    assert made["state"] == "ACTIVE" and made["provisioned"]["numberOfBrokerNodes"] == 3, made
    for a in K.agents:
        a.report = lambda: None  # nothing is gone meanwhile
    gone = json.loads(klamm("cluster", "delete", "f", "--no-wait", "-o", "json").stdout)
    assert gone == {"clusterArn": made["clusterArn"], "state": "DELETING"}, gone
    late = klamm("cluster", "delete", "f", "--timeout", "0", code=4)
    assert "REMOVE_BROKERS" in late.stderr and "still running after 0 s; run `klamm operation wait arn:" in late.stderr, late
    follower = subprocess.Popen([KLAMM, "cluster", "delete", "f", "-o", "json"], env=env(), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                text=True)
    assert follower.stderr.readline() == "[1/1] REMOVE_BROKERS\n"
    K.kill()
    K.start()  # it is waited for
    for a in K.agents:
        del a.report
        a.report()
    assert json.loads(follower.communicate(timeout=60)[0]) == {**gone, "state": "DELETED"}
    klamm("cluster", "create", "f", "--subnets", "subnet-a,subnet-b,subnet-c", "--timeout", "soon", code=2)
    klamm("cluster", "describe", "f", code=5)


def test_wait_tells_what_it_waits_for():
    for a in K.agents:
        a.report = lambda: None  # nothing comes up meanwhile
    klamm("cluster", "create", "w", "--subnets", "subnet-a,subnet-b,subnet-c", "--no-wait")
    late = klamm("wait", "w", "--timeout", "1", code=4)
    assert late.stderr.startswith("[1/1] LAUNCH_BROKERS\nklamm: arn:") and "is not ACTIVE after 1 s" in late.stderr, late
    klamm("cluster", "delete", "w", "--no-wait")
    assert "is being deleted" in klamm("wait", "w", code=1).stderr
    follower = subprocess.Popen([KLAMM, "wait", "w", "--for", "deleted"], env=env(), stderr=subprocess.PIPE, text=True)
    assert follower.stderr.readline() == "[1/1] REMOVE_BROKERS\n"
    for a in K.agents:
        del a.report
        a.report()
    assert follower.communicate(timeout=60)[1] == "" and follower.returncode == 0
    klamm("wait", "w", code=5)


def test_a_create_that_fails_says_why_and_what_to_do():
    for a in K.agents:
        a.failure = "the disk is full"
    words = ["cluster", "create", "bad", "--subnets", "subnet-a,subnet-b,subnet-c"]
    done = klamm(*words, "-o", "json", code=1)
    assert json.loads(done.stdout)["operationState"] == "UPDATE_FAILED", done
    for text in ("the operation failed: ", "the disk is full", "then retry", "delete the cluster and create it again", "LaunchFailed"):
        assert text in done.stderr, done.stderr
    assert result("cluster", "describe", "bad")["state"] == "FAILED"
    assert "already exists" in klamm(*words, code=1).stderr
    for a in K.agents:
        a.failure = None
        a.report()
    delete("bad")


def test_a_rebalance_is_followed_with_a_bar():
    create("r")
    told = {"state": "moving", "over": False, "reason": "2 partitions move", "movesTotal": 4, "movesDone": 1, "bytesTotal": 9,
            "bytesDone": 5}
    for a in K.agents:
        a.on_rebalance = lambda wish: told
    begun = result("rebalance", "r", "--no-wait")
    assert begun["state"] == "waiting" and not begun["over"], begun
    late = klamm("rebalance", "r", "--status", "--timeout", "1", code=4)
    assert "[1/4] moving: 2 partitions move\n" in late.stderr and "still running after 1 s" in late.stderr and not late.stdout, late
    ours, theirs = pty.openpty()
    child = subprocess.Popen([KLAMM, "rebalance", "r", "--status"], env=env(), stdout=subprocess.PIPE, stderr=theirs)
    seen = b""
    while b"2 partitions move" not in seen:
        seen += os.read(ours, 4096)
    assert seen.startswith(b"\r[" + b"#" * 7 + b"-" * 23 + b"] [1/4] moving: 2 partitions move"), seen
    told = {**told, "state": "done", "over": True, "reason": "4 moves, 9 bytes copied", "movesDone": 4}
    for a in K.agents:
        a.report()
    assert child.communicate(timeout=60)[0] == b"done: 4 moves, 9 bytes copied\n" and child.returncode == 0
    os.close(theirs)
    os.close(ours)
    assert klamm("rebalance", "r", "--dry-run").stdout == "dry run: nothing was moved\n"
    told = {**told, "state": "failed", "reason": "no room"}
    done = klamm("rebalance", "r", code=1)
    assert "the rebalance failed: no room" in done.stderr and done.stdout == "failed: no room\n", done
    for a in K.agents:
        a.on_rebalance = lambda wish: None
    delete("r")


def test_lists_of_many_pages_are_whole():
    create("many")
    names = ["t%%s%03d" % i for i in range(250)]  # what is in them is no format

    def page(ask):
        left = [n for n in names if n > ask.get("after", "")]
        told = [{"name": n, "partitions": 1, "replicas": 3, "outOfSync": 0} for n in left[:ask["max"]]]
        return {"topics": told, "more": len(left) > len(told)}
    for a in K.agents:
        a.on_ask = page
    assert [t["topicName"] for t in result("topic", "list", "many")] == names
    assert len(result("topic", "list", "many", "--prefix", "t%n")) == 250
    for i in range(60):
        klamm("tags", "set", "many", "n=%d" % i)
        klamm("tags", "remove", "many", "n")
    found = events("many")
    assert len(found) > 120 and [e["number"] for e in found] == list(range(1, len(found) + 1)), found
    delete("many")


COMMANDS = {  # of every operation that klammd has: how one asks for it
    "CreateCluster": "cluster create", "CreateClusterV2": "cluster create", "CreateConfiguration": "config create",
    "CreateTopic": "topic create", "DeleteCluster": "cluster delete", "DeleteClusterPolicy": "policy delete",
    "DeleteConfiguration": "config delete", "DeleteTopic": "topic delete", "DescribeCluster": "cluster describe",
    "DescribeClusterOperation": "operation describe", "DescribeClusterOperationV2": "operation describe",
    "DescribeClusterV2": "cluster describe", "DescribeConfiguration": "config list",
    "DescribeConfigurationRevision": "config describe", "DescribeTopic": "topic describe",
    "DescribeTopicPartitions": "topic describe", "GetBootstrapBrokers": "bootstrap", "GetClusterPolicy": "policy show",
    "GetCompatibleKafkaVersions": "versions", "ListClusterOperations": "operations", "ListClusterOperationsV2": "operations",
    "ListClusters": "cluster list", "ListClustersV2": "cluster list", "ListConfigurationRevisions": "config revisions",
    "ListConfigurations": "config list", "ListKafkaVersions": "versions", "ListNodes": "nodes",
    "ListTagsForResource": "tags list", "ListTopics": "topic list", "PutClusterPolicy": "policy put",
    "RebootBroker": "cluster reboot", "TagResource": "tags set", "UntagResource": "tags remove",
    "UpdateBrokerCount": "cluster scale", "UpdateBrokerStorage": "cluster grow", "UpdateBrokerType": "cluster retype",
    "UpdateClusterConfiguration": "cluster configure", "UpdateClusterKafkaVersion": "cluster upgrade",
    "UpdateConfiguration": "config update", "UpdateMonitoring": "cluster monitor", "UpdateStorage": "cluster grow",
    "UpdateTopic": "topic update", "KlammListNodes": "node list", "KlammListSubnets": "cluster create", "KlammDescribeStorage": "storage",
    "KlammListEvents": "events", "KlammRemoveNode": "node remove", "KlammCreateNodeToken": "node token", "KlammRebalance": "rebalance",
    "KlammRestartCluster": "cluster restart", "KlammCreateConsoleLink": "console", "KlammListPermissions": "permissions",
    "KlammUpdateCluster": "cluster update", "KlammVerifyCluster": "cluster verify", "KlammDescribeVerification": "cluster verify",
    "KlammCreateMetricsToken": "metrics add-token", "KlammListMetricsTokens": "metrics tokens",
    "KlammDeleteMetricsToken": "metrics revoke",
    "KlammReadLogs": "logs", "UpdateRebalancing": "cluster balancing",
    "KlammListRestorePoints": "cluster restorable", "KlammRestoreCluster": "cluster restore",
    "KlammRestoreTopic": "topic restore",
    "KlammListHealth": "health", "KlammDescribeFigures": "figures", "KlammDescribeTop": "top",
    "KlammEncryptCluster": "cluster encrypt", "KlammDescribeEncryption": "cluster encrypt",
    "KlammDescribeRebalance": "rebalance", "KlammCancelRebalance": "rebalance", "KlammCancelOperation": "operation cancel",
    "UpdateSecurity": "cluster secure", "BatchAssociateScramSecret": "scram add", "BatchDisassociateScramSecret": "scram remove",
    "UpdateConnectivity": "vpc open", "CreateVpcConnection": "vpc allow", "DescribeVpcConnection": "vpc show",
    "ListVpcConnections": "vpc list", "ListClientVpcConnections": "vpc list", "DeleteVpcConnection": "vpc remove",
    "RejectClientVpcConnection": "vpc reject",
    "KlammListSecurityGroups": "firewall list", "KlammAllowIngress": "firewall allow", "KlammRevokeIngress": "firewall revoke",
    "KlammAddSecurityGroupMember": "firewall join", "KlammRemoveSecurityGroupMember": "firewall leave",
    "KlammDescribeFirewall": "firewall status",
    "KlammListAcls": "acl list", "KlammCreateAcls": "acl add", "KlammDeleteAcls": "acl remove",
    "KlammListUsers": "user list", "KlammDescribeUser": "user list", "KlammPutUser": "user add", "KlammDeleteUser": "user remove",
    "KlammListFindings": "doctor", "KlammListInstanceTypes": "types",
    "KlammListGroups": "group list", "KlammDescribeGroup": "group describe", "KlammResetGroup": "group reset",
    "KlammDeleteGroup": "group delete", "KlammReadRecords": "topic read",
    "KlammSetReplicas": "topic update",
    "KlammSearchRecords": "topic read", "KlammProduceRecord": "topic produce", "KlammDescribeTopic": "topic inspect",
    "KlammListTopicUsage": "topic inspect",
    "KlammListQuotas": "quota list", "KlammSetQuotas": "quota set", "KlammRemoveQuotas": "quota remove",
    "ListScramSecrets": "scram list", "KlammImportAuthority": "ca import", "KlammListAuthorities": "ca list", "KlammDescribeAuthority": "ca show",
    "KlammDescribeNode": "node maintenance", "KlammListNodeEvents": "node events",
    "KlammCordonNode": "node cordon", "KlammUncordonNode": "node uncordon",
    "KlammStartNodeMaintenance": "node maintenance", "KlammEndNodeMaintenance": "node maintenance",
    "KlammCancelNodeMaintenance": "node maintenance", "KlammDrainNode": "node drain",
    "KlammCancelNodeDrain": "node drain",
    "KlammDescribeControlPlane": "control status", "KlammHandOverLeadership": "control handover",
    "KlammDescribeCa": "ca status", "KlammRotateCa": "ca rotate", "KlammRetireCa": "ca retire",
    "CreateReplicator": "replicator create", "ListReplicators": "replicator list",
    "DescribeReplicator": "replicator describe", "UpdateReplicationInfo": "replicator update",
    "DeleteReplicator": "replicator delete", "KlammDescribeReplicatorStatus": "replicator status",
    "KlammListReplicatorEvents": "replicator events", "KlammResolveReplicatorProblems": "replicator resolve",
    "KlammCheckNewReplicator": "replicator check", "KlammCheckReplicator": "replicator check",
    "KlammReadReplicatorLogs": "replicator logs",
    "KlammStartReplicatorCutover": "replicator cutover", "KlammEndReplicatorCutover": "replicator cutover",
    "KlammUnblockReplicatorTopics": "replicator unblock", "KlammFinishReplicatorTopics": "replicator finish",
}


def list_commands():
    """The commands in the sections of `klamm --help`, in order."""
    sections = klamm("--help").stdout.split("\nClusters:\n")[1].split("\nGlobal options")[0]
    return [line[2:21].strip() for line in sections.splitlines() if line.startswith("  ")]


def test_every_operation_has_a_command_and_every_command_a_help():
    with open("controlplane/rest/routes.c") as f:
        table = f.read().split("routes[] = {")[1].split("};")[0]
    routes = [r.group(1) for r in re.finditer(r'\("(\w+)",\s+rest_', table)]
    assert len(routes) > 40, routes
    commands = list_commands()
    for name in set(routes):
        assert COMMANDS[name] in commands, (name, COMMANDS[name])
    for words in set(COMMANDS.values()):
        assert "usage: klamm " + words in klamm(*words.split(), "--help").stdout


def test_a_group_of_commands_has_its_help():
    for group in ("cluster", "config", "topic", "operation", "tags", "policy", "node"):
        text = klamm(group, "--help").stdout
        assert "usage: klamm %s COMMAND" % group in text and "klamm %s --help" % group in klamm(group, code=2).stderr
        listed = [words for words in list_commands() if words.startswith(group + " ")]
        assert listed and all("  " + words in text for words in listed), text
    assert "klamm --help" in klamm("clusters", "--help", code=2).stderr


def test_create_takes_a_configuration_and_chooses_subnets():
    path = K.path("chosen.properties")
    with open(path, "w") as f:
        f.write("log.retention.ms=1000\n")
    klamm("config", "create", "chosen", "--file", path)
    klamm("config", "update", "chosen", "--file", path)
    klamm("cluster", "create", "whole", "--configuration", "chosen")
    info = result("cluster", "describe", "whole")["provisioned"]
    assert info["brokerNodeGroupInfo"]["clientSubnets"] == ["subnet-a", "subnet-b", "subnet-c"], info
    assert info["currentBrokerSoftwareInfo"]["configurationRevision"] == 2, info
    assert info["encryptionInfo"]["encryptionInTransit"] == {"clientBroker": "TLS", "inCluster": True}, info
    delete("whole")
    klamm("cluster", "create", "whole", "--configuration", "chosen", "--revision", "1", "--client-broker", "PLAINTEXT")
    info = result("cluster", "describe", "whole")["provisioned"]
    assert info["currentBrokerSoftwareInfo"]["configurationRevision"] == 1, info
    assert info["encryptionInfo"] == {"encryptionInTransit": {"clientBroker": "PLAINTEXT", "inCluster": True}}, info
    delete("whole")
    klamm("config", "delete", "chosen")
    klamm("cluster", "create", "none", "--configuration", "chosen", code=5)
    klamm("cluster", "create", "none", "--revision", "1", code=2)


def test_a_cluster_that_is_gone_is_told_by_the_exit_code():
    arn = "arn:aws:kafka:us-east-1:123456789012:cluster/gone/12345678-1234-1234-1234-123456789012-1"
    for words in ("cluster describe", "cluster delete", "topic list", "nodes", "bootstrap", "operations", "events", "tags list", "storage"):
        assert "gone" in klamm(*words.split(), arn, code=5).stderr, words


def yaml_agrees(*words):
    data, text = result(*words), klamm(*words, "-o", "yaml").stdout
    assert yaml.safe_load(text) == data, text
    assert klamm(*words).stdout


def certificate(name, *more):
    """A self-signed one and its key as files; the PEM text of the first."""
    path = K.path(name)
    subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-subj", "/O=klamm/CN=" + name, "-keyout",
                    path + ".key", "-out", path, *more], check=True, capture_output=True)
    with open(path) as f:
        return f.read()


def test_an_authority_is_brought_as_its_files_are():
    pem, other = certificate("mine"), certificate("other")
    with open(K.path("mine.key")) as f:
        key = f.read()
    before = store()
    assert "ImportAuthority" in klamm("ca", "import", K.path("mine"), "--dry-run", "-o", "json").stdout and store() == before
    arn = klamm("ca", "import", K.path("mine")).stdout.strip()
    assert arn.startswith("arn:aws:acm-pca:us-east-1:123456789012:certificate-authority/"), arn
    subprocess.run(["openssl", "x509", "-in", K.path("mine"), "-outform", "DER", "-out", K.path("mine.cer")], check=True)
    with open(K.path("mine.txt"), "wb") as f:
        f.write(("\ufeff" + key + "my authority\n" + pem).replace("\n", "\r\n").encode())
    assert klamm("ca", "import", K.path("mine.cer"), K.path("mine.txt")).stdout.split() == [arn, arn]
    told = result("ca", "show", arn)
    assert (told["type"], told["status"], told["subject"], told["certificate"], told["issues"]) == ("ROOT", "ACTIVE", "CN=mine,O=klamm", pem, False)
    assert pem in klamm("ca", "show", arn).stdout and "CN=mine" in klamm("ca", "list").stdout
    assert [a["certificateAuthorityArn"] for a in result("ca", "list")] == [arn]
    yaml_agrees("ca", "list")
    certificate("leaf", "-addext", "basicConstraints=critical,CA:FALSE")
    with open(K.path("two"), "w") as f:
        f.write(pem + other)
    for file, code, words in (("leaf", 1, "is not a CA certificate"), ("two", 1, "import each chain separately"), ("mine.key", 2, "no certificate"),
                              ("none", 2, "none")):
        assert words in klamm("ca", "import", K.path(file), code=code).stderr, file
    klamm("ca", "show", arn[:-1] + "x", code=5)
    assert len(result("ca", "list")) == 1


def test_tables_json_and_yaml_of_all_that_prints():
    path = K.path("p.properties")
    with open(path, "w") as f:
        f.write("log.retention.ms=1000\n")
    create("o")
    arn = result("cluster", "describe", "o")["clusterArn"]
    klamm("tags", "set", "o", "yes=no", "a: b='1'", "n= #")
    klamm("config", "create", "oc", "--file", path)
    told = {"topics": [{"name": "t", "partitions": 1, "replicas": 3, "outOfSync": 0}], "partitions": 1, "replicas": 3,
            "configs": {"retention.ms": "1"}, "items": [{"partition": 0, "leader": 1, "replicas": [1, 2, 3], "isr": [1]}]}
    for a in K.agents:
        a.on_ask = lambda ask: told
    for words in ["cluster list", "cluster describe o", "nodes o", "bootstrap o", "operations o", "versions",
                  "versions --for o", "tags list o", "config list", "config describe oc", "config revisions oc", "node list",
                  "storage o", "topic list o", "topic describe o t", "events o --last 3", "plan cluster reboot o 1"]:
        if words.startswith("events"):
            assert yaml.safe_load(klamm(*words.split(), "-o", "yaml").stdout) == events("o", "--last", "3")
        else:
            yaml_agrees(*words.split())
    operation = result("operations", "o")[0]["operationArn"]
    yaml_agrees("operation", "describe", operation)
    yaml_agrees("cluster", "autoscale", "o", "--max-gib", "100")
    yaml_agrees("cluster", "autoscale", "o", "--max-gib", "100", "--dry-run")
    assert klamm("cluster", "list", "-o", "xml", code=2).stderr.count("table, json or yaml") == 1
    klamm("config", "delete", "oc")
    assert arn in klamm("cluster", "delete", "o").stdout


def asked_of_brokers(tell):
    """What commands have asked a broker for, to which `tell` is the answer."""
    seen = []

    def answer(ask):
        seen.append(ask["with"])
        return tell
    for a in K.agents:
        a.on_ask = answer
    return seen


def test_acls_are_each_combination_of_what_is_named():
    create("acl")
    seen = asked_of_brokers({"acls": [], "count": 0})
    klamm("acl", "add", "acl", "--principal", "alice", "--principal", "Group:x", "--operation", "read", "--operation", "Write",
          "--topic", "t", "--prefixed")
    made = [(a["principal"], a["operation"], a["resourceType"], a["resourceName"], a["patternType"]) for a in seen[-1]["acls"]]
    assert made == [(p, o, "TOPIC", "t", "PREFIXED") for p in ("User:alice", "Group:x") for o in ("READ", "WRITE")], made
    told = klamm("acl", "add", "acl", "--principal", "a", "--operation", "Alter", "--on-cluster", "--deny", "--host", "10.0.0.1").stdout
    assert "User:a" in told and "DENY" in told and "kafka-cluster" in told and "10.0.0.1" in told, told
    klamm("acl", "list", "acl", "--topic", "t")
    assert seen[-1]["filter"] == {"resourceType": "TOPIC", "resourceName": "t", "patternType": "MATCH"}, seen[-1]
    klamm("acl", "remove", "acl", "--topic", "t", "--principal", "alice")
    assert seen[-1]["filter"] == {"resourceType": "TOPIC", "resourceName": "t", "patternType": "LITERAL", "principal": "User:alice"}
    asked = len(seen)
    for words, code in (("add acl --principal a --topic t", 2), ("add acl --principal a --operation fly --topic t", 1),
                        ("remove acl", 1), ("add acl --principal a --operation READ --topic t --host example.org", 1),
                        ("add acl --principal a --operation WRITE --group g", 1), ("list acl --topic t --group g", 2)):
        klamm("acl", *words.split(), code=code)
    assert len(seen) == asked
    delete("acl")


def test_quotas_are_set_by_name_and_taken_away_by_none():
    create("quota")
    seen = asked_of_brokers({"quotas": [{"entity": {"user": "a", "clientId": "<default>"}, "quotas": {"producer_byte_rate": 10}}]})
    told = klamm("quota", "set", "quota", "producer_byte_rate=1e6", "request_percentage=0.5", "consumer_byte_rate=none", "--user", "a",
                 "--client-defaults").stdout
    assert seen[-1]["entity"] == {"user": "a", "clientId": "<default>"} and "request_percentage  0.5" in told, (seen, told)
    assert seen[-1]["quotas"] == {"producer_byte_rate": 1000000, "request_percentage": 0.5, "consumer_byte_rate": None}, seen
    assert "<default>" in klamm("quota", "list", "quota").stdout
    yaml_agrees("quota", "list", "quota", "--user", "a")
    assert "producer_byte_rate" in klamm("quota", "remove", "quota", "--user", "a").stdout
    for words, code in (("producer_byte_rate=fast --user a", 2), ("producer_byte_rate --user a", 2), ("producer_byte_rate=1", 1)):
        klamm("quota", "set", "quota", *words.split(), code=code)
    delete("quota")


def test_groups_are_shown_and_reset():
    create("group")
    group = {"groupId": "g", "state": "Stable", "type": "consumer", "protocolType": "consumer"}
    seen = asked_of_brokers({"groups": [group]})
    assert "Stable" in klamm("group", "list", "group", "--state", "stable", "--prefix", "g").stdout and seen[-1]["state"] == "stable", seen
    seen = asked_of_brokers({"groups": [{**group, "memberCount": 2, "lag": 7, "lagMs": 7500000}], "more": True, "last": "x"})
    told = klamm("group", "list", "group", "--order", "lag", "--topic", "t").stdout
    assert " 2 h" in told and "TIME LAG" in told and len(seen) == 1 and (seen[0]["operation"], seen[0]["topicName"]) == ("list-lags", "t"), (told, seen)
    part = {"topicName": "t", "partition": 0, "committedOffset": 3, "endOffset": 5, "lag": 2, "lagMs": 7500000, "memberId": "m"}
    asked_of_brokers({**group, "lag": 2, "memberCount": 1, "partitions": [part, {**part, "partition": 1, "lagMs": None}],
                      "members": [{"memberId": "m", "clientId": "c", "host": "/10.0.0.1", "partitionCount": 2}]})
    told = klamm("group", "describe", "group", "g").stdout
    assert " 2 h " in told and "/10.0.0.1" in told and " - " in told, told
    yaml_agrees("group", "describe", "group", "g")
    seen = asked_of_brokers({"partitions": [{"topicName": "t", "partition": 0, "committedOffset": None, "newOffset": 5}], "count": 3})
    told = klamm("group", "reset", "group", "g", "--to", "2026-12-24T18:00:00Z", "--topic", "t", "--partition", "0", "--dry-run").stdout
    assert "NEW OFFSET" in told and "and 2 more" in told and "nothing was changed" in told, told
    assert seen[-1] == {"operation": "reset-group", "groupId": "g", "topicName": "t", "partitions": [0], "time": 1798135200000, "dry": True}
    klamm("group", "reset", "group", "g", "--offset", "7")
    assert seen[-1]["offset"] == 7 and "dry" not in seen[-1], seen
    for words, code in (("", 2), ("--to latest --offset 1", 2), ("--to soon", 1), ("--to 2026-13-01", 1), ("--to latest --partition 1", 1)):
        klamm("group", "reset", "group", "g", *words.split(), code=code)
    assert klamm("group", "delete", "group", "g").stdout == "group g was deleted\n"
    delete("group")


def test_records_are_private_unless_klammd_yaml_says_otherwise():
    create("read")
    record = {"partition": 0, "offset": 7, "timestamp": 0, "key": None, "value": {"a": 1}, "headers": [{"key": "h", "value": "x", "valueBytes": 9}]}
    seen = asked_of_brokers({"records": [record], "nextOffset": 8})
    assert "read_records: true" in klamm("topic", "read", "read", "t", code=1).stderr and not seen
    with open(K.path("klammd.yaml"), "a") as f:
        f.write("read_records: true\n")
    K.kill()
    K.start()
    told = until(lambda: subprocess.run([KLAMM, "topic", "read", "read", "t", "--format", "json"], env=env(), text=True,
                                        capture_output=True, check=False).stdout, 20, "an agent is back")
    assert told == '0-7  1970-01-01T00:00:00Z  null  {"a":1}  h=x... (9 bytes)\n', told
    assert seen[-1] == {"operation": "read-records", "topicName": "t", "max": 10, "maxBytes": 1024, "format": "json", "time": -1}, seen
    yaml_agrees("topic", "read", "read", "t", "--partition", "0", "--offset", "5")
    for words in ("--max 51", "--offset 5", "--format xml", "--from soon", "--partition -1"):
        klamm("topic", "read", "read", "t", *words.split(), code=1)
    delete("read")


def test_a_password_comes_from_a_file_or_standard_input():
    create("user")
    klamm("cluster", "secure", "user", "--scram", "on", "--unauthenticated", "off")
    path = K.path("password")
    with open(path, "wb") as f:
        f.write("\ufeffsesame öffne dich\r\n".encode())
    assert klamm("user", "add", "user", "alice", "--password-file", path).stdout == "user alice can now authenticate\n"
    done = subprocess.run([KLAMM, "user", "add", "user", "bob", "-o", "json"], env=env(), input=b"sesame", capture_output=True, check=True)
    assert json.loads(done.stdout)["username"] == "bob" and b"sesame" not in done.stdout + done.stderr
    assert [u["username"] for u in result("user", "list", "user")] == ["alice", "bob"]
    yaml_agrees("user", "list", "user")
    assert "there is no password" in subprocess.run([KLAMM, "user", "add", "user", "eve"], env=env(), input="\n", capture_output=True,
                                                    text=True, check=False).stderr
    plan = klamm("user", "remove", "user", "bob", "--dry-run").stdout
    assert "KlammDeleteUser" in plan and len(result("user", "list", "user")) == 2
    klamm("user", "remove", "user", "bob")
    klamm("user", "remove", "user", "bob", code=5)
    assert "sesame" not in "".join(store()) + K.log() + open(K.path("audit.jsonl"), encoding="utf-8").read()
    delete("user")


@functools.cache
def read_completion_script():
    return klamm("completion", "bash").stdout


def completed(*words):
    """What bash offers for the last of the words."""
    script = read_completion_script()
    program = script + 'COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _klamm; printf "%s\\n" "${COMPREPLY[@]}"'
    path = os.path.dirname(KLAMM) + ":" + os.environ["PATH"]
    done = subprocess.run(["bash", "-c", program, "bash", "klamm", *words], env={**env(), "PATH": path}, capture_output=True,
                          text=True, check=True)
    assert not done.stderr, done.stderr
    return done.stdout.split()


def test_bash_completes_commands_options_values_and_clusters():
    create("tab")
    assert completed("") == sorted(completed(""), key=completed("").index) and "cluster" in completed("")
    assert completed("clus") == ["cluster"] and completed("plan", "clus") == ["cluster"]
    assert completed("cluster", "sc") == ["scale"] and completed("plan", "cluster", "sc") == ["scale"]
    assert completed("cluster", "scale", "x", "--bro") == ["--brokers"]
    assert completed("bootstrap", "x", "--ki") == ["--kind"] and completed("nodes", "x", "-o", "y") == ["yaml"]
    assert completed("nodes", "ta") == ["tab"] and completed("topic", "list", "ta") == ["tab"]
    assert completed("cluster", "create", "n", "--request", K.path("klammd.y")) == [K.path("klammd.yaml")]
    assert completed("ca", "import", K.path("klammd.y")) == [K.path("klammd.yaml")]
    assert completed("nothing", "") == []
    help_ = klamm("--help").stdout
    offered = functools.cache(completed)
    for words in set(COMMANDS.values()):
        first, _, second = words.partition(" ")
        assert words in help_ and first in offered("")
        assert not second or second in offered(first, "")
        for option in re.findall(r"^  --([a-z-]+)", klamm(*words.split(), "--help").stdout, re.M):
            assert "--" + option in completed(*words.split(), "--"), (words, option)
            break
    delete("tab")


def test_the_manual_is_good_roff():
    text = klamm("man").stdout
    for words in set(COMMANDS.values()):
        assert '.SS "klamm ' + words in text
    assert subprocess.run(["bash", "-n"], input=klamm("completion", "bash").stdout, text=True).returncode == 0
    assert klamm("completion", "zsh").stdout.startswith("#compdef klamm\n")
    klamm("completion", "fish", code=2)


def installed():
    """Where `make install` has put this build, PREFIX=/usr."""
    root = K.path("root")
    if not os.path.exists(root):
        mode = os.path.basename(os.path.dirname(KLAMM))
        subprocess.run(["make", "-s", "install", "MODE=" + mode, "DESTDIR=" + root, "PREFIX=/usr", "TERRAFORM=no"], check=True,
                       env={k: v for k, v in os.environ.items() if k not in ("MAKEFLAGS", "MAKELEVEL", "MFLAGS", "PREFIX")})
    return root + "/usr"


def text_of(page):
    with open(os.path.join(installed(), "share/man", page)) as f:
        return f.read().replace("\\-", "-")


def usage_of(program, *words):
    return subprocess.run([installed() + "/bin/" + program, *words, "--help"], check=True, capture_output=True, text=True).stdout


def test_what_is_installed_works():
    bin_ = installed() + "/bin/"
    assert sorted(os.listdir(bin_)) == ["klamm", "klamm-agent", "klamm-broker", "klamm-replicator", "klammd"]
    listed = subprocess.run([bin_ + "klamm", "cluster", "list", "-o", "json"], env=env(), check=True, capture_output=True)
    assert json.loads(listed.stdout) == result("cluster", "list")
    Klammd(bin_ + "klammd").stop()
    assert "klamm-broker" in subprocess.run([bin_ + "klamm-broker", "--version"], check=True, capture_output=True, text=True).stdout
    for path, words in [("bash-completion/completions/klamm", ["completion", "bash"]), ("man/man1/klamm.1", ["man"]),
                        ("zsh/site-functions/_klamm", ["completion", "zsh"])]:
        with open(os.path.join(installed(), "share", path)) as f:
            assert f.read() == klamm(*words).stdout
    for name in ("klammd", "klamm-agent"):
        with open(installed() + "/lib/systemd/system/%s.service" % name) as f:
            unit = f.read()
        program, _, options = unit.replace("\\\n", "").split("ExecStart=")[1].split("\n")[0].partition(" ")
        assert program == "/usr/bin/" + name and "@" not in unit, unit
        assert set(re.findall(r"--[a-z-]+", options)) <= set(re.findall(r"--[a-z-]+", usage_of(name))), unit


def test_the_manual_has_every_option():
    for name, subcommands in (("klammd", ["init", "backup", "restore", "etcd"]), ("klamm-agent", ["join", "rebalance"]), ("klamm-broker", []),
                              ("klamm-replicator", [])):
        usage = usage_of(name) + "".join(usage_of(name, word) for word in subcommands)
        page = text_of("man8/%s.8" % name)
        options = set(re.findall(r"--[a-z][a-z-]+", usage)) | {"--help"}
        assert options and options == set(re.findall(r"^\.BI? (--[a-z-]+)", page, re.M)) | {"--help"}, (name, options)
        assert page.startswith('.TH %s 8 ' % name.upper()), page


def events(name, *words):
    return [json.loads(line) for line in klamm("events", name, "-o", "json", *words).stdout.splitlines()]


def types(found):
    return collections.Counter(e["type"] for e in found)


def tell_of_settings(name):
    """Events of what a cluster has beside brokers, by the commands that change it."""
    before = events(name)[-1]["number"]
    arn, path = result("cluster", "describe", name)["clusterArn"], K.path("told.json")
    klamm("tags", "set", name, "a=1", "b=2")
    klamm("tags", "set", name, "a=1")
    klamm("tags", "remove", name, "b")
    with open(path, "w") as f:
        json.dump({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "123456789012"}, "Resource": arn,
                                                           "Action": "kafka:CreateVpcConnection"}]}, f)
    klamm("policy", "put", name, "--file", path)
    klamm("policy", "delete", name)
    klamm("cluster", "autoscale", name, "--max-gib", "100")
    klamm("cluster", "autoscale", name, "--off")
    with open(path, "w") as f:
        f.write("log.retention.ms=1000\n")
    klamm("config", "create", "told", "--file", path)
    klamm("config", "update", "told", "--file", path)
    klamm("cluster", "configure", name, "told", "--revision", "1")
    klamm("config", "update", "told", "--file", path)
    settings = ("TAGS", "CLUSTER_POLICY", "STORAGE_SCALING", "CONFIGURATION")
    found = [e for e in events(name) if e["number"] > before and e["type"].startswith(settings)]
    assert [e["type"] for e in found] == ["TAGS_SET", "TAGS_REMOVED", "CLUSTER_POLICY_PUT", "CLUSTER_POLICY_DELETED",
                                          "STORAGE_SCALING_SET", "STORAGE_SCALING_OFF", "CONFIGURATION_UPDATED"], found
    assert found[0]["tags"] == {"a": "1", "b": "2"} and found[1]["tags"] == {"b": "2"}, found
    assert found[6]["message"] == "Configuration told has a new revision 3. The cluster still uses revision 1.", found
    assert all(e["message"] in klamm("events", name).stdout for e in found)


def test_events_tell_each_thing_once_though_klammd_is_killed():
    create("e")
    begun = types(events("e"))
    assert begun["CLUSTER_CREATED"] == begun["CLUSTER_ACTIVE"] == begun["OPERATION_ENDED"] == 1, begun
    assert begun["BROKER_LAUNCHED"] == begun["BROKER_RUNNING"] == begun["CONTROLLER_RUNNING"] == 3, begun
    assert klamm("events", "e", "--last", "0").stdout == ""
    follower = subprocess.Popen(["timeout", "240", KLAMM, "events", "e", "-f", "--last", "1"], env=env(),
                                stdout=subprocess.PIPE, text=True)
    first = follower.stdout.readline()  # from here on, it prints every new event
    last = max(e["number"] for e in events("e") if e["message"] in first)
    operation = klamm("cluster", "reboot", "e", "1", "2", "3", "--no-wait").stdout.strip()
    rng = random.Random(SEED)
    for _ in range(4):
        time.sleep(rng.random() / 20)
        K.kill()
        K.start()
    klamm("operation", "wait", operation)
    found = [e for e in events("e") if e["number"] > last]
    assert [e["number"] for e in found] == list(range(last + 1, last + 1 + len(found)))
    seen = types(found)
    assert seen["OPERATION_BEGUN"] == seen["OPERATION_ENDED"] == 1 and seen["BROKER_RESTARTED"] == 3, seen
    assert seen["OPERATION_STEP"] == seen["BROKER_RUNNING"] == 3 and not seen["BROKER_DIED"], seen
    for kind in ("BROKER_RESTARTED", "BROKER_RUNNING"):
        assert [e["id"] for e in found if e["type"] == kind] == [1, 2, 3], found
    heard = [follower.stdout.readline() for _ in found]  # it has waited for klammd
    follower.terminate()
    follower.wait()
    assert all(e["message"] in line for e, line in zip(found, heard)), heard
    assert [e["number"] for e in events("e", "--last", "2")] == [e["number"] for e in found[-2:]]
    for a in K.agents:
        a.on_ask = lambda ask: {}
    klamm("topic", "create", "e", "t")
    klamm("topic", "delete", "e", "t")
    klamm("cluster", "grow", "e", "--volume-gib", "50")
    tail = events("e")
    seen = types(tail)
    assert seen["TOPIC_CREATED"] == seen["TOPIC_DELETED"] == seen["STORAGE_GROWN"] == 1, seen
    assert len(tail) < 100
    tell_of_settings("e")
    arn = result("cluster", "describe", "e")["clusterArn"]
    delete("e")
    assert events(arn)[-1]["type"] == "CLUSTER_DELETED"
    klamm("events", "e", code=5)
    klamm("events", arn[:-1] + "0", code=5)


def findings():
    """{check: finding} of `klamm doctor`."""
    return {f["check"]: f for f in json.loads(klamm("doctor", "-o", "json", code=1).stdout)["findings"]}


def test_the_doctor_tells_what_agents_of_an_older_release_report():
    create("d")
    asked = []
    for a in K.agents:
        a.on_ask = lambda ask: asked.append(ask) or {}
    found = findings()  # they cannot be asked what is wrong, and never are
    assert list(found) == ["node"] and not asked, found
    assert found["node"]["severity"] == "unknown" and "too old" in found["node"]["problem"], found
    assert found["node"]["subject"] == "node node-a, node node-b, node node-c", found
    a = K.agents[0]
    broker = next(p for p in a.wanted if p["kind"] == "broker" and p["clusterName"] == "d")
    a.used = {broker["id"]: broker["volumeBytes"] * 85 // 100}
    a.report()
    found = findings()["storage"]
    assert found["severity"] == "warning" and "85% full" in found["problem"], found
    assert "klamm cluster grow d --volume-gib N" in found["remedy"], found
    a.failure = "the port is taken"
    a.report()
    found = findings()["process"]
    assert found["severity"] == "error" and "the port is taken" in found["problem"] and "node-a" in found["subject"], found
    text = klamm("doctor", code=1).stdout.splitlines()
    assert text[0].startswith("error ") and "the process is not available: the port is taken. For details, see its log" in text[0], text
    assert text[-1].endswith(": checked klammd, 3 nodes, 1 cluster"), text
    a.failure, a.used = None, {}
    a.report()
    delete("d")


def main():
    global K, KLAMM
    KLAMM = os.path.abspath(sys.argv[2])
    K = Klammd(sys.argv[1])
    return run_tests(K, globals(), sys.argv[3:])


if __name__ == "__main__":
    sys.exit(main())
