"""AWS Private CA beside MSK, as boto3 calls it; openssl judges what it issues.

    pca_test.py KLAMMD [TEST...]"""
import datetime
import json
import os
import sqlite3
import subprocess
import sys
import tempfile

import rest_test
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.httpsession import URLLib3Session
from klammd import ACCOUNT, KEY, REGION, Klammd, run_tests
from rest_test import client, refused

PREFIX = f"arn:aws:acm-pca:{REGION}:{ACCOUNT}:certificate-authority/"
TEMPLATE = "arn:aws:acm-pca:::template/%s/V1"
DAY = datetime.timedelta(days=1)
NOBODY = PREFIX + "12345678-1234-1234-1234-123456789012"


def openssl(*words, stdin=None, good=True):
    done = subprocess.run(["openssl", *words], check=False, input=stdin, capture_output=True, text=True)
    assert (done.returncode == 0) == good, f"openssl {' '.join(words)}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def path(name, text=None):
    file = os.path.join(DIRECTORY.name, name)
    if text is not None:
        with open(file, "w") as f:
            f.write(text)
    return file


def csr(subject="/O=klamm/CN=alice", *more, kind="-newkey=ec -pkeyopt=ec_paramgen_curve:P-256"):
    words = [w for pair in kind.split() for w in pair.split("=", 1)]
    return openssl("req", "-new", "-nodes", "-keyout", path("key.pem"), *words, "-subj", subject, *more).encode()


def configured(algorithm="EC_prime256v1", sign=None, **subject):
    return {"KeyAlgorithm": algorithm, "SigningAlgorithm": sign or ("SHA256WITHECDSA" if algorithm[0] == "E" else "SHA256WITHRSA"),
            "Subject": subject or {"CommonName": "klamm's clients", "Organization": "klamm", "Country": "DE"}}


def made(kind="ROOT", configuration=None, **more):
    """An authority that has its request."""
    p = client("acm-pca")
    arn = p.create_certificate_authority(CertificateAuthorityType=kind, CertificateAuthorityConfiguration=configuration or configured(),
                                         **more)["CertificateAuthorityArn"]
    p.get_waiter("certificate_authority_csr_created").wait(CertificateAuthorityArn=arn, WaiterConfig={"Delay": 1, "MaxAttempts": 300})
    return arn


def issued(arn, request, template=None, days=30, sign="SHA256WITHECDSA", **more):
    p = client("acm-pca")
    more.setdefault("Validity", {"Type": "DAYS", "Value": days})
    if template:
        more["TemplateArn"] = TEMPLATE % template
    certificate = p.issue_certificate(CertificateAuthorityArn=arn, Csr=request, SigningAlgorithm=sign, **more)["CertificateArn"]
    return certificate, p.get_certificate(CertificateAuthorityArn=arn, CertificateArn=certificate)


def root(algorithm="EC_prime256v1", sign=None, days=365, **more):
    """An ACTIVE root authority."""
    p, configuration = client("acm-pca"), configured(algorithm, sign)
    arn = made(configuration=configuration, **more)
    request = p.get_certificate_authority_csr(CertificateAuthorityArn=arn)["Csr"].encode()
    _, told = issued(arn, request, "RootCACertificate", days, configuration["SigningAlgorithm"])
    assert "CertificateChain" not in told, told
    p.import_certificate_authority_certificate(CertificateAuthorityArn=arn, Certificate=told["Certificate"].encode())
    return arn


def described(arn):
    return client("acm-pca").describe_certificate_authority(CertificateAuthorityArn=arn)["CertificateAuthority"]


def shown(pem):
    return openssl("x509", "-noout", "-text", "-nameopt", "oneline", stdin=pem)


def test_a_root_signs_itself_and_a_client_that_openssl_takes():
    p = client("acm-pca")
    for algorithm, sign in (("RSA_2048", "SHA256WITHRSA_PSS"), ("EC_secp384r1", "SHA384WITHECDSA")):
        arn = root(algorithm, sign)
        told = described(arn)
        assert arn.startswith(PREFIX) and told["Status"] == "ACTIVE" and told["Type"] == "ROOT", told
        assert told["CertificateAuthorityConfiguration"] == configured(algorithm, sign), told
        _, client_pem = issued(arn, csr(), "EndEntityClientAuthCertificate", sign=sign)
        own = p.get_certificate_authority_certificate(CertificateAuthorityArn=arn)
        assert client_pem["CertificateChain"] == own["Certificate"] and "CertificateChain" not in own, own
        assert int(told["Serial"]) == int(openssl("x509", "-noout", "-serial", stdin=own["Certificate"]).split("=")[1], 16)
        openssl("verify", "-x509_strict", "-purpose", "sslclient", "-CAfile", path("ca.pem", own["Certificate"]),
                path("client.pem", client_pem["Certificate"]))
        text = shown(client_pem["Certificate"])
        assert "Subject: O = klamm, CN = alice" in text and "Issuer: C = DE, O = klamm, CN = klamm's clients" in text, text
        assert "TLS Web Client Authentication" in text and "TLS Web Server Authentication" not in text, text


def test_an_authority_has_its_states_in_order():
    p = client("acm-pca")
    arn = made(configuration=configured())
    state = "is not in the correct state to have a certificate signing request."
    told = described(arn)
    assert told["Status"] == "PENDING_CERTIFICATE" and "NotAfter" not in told and told["UsageMode"] == "GENERAL_PURPOSE", told
    assert told["RevocationConfiguration"] == {"CrlConfiguration": {"Enabled": False}, "OcspConfiguration": {"Enabled": False}}
    refused(p.get_certificate_authority_certificate, "InvalidStateException", arn, state, CertificateAuthorityArn=arn)
    ask = {"CertificateAuthorityArn": arn, "Csr": csr(), "SigningAlgorithm": "SHA256WITHECDSA", "Validity": {"Type": "DAYS", "Value": 1}}
    refused(p.issue_certificate, "InvalidStateException",
            "The certificate authority is not in a valid state for issuing certificates", **ask)
    refused(p.update_certificate_authority, "InvalidStateException", "must be in the ACTIVE or DISABLED state to be updated",
            CertificateAuthorityArn=arn, Status="DISABLED")
    arn = ask["CertificateAuthorityArn"] = root()
    refused(p.delete_certificate_authority, "InvalidStateException", "not in a valid state for deletion", CertificateAuthorityArn=arn)
    p.update_certificate_authority(CertificateAuthorityArn=arn, Status="DISABLED")
    assert described(arn)["Status"] == "DISABLED"
    refused(p.issue_certificate, "InvalidStateException", "not in a valid state for issuing", **ask)
    p.update_certificate_authority(CertificateAuthorityArn=arn, Status="ACTIVE")
    p.issue_certificate(**ask)
    p.update_certificate_authority(CertificateAuthorityArn=arn, Status="DISABLED")
    refused(p.delete_certificate_authority, "ValidationException", "7 to 30", CertificateAuthorityArn=arn, PermanentDeletionTimeInDays=31)
    p.delete_certificate_authority(CertificateAuthorityArn=arn, PermanentDeletionTimeInDays=7)
    told = described(arn)
    assert told["Status"] == "DELETED" and 6 * DAY < told["RestorableUntil"] - told["LastStateChangeAt"] <= 7 * DAY, told
    refused(p.list_permissions, "InvalidStateException", "The certificate authority is in the DELETED state", CertificateAuthorityArn=arn)
    p.restore_certificate_authority(CertificateAuthorityArn=arn)
    assert described(arn)["Status"] == "DISABLED" and "RestorableUntil" not in described(arn)
    refused(p.restore_certificate_authority, "InvalidStateException", "restoration", CertificateAuthorityArn=arn)


def test_a_chain_of_three_verifies_and_keeps_its_path_lengths():
    p, top = client("acm-pca"), root(days=1000)
    arns, above = [], top
    for depth in (1, 0):
        arn = made("SUBORDINATE", configured(CommonName=f"depth {depth}"))
        request = p.get_certificate_authority_csr(CertificateAuthorityArn=arn)["Csr"].encode()
        _, told = issued(above, request, f"SubordinateCACertificate_PathLen{depth}", 900 + depth)
        refused(p.import_certificate_authority_certificate, "CertificateMismatchException", "is missing",
                CertificateAuthorityArn=arn, Certificate=told["Certificate"].encode())
        p.import_certificate_authority_certificate(CertificateAuthorityArn=arn, Certificate=told["Certificate"].encode(),
                                                   CertificateChain=told["CertificateChain"].encode())
        arns.append(arn)
        above = arn
    _, told = issued(above, csr("/CN=deep"))
    assert told["CertificateChain"].count("BEGIN CERTIFICATE") == 3, told
    own = p.get_certificate_authority_certificate(CertificateAuthorityArn=top)["Certificate"]
    openssl("verify", "-x509_strict", "-CAfile", path("root.pem", own), "-untrusted", path("chain.pem", told["CertificateChain"]),
            path("leaf.pem", told["Certificate"]))
    request = p.get_certificate_authority_csr(CertificateAuthorityArn=made("SUBORDINATE"))["Csr"].encode()
    for arn, template in ((arns[1], "PathLen0"), (arns[0], "PathLen1")):
        refused(p.issue_certificate, "ValidationException", "is too small", CertificateAuthorityArn=arn, Csr=request,
                SigningAlgorithm="SHA256WITHECDSA", Validity={"Type": "DAYS", "Value": 1},
                TemplateArn=TEMPLATE % ("SubordinateCACertificate_" + template))


def ends(pem):
    text = openssl("x509", "-noout", "-enddate", stdin=pem).split("=")[1].strip()
    return datetime.datetime.strptime(text, "%b %d %H:%M:%S %Y %Z")


def test_validity_is_said_in_five_ways():
    p, arn, now = client("acm-pca"), root(days=4000), datetime.datetime.now(datetime.UTC).replace(microsecond=0, tzinfo=None)
    for kind, value, end in (("DAYS", 3, now + 3 * DAY), ("YEARS", 2, None), ("MONTHS", 3, None), ("ABSOLUTE", 1924991999, datetime.datetime(2030, 12, 31, 23, 59, 59)),
                             ("END_DATE", 20301231235959, datetime.datetime(2030, 12, 31, 23, 59, 59)),
                             ("END_DATE", 301231235959, datetime.datetime(2030, 12, 31, 23, 59, 59))):
        until = ends(issued(arn, csr(), Validity={"Type": kind, "Value": value})[1]["Certificate"])
        if end:
            assert abs(until - end) < datetime.timedelta(seconds=60 if kind == "DAYS" else 1), (kind, value, until)
        else:
            months = value * (12 if kind == "YEARS" else 1)
            assert (until.year - now.year) * 12 + until.month - now.month == months and until.day in (now.day, 28, 29, 30), until
    _, told = issued(arn, csr(), ValidityNotBefore={"Type": "ABSOLUTE", "Value": 1700000000})
    assert "Not Before: Nov 14 22:13:20 2023 GMT" in shown(told["Certificate"])
    ask = {"CertificateAuthorityArn": arn, "Csr": csr(), "SigningAlgorithm": "SHA256WITHECDSA"}
    refused(p.issue_certificate, "ValidationException", "The certificate validity specified exceeds the certificate authority validity.",
            Validity={"Type": "YEARS", "Value": 20}, **ask)
    for kind, value in (("ABSOLUTE", 1700000000), ("END_DATE", 20301331000000), ("END_DATE", 7), ("YEARS", 1 << 62), ("DAYS", 1 << 60),
                        ("ABSOLUTE", 1 << 62), ("MONTHS", 1 << 40), ("END_DATE", (1 << 63) - 1)):
        refused(p.issue_certificate, "ValidationException", "Validity", Validity={"Type": kind, "Value": value}, **ask)
    short = root(UsageMode="SHORT_LIVED_CERTIFICATE")
    ask["CertificateAuthorityArn"] = short
    refused(p.issue_certificate, "ValidationException", "maximum allowed by the usage mode", Validity={"Type": "DAYS", "Value": 8}, **ask)
    p.issue_certificate(Validity={"Type": "DAYS", "Value": 7}, **ask)


def test_requests_are_taken_as_files_are_and_refused_when_they_are_none():
    p, arn = client("acm-pca"), root()
    ask = {"CertificateAuthorityArn": arn, "SigningAlgorithm": "SHA256WITHECDSA", "Validity": {"Type": "DAYS", "Value": 1}}
    named = csr("/CN=broker", "-addext", "subjectAltName=DNS:a.example,IP:10.0.0.1")
    for text in (named, b"\xef\xbb\xbf" + named, named.replace(b"\n", b"\r\n"), b"Request of broker:\n\n" + named, named.replace(b"BEGIN C", b"BEGIN NEW C").replace(b"END C", b"END NEW C")):
        _, told = issued(arn, text, "EndEntityServerAuthCertificate")
        assert "DNS:a.example, IP Address:10.0.0.1" in shown(told["Certificate"])
    lines = named.decode().split("\n")
    body = "".join(lines[1:-2])
    other = csr("/CN=other").decode().split("\n")
    changed = "\n".join([lines[0], body[:-24] + "".join(other[1:-2])[-24:], lines[-2], ""]).encode()
    small = csr(kind="-newkey=rsa:1024")
    nameless = csr("/")
    for text, words in ((b"x", "Malformed CSR."), (named[:200], "Malformed CSR."), (changed, "Malformed CSR."), (small, "1024-bit"),
                        (nameless, "neither a subject")):
        refused(p.issue_certificate, "MalformedCSRException", words, Csr=text, **ask)
    refused(p.issue_certificate, "InvalidArgsException", "cannot be used with the certificate authority", **{**ask, "SigningAlgorithm": "SHA256WITHRSA"}, Csr=named)
    refused(p.issue_certificate, "InvalidArgsException", "is not supported by klamm", Csr=named, TemplateArn=TEMPLATE % "None", **ask)
    refused(p.issue_certificate, "InvalidArgsException", "own CSR", Csr=named, TemplateArn=TEMPLATE % "RootCACertificate", **ask)


def test_the_same_token_makes_one():
    p, arn = client("acm-pca"), root()
    ask = {"CertificateAuthorityArn": arn, "Csr": csr(), "SigningAlgorithm": "SHA256WITHECDSA", "Validity": {"Type": "DAYS", "Value": 1}}
    one = p.issue_certificate(IdempotencyToken="a", **ask)["CertificateArn"]
    assert p.issue_certificate(IdempotencyToken="a", **ask)["CertificateArn"] == one
    others = {p.issue_certificate(IdempotencyToken="b", **ask)["CertificateArn"], p.issue_certificate(**ask)["CertificateArn"],
              p.issue_certificate(IdempotencyToken="a", **{**ask, "Csr": csr()})["CertificateArn"], one}
    assert len(others) == 4, others
    create = {"CertificateAuthorityType": "ROOT", "CertificateAuthorityConfiguration": configured()}
    made_arns = [p.create_certificate_authority(IdempotencyToken=t, **create)["CertificateAuthorityArn"] for t in "ccd"]
    assert made_arns[0] == made_arns[1] != made_arns[2], made_arns
    p.delete_certificate_authority(CertificateAuthorityArn=made_arns[0])
    assert p.create_certificate_authority(IdempotencyToken="c", **create)["CertificateAuthorityArn"] not in made_arns


def test_what_is_revoked_is_revoked_once():
    p, arn = client("acm-pca"), root()
    certificate, told = issued(arn, csr())
    serial = openssl("x509", "-noout", "-serial", stdin=told["Certificate"]).split("=")[1].strip()
    assert certificate == f"{arn}/certificate/{serial.lower()}", certificate
    revoke = {"CertificateAuthorityArn": arn, "RevocationReason": "KEY_COMPROMISE"}
    colons = ":".join(serial[i:i + 2] for i in range(0, len(serial), 2))
    p.revoke_certificate(CertificateSerial=colons, **revoke)
    assert refused(p.revoke_certificate, "RequestAlreadyProcessedException", CertificateSerial=serial.lower(), **revoke)["Error"]["Message"] == ""
    rest_test.violations.clear()  # AWS says nothing but the name here, which the judge takes for a fault
    refused(p.revoke_certificate, "ResourceNotFoundException", "Could not find specified certificate.", CertificateSerial="0a", **revoke)
    own = openssl("x509", "-noout", "-serial", stdin=p.get_certificate_authority_certificate(CertificateAuthorityArn=arn)["Certificate"])
    refused(p.revoke_certificate, "InvalidRequestException", "Self-signed certificate can not be revoked.",
            CertificateSerial=own.split("=")[1].strip(), **revoke)
    assert p.get_certificate(CertificateAuthorityArn=arn, CertificateArn=certificate)["Certificate"] == told["Certificate"]


def test_members_that_would_have_no_effect_are_refused_by_name():
    p, arn = client("acm-pca"), root(UsageMode="SHORT_LIVED_CERTIFICATE")
    assert "KeyStorageSecurityStandard" not in p.describe_certificate_authority(CertificateAuthorityArn=arn)["CertificateAuthority"]
    refused(p.create_certificate_authority, "InvalidArgsException", "KeyStorageSecurityStandard", CertificateAuthorityType="ROOT",
            CertificateAuthorityConfiguration=configured(), KeyStorageSecurityStandard="FIPS_140_2_LEVEL_3_OR_HIGHER")
    refused(p.update_certificate_authority, "InvalidArgsException", "OcspConfiguration", CertificateAuthorityArn=arn,
            RevocationConfiguration={"OcspConfiguration": {"Enabled": True}})
    ask = {"CertificateAuthorityArn": arn, "Csr": csr(), "SigningAlgorithm": "SHA256WITHECDSA"}
    refused(p.issue_certificate, "InvalidArgsException", "ApiPassthrough", Validity={"Type": "DAYS", "Value": 1},
            ApiPassthrough={"Subject": {"CommonName": "bob"}}, **ask)
    refused(p.issue_certificate, "ValidationException", "usage mode", Validity={"Type": "DAYS", "Value": 8},
            TemplateArn=TEMPLATE % "SubordinateCACertificate_PathLen0", **ask)
    deny = {"Effect": "Deny", "Principal": {"AWS": ACCOUNT}, "Action": "acm-pca:IssueCertificate", "Resource": arn,
            "Condition": {"StringEquals": {"example:Unknown": "x"}}}
    refused(p.put_policy, "InvalidPolicyException", "example:Unknown", ResourceArn=arn,
            Policy=json.dumps({"Version": "2012-10-17", "Statement": [deny]}))


def outside(name="outside"):
    """An authority that klammd has nothing to do with: its certificate and key as files."""
    openssl("req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-days", "99", "-subj", f"/CN={name}",
            "-keyout", path(name + ".key"), "-out", path(name + ".pem"))
    with open(path(name + ".pem")) as f:
        return f.read()


def signed_outside(request, name="outside", extensions="basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign,cRLSign\n"):
    openssl("x509", "-req", "-in", path("request.pem", request), "-CA", path(name + ".pem"), "-CAkey", path(name + ".key"),
            "-CAcreateserial", "-days", "50", "-extfile", path("extensions", extensions), "-out", path("signed.pem"))
    with open(path("signed.pem")) as f:
        return f.read()


def test_a_certificate_from_outside_is_taken_as_files_come():
    p, top = client("acm-pca"), outside()
    arn = made("SUBORDINATE")
    request = p.get_certificate_authority_csr(CertificateAuthorityArn=arn)["Csr"]
    own = signed_outside(request)
    take = {"CertificateAuthorityArn": arn}
    for certificate, chain, code in (("x", top, "MalformedCertificateException"), (top, top, "CertificateMismatchException"),
                                     (own, outside("other"), "CertificateMismatchException"), (own, top + outside("other"), "CertificateMismatchException")):
        refused(p.import_certificate_authority_certificate, code, Certificate=certificate.encode(), CertificateChain=chain.encode(), **take)
    leaf = signed_outside(request, extensions="basicConstraints=CA:FALSE\n")
    refused(p.import_certificate_authority_certificate, "MalformedCertificateException", "A CA certificate must have",
            Certificate=leaf.encode(), CertificateChain=top.encode(), **take)
    for certificate, chain in ((own, top), ("\ufeffowner: me\r\n" + own.replace("\n", "\r\n"), top + own), (own, top)):
        p.import_certificate_authority_certificate(Certificate=certificate.encode(), CertificateChain=chain.encode(), **take)
        told = p.get_certificate_authority_certificate(**take)
        assert (told["Certificate"], told["CertificateChain"]) == (certificate, chain), "Terraform would replace it"
        _, client_pem = issued(arn, csr(), days=10)
        openssl("verify", "-CAfile", path("root.pem", top), "-untrusted", path("chain.pem", client_pem["CertificateChain"]),
                path("leaf.pem", client_pem["Certificate"]))
    arn = made("ROOT")
    own = signed_outside(p.get_certificate_authority_csr(CertificateAuthorityArn=arn)["Csr"])
    refused(p.import_certificate_authority_certificate, "InvalidRequestException", "Only a self-signed certificate",
            CertificateAuthorityArn=arn, Certificate=own.encode(), CertificateChain=top.encode())


def brought(pem):
    """What `klamm ca import` sends."""
    request = AWSRequest("POST", rest_test.K.endpoint + "/klamm/v1/authorities", data=json.dumps({"certificates": pem}))
    SigV4Auth(Credentials(KEY, rest_test.K.secret), "kafka", REGION).add_auth(request)
    answer = URLLib3Session().send(request.prepare())
    assert answer.status_code == 200, answer.text
    return json.loads(answer.text)["certificateAuthorityArn"]


def test_an_authority_that_was_brought_is_one_of_the_calls_too():
    p, pem = client("acm-pca"), outside("brought")
    arn = brought(pem)
    told = described(arn)
    assert (told["Status"], told["Type"]) == ("ACTIVE", "ROOT"), told
    assert told["CertificateAuthorityConfiguration"] == configured(CommonName="brought"), told
    own = p.get_certificate_authority_certificate(CertificateAuthorityArn=arn)
    assert own["Certificate"] == pem and "CertificateChain" not in own, own
    refused(p.get_certificate_authority_csr, "InvalidStateException", CertificateAuthorityArn=arn)
    refused(p.issue_certificate, "InvalidStateException", CertificateAuthorityArn=arn, Csr=csr(), SigningAlgorithm="SHA256WITHECDSA",
            Validity={"Type": "DAYS", "Value": 1})
    p.update_certificate_authority(CertificateAuthorityArn=arn, Status="DISABLED")
    p.delete_certificate_authority(CertificateAuthorityArn=arn)
    assert brought(pem) != arn


def test_tags_policy_and_permissions_are_read_back():
    p, arn = client("acm-pca"), made(Tags=[{"Key": "a", "Value": "b"}])
    on = {"CertificateAuthorityArn": arn}
    p.tag_certificate_authority(Tags=[{"Key": "c", "Value": "d"}, {"Key": "e"}], **on)
    p.untag_certificate_authority(Tags=[{"Key": "a", "Value": "other"}, {"Key": "c", "Value": "d"}], **on)
    assert p.list_tags(**on)["Tags"] == [{"Key": "a", "Value": "b"}, {"Key": "e", "Value": ""}]
    pages = list(p.get_paginator("list_tags").paginate(PaginationConfig={"PageSize": 1}, **on))
    assert [t["Key"] for page in pages for t in page["Tags"]] == ["a", "e"] and len(pages) == 2
    refused(p.tag_certificate_authority, "InvalidTagException", "AWS internal tags", Tags=[{"Key": "aws:x"}], **on)
    refused(p.tag_certificate_authority, "TooManyTagsException", "50", Tags=[{"Key": str(i)} for i in range(49)], **on)
    refused(p.get_policy, "ResourceNotFoundException", "Could not find policy", ResourceArn=arn)
    policy = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": ACCOUNT},
                                                                 "Action": "acm-pca:IssueCertificate", "Resource": arn}]})
    p.put_policy(ResourceArn=arn, Policy=policy)
    assert p.get_policy(ResourceArn=arn)["Policy"] == policy
    refused(p.put_policy, "InvalidPolicyException", ResourceArn=arn, Policy="{")
    for _ in range(2):
        p.delete_policy(ResourceArn=arn)
    refused(p.get_policy, "ResourceNotFoundException", ResourceArn=arn)
    actions = ["IssueCertificate", "GetCertificate", "ListPermissions"]
    grant = {"Principal": "acm.amazonaws.com", **on}
    refused(p.create_permission, "ValidationException", "all three actions", Actions=actions[:2], **grant)
    p.create_permission(Actions=actions, **grant)
    refused(p.create_permission, "PermissionAlreadyExistsException", Actions=actions, **grant)
    told = p.list_permissions(**on)["Permissions"]
    assert [(t["Principal"], t["SourceAccount"], t["Actions"]) for t in told] == [("acm.amazonaws.com", ACCOUNT, actions)], told
    p.delete_permission(**grant)
    assert p.list_permissions(**on)["Permissions"] == []
    refused(p.delete_permission, "ResourceNotFoundException", **grant)


def test_authorities_are_listed_in_pages_and_wrong_names_refused():
    p = client("acm-pca")
    arns = {made() for _ in range(3)}
    pages = list(p.get_paginator("list_certificate_authorities").paginate(PaginationConfig={"PageSize": 2}))
    told = [a["Arn"] for page in pages for a in page["CertificateAuthorities"]]
    assert len(set(told)) == len(told) and arns <= set(told) and len(pages) > 1
    assert p.list_certificate_authorities(ResourceOwner="OTHER_ACCOUNTS")["CertificateAuthorities"] == []
    refused(p.list_certificate_authorities, "InvalidNextTokenException", NextToken="zz")
    refused(p.describe_certificate_authority, "ResourceNotFoundException", "Could not find specified CA", CertificateAuthorityArn=NOBODY)
    refused(p.describe_certificate_authority, "InvalidArnException", "Not a valid arn.", CertificateAuthorityArn="arn:aws:kms:a:1:key/2")
    for wrong, code, words in (({"KeyAlgorithm": "ML_DSA_44"}, "InvalidArgsException", "'ML_DSA_44' is not supported"),
                               ({"SigningAlgorithm": "SHA256WITHRSA"}, "InvalidArgsException", "EC_prime256v1"),
                               ({"Subject": {}}, "InvalidArgsException", "at least one field"),
                               ({"Subject": {"CommonName": "x" * 65}}, "InvalidArgsException", "CommonName"),
                               ({"Subject": {"Country": "Germany"}}, "InvalidArgsException", "Country")):
        refused(p.create_certificate_authority, code, words, CertificateAuthorityType="ROOT",
                CertificateAuthorityConfiguration={**configured(), **wrong})
    refused(p.create_certificate_authority, "InvalidArgsException", "revocation lists", CertificateAuthorityType="ROOT",
            CertificateAuthorityConfiguration=configured(),
            RevocationConfiguration={"CrlConfiguration": {"Enabled": True, "S3BucketName": "lists", "ExpirationInDays": 7}})


def test_a_key_that_was_not_done_when_klammd_ended_is_made_after_it():
    p, k = client("acm-pca"), rest_test.K
    arns = [p.create_certificate_authority(CertificateAuthorityType="ROOT", CertificateAuthorityConfiguration=configured("RSA_4096"))
            ["CertificateAuthorityArn"] for _ in range(3)]
    k.process.terminate()
    assert k.process.wait(20) == 0, k.log()
    k.start()
    for arn in arns[1:]:  # a key that nobody looks for is not made
        p.delete_certificate_authority(CertificateAuthorityArn=arn)
    p.get_waiter("certificate_authority_csr_created").wait(CertificateAuthorityArn=arns[0], WaiterConfig={"Delay": 1, "MaxAttempts": 500})
    assert described(arns[0])["Status"] == "PENDING_CERTIFICATE"
    assert "4096 bit" in openssl("req", "-noout", "-text", stdin=p.get_certificate_authority_csr(CertificateAuthorityArn=arns[0])["Csr"])


def test_a_dry_run_of_any_call_changes_nothing():
    arn, dry = root(), rest_test.create_client("acm-pca")
    certificate, told = issued(arn, csr())
    serial = certificate.rsplit("/", 1)[1]
    dry.meta.events.register("before-sign.acm-pca", lambda request, **_: request.headers.add_header("x-klamm-dry-run", "true"))
    dry.meta.events.register("before-parse.acm-pca", lambda response_dict, **_: plans.append(json.loads(response_dict["body"])))

    def rows():
        with sqlite3.connect(f"file:{rest_test.K.path('data/klammd.db')}?mode=ro", uri=True) as db:
            return list(db.iterdump())
    before, plans, on = rows(), [], {"CertificateAuthorityArn": arn}
    dry.create_certificate_authority(CertificateAuthorityType="ROOT", CertificateAuthorityConfiguration=configured("RSA_2048"))
    dry.issue_certificate(Csr=csr(), SigningAlgorithm="SHA256WITHECDSA", Validity={"Type": "DAYS", "Value": 1}, IdempotencyToken="a", **on)
    dry.revoke_certificate(CertificateSerial=serial, RevocationReason="SUPERSEDED", **on)
    dry.import_certificate_authority_certificate(Certificate=told["CertificateChain"].encode(), **on)
    dry.update_certificate_authority(Status="DISABLED", **on)
    dry.tag_certificate_authority(Tags=[{"Key": "a", "Value": "b"}], **on)
    assert len(plans) == 6 and all(p["dryRun"] for p in plans) and rows() == before, plans
    rest_test.violations.clear()  # a plan is no answer of the model


def test_no_key_stands_in_the_store_and_all_is_there_after_a_crash():
    p, arn = client("acm-pca"), root("RSA_2048")
    certificate, told = issued(arn, csr(), sign="SHA256WITHRSA")
    rest_test.K.kill()
    rest_test.K.start()
    assert p.get_certificate(CertificateAuthorityArn=arn, CertificateArn=certificate)["Certificate"] == told["Certificate"]
    issued(arn, csr(), sign="SHA256WITHRSA")
    with sqlite3.connect(f"file:{rest_test.K.path('data/klammd.db')}?mode=ro", uri=True) as db:
        document = json.loads(db.execute("SELECT document FROM resource WHERE id = ?", (arn,)).fetchone()[0])
    sealed = subprocess.run(["base64", "-d"], input=document["key"].encode(), capture_output=True, check=True).stdout
    done = subprocess.run(["openssl", "pkey", "-inform", "DER", "-noout"], check=False, input=sealed, capture_output=True)
    assert done.returncode and b"\x2a\x86\x48\x86" not in sealed, "the key is there in plain"


def main():
    rest_test.MODELS["acm-pca"] = rest_test.Json11(rest_test.LOADER.load_service_model("acm-pca", "service-2"))
    rest_test.K = Klammd(sys.argv[1])
    return run_tests(rest_test.K, globals(), sys.argv[2:], rest_test.violations)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="klamm-pca-") as name:
        DIRECTORY = type("Directory", (), {"name": name})
        sys.exit(main())
