"""Clients of another VPC: let in by a VPC connection, at listeners of their own, and by nothing else."""
import contextlib
import json
import socket
import ssl

import boto3
import records
from botocore.exceptions import ClientError
from harness import PATIENCE, Parts, run, until, wait_and_check_speed
from secured_test import active, administrator, refuses, request, signed, tls, ways
from service_test import Traffic

BOTH = {"Sasl": {"Scram": {"Enabled": True}, "Iam": {"Enabled": True}}}


def start(parts, more):
    with open(parts.dir / "klammd.yaml", "a", encoding="utf-8") as f:
        f.write(more)
    parts.start()


def connected(parts, arn, **authentication):
    """UpdateConnectivity, to its end."""
    client = parts.client()
    version = client.describe_cluster(ClusterArn=arn)["ClusterInfo"]["CurrentVersion"]
    operation = client.update_connectivity(
        ClusterArn=arn, CurrentVersion=version,
        ConnectivityInfo={"VpcConnectivity": {"ClientAuthentication": authentication}})["ClusterOperationArn"]
    until(lambda: client.describe_cluster_operation(ClusterOperationArn=operation)["ClusterOperationInfo"]["OperationState"]
          == "UPDATE_COMPLETE", 60, "it is over", 0.1)


def is_shown_out(broker, source="127.0.0.1"):
    """Whether the broker closes the connection instead of answering a TLS ClientHello."""
    host, port = broker.split(":")
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), hello, server_hostname=host).do_handshake()
    with socket.create_connection((host, int(port)), 20 * PATIENCE, source_address=(source, 0)) as s:
        try:
            s.sendall(hello.read())
            return s.recv(1) == b""
        except (ConnectionResetError, BrokenPipeError):
            return True


def refused(call, *words, **arguments):
    try:
        raise AssertionError(f"taken: {call(**arguments)}")
    except ClientError as e:
        assert all(w in e.response["Error"]["Message"] for w in words), e


def connection(arn, vpc="vpc-partner", authentication="SASL_IAM"):
    return {"TargetClusterArn": arn, "Authentication": authentication, "VpcId": vpc, "ClientSubnets": ["subnet-theirs"],
            "SecurityGroups": ["sg-theirs"]}


def clients_of_another_vpc_come_by_a_connection():
    with Parts() as parts:
        start(parts, "networks:\n  - {id: vpc-partner, cidr: 127.0.0.1/32}\n  - {id: vpc-far, cidr: 192.0.2.0/24}\n")
        arn, _ = active(parts, **request("shared", **BOTH))
        client, own = parts.client(), ways(parts, arn)
        refused(client.create_vpc_connection, "Enable it with UpdateConnectivity", **connection(arn))
        inside = signed(parts, own["SaslIam"], administrator(parts))
        with Traffic(inside.pop("bootstrap.servers"), "t", **inside):  # nothing is lost while the listeners are opened
            connected(parts, arn, Sasl={"Iam": {"Enabled": True}})
        found = ways(parts, arn)
        assert {k: found[k] for k in own} == own and set(found) - set(own) == {"VpcConnectivitySaslIam"}, found
        brokers = found["VpcConnectivitySaslIam"].split(",")
        assert [b.split(":")[1] for b in brokers] == ["14003", "14006", "14009"], brokers
        assert all(is_shown_out(b) for b in brokers)
        refused(client.create_vpc_connection, "vpc-nobodys", **connection(arn, "vpc-nobodys"))
        refused(client.create_vpc_connection, "SASL_SCRAM", **connection(arn, authentication="SASL_SCRAM"))
        far = client.create_vpc_connection(**connection(arn, "vpc-far"))["VpcConnectionArn"]
        assert is_shown_out(brokers[0])
        made = client.create_vpc_connection(Tags={"team": "a"}, **connection(arn))["VpcConnectionArn"]
        wait_and_check_speed(lambda: not any(is_shown_out(b) for b in brokers), 2 * PATIENCE, "the brokers let it in")
        records.through(signed(parts, found["VpcConnectivitySaslIam"], administrator(parts)), "u")
        told = client.describe_vpc_connection(Arn=made)
        assert (told["State"], told["TargetClusterArn"], told["Subnets"], told["Tags"]) == (
            "AVAILABLE", arn, ["subnet-theirs"], {"team": "a"}), told
        client.tag_resource(ResourceArn=made, Tags={"cost": "b"})
        assert client.list_tags_for_resource(ResourceArn=made)["Tags"] == {"team": "a", "cost": "b"}
        assert {v["VpcConnectionArn"] for v in client.list_vpc_connections()["VpcConnections"]} == {far, made}
        client.reject_client_vpc_connection(ClusterArn=arn, VpcConnectionArn=made)
        wait_and_check_speed(lambda: all(is_shown_out(b) for b in brokers), 2 * PATIENCE, "it is rejected")
        states = {v["VpcConnectionArn"]: v["State"] for v in client.list_client_vpc_connections(ClusterArn=arn)["ClientVpcConnections"]}
        assert states == {far: "AVAILABLE", made: "REJECTED"}, states
        assert client.delete_vpc_connection(Arn=made)["State"] == "DELETING"
        refused(client.describe_vpc_connection, made, Arn=made)
        connected(parts, arn, Sasl={"Iam": {"Enabled": False}})
        assert ways(parts, arn) == own and client.describe_vpc_connection(Arn=far)["State"] == "INACTIVE"


def the_policy_of_a_cluster_says_who_may_connect_a_vpc():
    with Parts() as parts:
        parts.start()
        arn, _ = active(parts, **request("guarded", **BOTH))
        connected(parts, arn, Sasl={"Iam": {"Enabled": True}})
        iam = parts.client("iam")
        alice = iam.create_user(UserName="alice")["User"]["Arn"]
        key = iam.create_access_key(UserName="alice")["AccessKey"]
        theirs = boto3.client("kafka", endpoint_url=parts.endpoint, region_name="us-east-1", aws_access_key_id=key["AccessKeyId"],
                              aws_secret_access_key=key["SecretAccessKey"])
        refused(theirs.create_vpc_connection, "kafka:CreateVpcConnection", arn, **connection(arn, "vpc-test"))
        parts.client().put_cluster_policy(ClusterArn=arn, Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
            "Effect": "Allow", "Principal": {"AWS": alice}, "Action": "kafka:CreateVpcConnection", "Resource": arn}]}))
        made = theirs.create_vpc_connection(**connection(arn, "vpc-test"))["VpcConnectionArn"]
        refused(theirs.delete_vpc_connection, "kafka:DeleteVpcConnection", Arn=made)


def public_access_is_for_clusters_that_let_nobody_in_without_a_key():
    with Parts() as parts:
        start(parts, "client_domain: kafka.example.org\n")
        client = parts.client()
        arn, _ = active(parts, **{**request("open", **BOTH), "KafkaVersion": "4.2.0"})
        public = {"ClusterArn": arn, "ConnectivityInfo": {"PublicAccess": {"Type": "SERVICE_PROVIDED_EIPS"}}}

        def version():
            return client.describe_cluster(ClusterArn=arn)["ClusterInfo"]["CurrentVersion"]
        refused(client.update_connectivity, "allow.everyone.if.no.acl.found", CurrentVersion=version(), **public)
        closed = client.create_configuration(Name="closed", ServerProperties=b"allow.everyone.if.no.acl.found = false\n")["Arn"]
        parts.klamm("cluster", "configure", "open", "closed")
        parts.klamm("vpc", "open", "open", "--public", "on")
        found = ways(parts, arn)
        uuid = arn.rsplit("/", 1)[1][:6]
        assert found["PublicSaslIam"].split(",")[0] == f"b-1-public.open.{uuid}.kafka.example.org:9198", found
        assert set(found) == {"SaslScram", "SaslIam", "PublicSaslScram", "PublicSaslIam"}, found
        address = found["SaslIam"].split(",")[0].split(":")[0]
        assert not is_shown_out(f"{address}:9196") and not is_shown_out(f"{address}:9198")
        refused(client.update_security, "publicAccess", ClusterArn=arn, CurrentVersion=version(),
                ClientAuthentication={"Unauthenticated": {"Enabled": True}})
        client.update_configuration(Arn=closed, ServerProperties=b"")
        refused(client.update_cluster_configuration, "publicAccess", ClusterArn=arn, CurrentVersion=version(),
                ConfigurationInfo={"Arn": closed, "Revision": 2})
        refused(client.update_cluster_kafka_version, "publicAccess", ClusterArn=arn, CurrentVersion=version(),
                TargetKafkaVersion="4.3.0", ConfigurationInfo={"Arn": closed, "Revision": 2})
        parts.klamm("vpc", "open", "open", "--public", "off")
        until(lambda: refuses((address, 9198)), 5, "the listener is closed")
        assert set(ways(parts, arn)) == {"SaslScram", "SaslIam"}


def brokers_have_names_in_the_domain_of_other_vpcs():
    with Parts() as parts:
        start(parts, "client_domain: kafka.example.org\n")
        arn, _ = active(parts, **request("named", **BOTH))
        connected(parts, arn, Sasl={"Scram": {"Enabled": True}})
        first = ways(parts, arn)["VpcConnectivitySaslScram"].split(",")[0]
        name, port = first.split(":")
        uuid = arn.rsplit("/", 1)[1]
        assert (name, port) == (f"b-1.scram.named.{uuid[:6]}.kafka.example.org", "14002"), first
        parts.client().create_vpc_connection(**connection(arn, "vpc-test", "SASL_SCRAM"))
        address = ways(parts, arn)["SaslScram"].split(",")[0].split(":")[0]
        wait_and_check_speed(lambda: not is_shown_out(f"{address}:{port}", address), 2 * PATIENCE, "the broker lets it in")
        trust = ssl.create_default_context(cafile=tls(parts, "")["ssl.ca.location"])
        # From an address of the cluster's own VPC; the name is what the certificate is checked for.
        plain = socket.create_connection((address, int(port)), 5, source_address=(address, 0))
        with trust.wrap_socket(plain, server_hostname=name) as secure:
            assert ("DNS", name) in secure.getpeercert()["subjectAltName"]


if __name__ == "__main__":
    run([clients_of_another_vpc_come_by_a_connection, public_access_is_for_clusters_that_let_nobody_in_without_a_key,
         the_policy_of_a_cluster_says_who_may_connect_a_vpc,
         brokers_have_names_in_the_domain_of_other_vpcs])
