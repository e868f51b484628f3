"""Refusals of services, operations and regions that klamm does not have, as botocore reports them.

    unsupported_test.py KLAMMD [TEST...]

KLAMM_FULL=1 adds every service that botocore has a model for, and every operation of klamm's services."""
import http.client
import io
import json
import os
import socket
import sys
from pathlib import Path
from typing import Any

import botocore.config
import botocore.exceptions
import botocore.session
from klammd import ACCOUNT, KEY, REGION, Klammd, run_tests

GUIDE = "docs/guides/terraform-aws.md"
CODE = "ServiceNotSupported"
FULL = os.environ.get("KLAMM_FULL") == "1"
OWN = {"kafka", "ec2", "sts", "iam", "application-autoscaling", "kms", "secretsmanager", "acm-pca", "cloudwatch",
       "logs"}
SESSION = botocore.session.get_session()
K: Klammd


def client(service: str, endpoint: str = "", region: str = REGION, key: str = KEY, secret: str = "",
           **config: Any) -> Any:
    """Retries are on, so that a refusal that provokes them is noticed."""
    endpoint = endpoint or K.endpoint
    c = SESSION.create_client(
        service, region, endpoint_url=endpoint, aws_access_key_id=key, aws_secret_access_key=secret or K.secret,
        verify=K.path("data/pki/ca.crt"),
        config=botocore.config.Config(retries={"mode": "standard", "total_max_attempts": 2}, proxies={},
                                      inject_host_prefix=False, parameter_validation=False,
                                      endpoint_discovery_enabled=False, s3={"addressing_style": "path"}, **config))

    def keep_on_endpoint(request: Any, **_: Any) -> None:
        """Some endpoint rules prefix the host name even so."""
        request.url = endpoint + "/" + request.url.split("://", 1)[1].partition("/")[2]

    c.meta.events.register("before-send", keep_on_endpoint)
    return c


def refusal(call: Any, **arguments: Any) -> tuple[int, str, str]:
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as e:
        metadata, error = e.response["ResponseMetadata"], e.response["Error"]
        assert metadata["RetryAttempts"] == 0, e.response
        return metadata["HTTPStatusCode"], error["Code"], error["Message"]
    raise AssertionError("not refused")


def expect(call: Any, code: str, *words: str, **arguments: Any) -> None:
    seen = refusal(call, **arguments)
    assert seen[:2] == (400, code) and all(w in seen[2] for w in ("not supported by klamm", GUIDE, *words)), seen


def last_audit_line() -> dict[str, Any]:
    line: dict[str, Any] = json.loads(Path(K.path("audit.jsonl")).read_text().splitlines()[-1])
    return line


def send(method: str, path: str, headers: dict[str, str], body: bytes = b"") -> tuple[int, Any, bytes]:
    connection = http.client.HTTPConnection(K.host, K.http, timeout=60)
    try:
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        return answer.status, answer.headers, answer.read()
    finally:
        connection.close()


def scoped(service: str) -> dict[str, str]:
    return {"Authorization": f"AWS4-HMAC-SHA256 Credential=X/20260101/{REGION}/{service}/aws4_request, "
                             "SignedHeaders=host, Signature=0", "X-Amz-Date": "20260101T000000Z"}


def test_each_protocol_carries_the_message() -> None:
    expect(client("glue").create_registry, CODE, "Glue", "CreateRegistry", RegistryName="r")
    expect(client("firehose").list_delivery_streams, CODE, "Data Firehose", "ListDeliveryStreams")
    expect(client("sqs").list_queues, CODE, "'sqs'", "ListQueues")
    expect(client("kafkaconnect").list_connectors, CODE, "MSK Connect")
    expect(client("sns").create_topic, CODE, "SNS", "CreateTopic", Name="t")
    expect(client("route53").get_hosted_zone, CODE, "Route 53", Id="Z1")
    expect(client("s3control").get_public_access_block, CODE, "S3", AccountId=ACCOUNT)
    expect(client("cognito-identity").get_id, CODE, "CognitoIdentity", "GetId", IdentityPoolId="p")  # never signed
    status, headers, body = send("POST", "/service/S/operation/Op", scoped("x") | {"Smithy-Protocol": "rpc-v2-cbor"})
    assert (status, headers["Smithy-Protocol"], headers["Content-Type"]) == (400, "rpc-v2-cbor", "application/cbor")
    assert b"\x66__type" in body and b"#" + CODE.encode() in body and b"so Op was refused" in body, body


def test_s3_with_every_kind_of_payload() -> None:
    for endpoint in (K.endpoint, K.tls_endpoint):  # over TLS, uploads are streamed with a trailing checksum
        s3 = client("s3", endpoint)
        expect(s3.create_bucket, CODE, "S3", Bucket="logs")
        expect(s3.put_object, CODE, "S3", Bucket="logs", Key="a b//c", Body=io.BytesIO(bytes(200_000)))
        assert refusal(s3.head_bucket, Bucket="logs") == (501, "501", "Not Implemented")
        expect(s3.get_object, CODE, "S3", Bucket="logs", Key="k")
    for payload in ("UNSIGNED-PAYLOAD", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"):
        status, _, body = send("PUT", "/logs/k", scoped("s3") | {"X-Amz-Content-Sha256": payload}, b"x")
        assert status == 400 and body.splitlines()[1].startswith(b"<Error><Code>" + CODE.encode()), body


def test_an_answer_to_head_has_no_body() -> None:
    for headers, status in ((scoped("s3"), b"501"), ({}, b"403")):
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        with socket.create_connection((K.host, K.http), timeout=60) as s, s.makefile("rb") as stream:
            s.sendall(f"HEAD /logs HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{lines}\r\n".encode())
            head, _, body = stream.read().partition(b"\r\n\r\n")
        assert head.split()[1] == status and not body and (GUIDE.encode() in head) == bool(headers), (head, body)


def test_missing_operations_are_named() -> None:
    expect(lambda: client("kafka").list_channels(ClusterArn="x"), "BadRequestException", "ListChannels")
    expect(client("iam").list_saml_providers, "InvalidAction", "IAM operation ListSAMLProviders")
    expect(client("sts").assume_role_with_saml, "InvalidAction", "STS operation AssumeRoleWithSAML")
    expect(client("kms").sign, "UnknownOperationException", "KMS operation Sign")
    expect(client("cloudwatch").list_dashboards, "InvalidAction", "CloudWatch operation ListDashboards")
    expect(client("ec2").create_internet_gateway, "InvalidAction", "CreateInternetGateway", "does not route")


def test_the_refusal_reveals_nothing_and_is_audited() -> None:
    answers = set()
    for options in ({}, {"secret": "wrong"}, {"key": "AKIDUNKNOWN"}, {"region": "eu-west-1"}):
        answers.add(refusal(client("sns", **options).list_topics))
        line = last_audit_line()
        assert (line["service"], line["action"], line["error"]) == ("sns", "ListTopics", CODE), line
        assert line["accessKey"] == options.get("key", KEY) and line["address"] and "principal" not in line, line
    assert len(answers) == 1 and REGION not in str(answers), answers
    assert refusal(client("kms", secret="wrong").sign)[1] == "InvalidSignatureException"


def test_names_from_the_request_are_sanitized() -> None:
    odd = '<"\\\xff%s' + "x" * 5000
    status, _, body = send("POST", "/", scoped(odd) | {"X-Amz-Target": "S." + odd})
    assert status == 400 and len(body) < 500 and "'?????sxx" in json.loads(body)["message"], body
    assert last_audit_line()["action"] == "?????s" + "x" * 74


def test_a_wrong_region_is_explained_to_authenticated_callers_only() -> None:
    for service, operation in (("kafka", "list_clusters"), ("kms", "list_keys"), ("cloudwatch", "describe_alarms")):
        message = refusal(getattr(client(service, region="eu-west-1"), operation))[2]
        assert all(w in message for w in ("'eu-west-1'", f"'{REGION}'", "klamm dev --region", GUIDE)), message
        assert "principal" in last_audit_line()
        message = refusal(getattr(client(service, region="eu-west-1", secret="wrong"), operation))[2]
        assert REGION not in message and "principal" not in last_audit_line(), message
    assert client("sts", region="eu-west-1").get_caller_identity()["Account"] == ACCOUNT


def example(shape: Any) -> Any:
    """A value with the required members only."""
    if shape.type_name == "structure":
        return {name: example(shape.members[name]) for name in shape.required_members}
    values = {"list": [], "map": {}, "string": ACCOUNT, "blob": b"x", "boolean": True}
    return values.get(shape.type_name, 1)


def arguments_of(c: Any, operation: str) -> Any:
    shape = c.meta.service_model.operation_model(operation).input_shape
    return example(shape) if shape else {}


def test_other_services_of_botocore() -> None:
    # These cannot be called with Signature Version 4 and a plain endpoint, or have only unsigned REST operations.
    excluded = {"account-access-runtime", "codecatalyst", "importexport", "sdb", "sso", "cloudfront-keyvaluestore"}
    services = set(SESSION.get_available_services()) - OWN - excluded if FULL else {"iam-toolbox", "s3outposts"}
    wrong = {}
    for service in sorted(services):
        c = client(service)
        model = c.meta.service_model
        signed = [o for o in map(model.operation_model, model.operation_names)
                  if o.resolved_auth_type not in ("none", "smithy.api#noAuth") and o.http["method"] != "HEAD"
                  and not o.has_event_stream_input]
        operation = min(signed, key=lambda o: len(o.input_shape.required_members) if o.input_shape else 0)
        seen = refusal(getattr(c, botocore.xform_name(operation.name)), **arguments_of(c, operation.name))
        if seen[:2] != (400, CODE) or GUIDE not in seen[2]:
            wrong[service] = seen
    assert not wrong, wrong


def test_every_missing_operation_is_named() -> None:
    wrong, missing = {}, 0
    for service in sorted(OWN) if FULL else ["kms"]:
        c = client(service)
        for operation in c.meta.service_model.operation_names:
            try:
                getattr(c, botocore.xform_name(operation))(**arguments_of(c, operation))
            except botocore.exceptions.ClientError as e:
                error, status = e.response["Error"], e.response["ResponseMetadata"]["HTTPStatusCode"]
                if error["Code"].startswith(("InvalidAction", "Unknown", "MissingAuth")) or GUIDE in str(error):
                    missing += 1
                    if status != 400 or operation not in error["Message"] or GUIDE not in error["Message"]:
                        wrong[service, operation] = error
    assert missing and not wrong, wrong


def main() -> int:
    global K  # noqa: PLW0603
    K = Klammd(sys.argv[1])
    return int(run_tests(K, globals(), sys.argv[2:]))


if __name__ == "__main__":
    sys.exit(main())
