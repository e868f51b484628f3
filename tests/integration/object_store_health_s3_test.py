"""Health, doctor and log delivery while MinIO fails. Part of the slow suite object-stores."""
import gzip
import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from botocore.exceptions import ClientError
from harness import run, until
from managed_objects import Stored, produce
from object_store_health_test import list_findings, read_health, start_express, wait_for_uploads
from object_stores import Proxy, run_minio, use_server, write_credentials


def list_codes(health):
    return {cause["code"] for cause in health["causes"]}


def health_explains_an_outage_and_says_how_long_the_disks_last():
    with run_minio() as server, Proxy(server.port) as proxy, Stored() as parts:
        use_server(parts.config, server, endpoint=proxy.endpoint, prefix="a/b")
        arn = start_express(parts, LoggingInfo={"BrokerLogs": {"S3": {"Enabled": True, "Bucket": server.bucket}}})
        servers = parts.servers(arn)
        wait_for_uploads(parts, lambda u: u["restorePointAgeSeconds"] is not None, "there is a restore point")
        assert not list_findings(parts) and not server.list_objects("a/b/klamm-probe")

        proxy.refuse()
        parts.klamm("cluster", "monitor", "orders", "--no-log-bucket")
        produce(servers, "t", 1)  # too little for a segment object, so only the packs fail
        wait_for_uploads(parts, lambda u: u["uploads"] == "FAILING", "the failure is reported")

        def has_forecast(uploads):
            produce(servers, "t", 5)
            return uploads["secondsToFull"] and uploads["restorePointAgeSeconds"] > 60
        health = wait_for_uploads(parts, has_forecast, "a forecast and an old restore point", 120)
        uploads = health["tieredStorage"]
        assert uploads["uploads"] == "FAILING" and "connection failed" in uploads["reason"], uploads
        assert uploads["uploadLagBytes"] > 1e6, uploads
        assert list_codes(health) == {"UploadsFailing", "RestorePointOld", "LogDeliveryFailing"}, health
        subjects = " ".join(f["subject"] for f in list_findings(parts) if "firewall" in f["remedy"])
        assert all(name in subjects for name in ("klammd", "agent-a", "cluster orders")), subjects
        assert "cannot use the object store" in parts.klamm("events", "orders").stdout

        proxy.forward()
        until(lambda: list_codes(read_health(parts)) == {"Healthy"}, 90, "the cluster is healthy again", 0.5)
        key = until(lambda: min(server.list_objects("AWSLogs/"), default=None), 10, "the logs are delivered")
        assert b" INFO " in gzip.decompress(server.send_request("GET", key)[1])
        return " ".join(health["sentences"])


class Refusing(BaseHTTPRequestHandler):
    """Answers with the error code that is the bucket's name."""

    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        body = f"<Error><Code>{self.path.split('/')[1]}</Code></Error>".encode()
        self.send_response(403)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def check_finding(server, problem, remedy, **settings):
    with Stored() as parts:
        use_server(parts.config, server, **settings)
        parts.start_klammd()
        [finding] = list_findings(parts)
        assert problem in finding["problem"] and remedy in finding["remedy"], finding


def doctor_names_each_cause_and_its_fix():
    with run_minio(tls=True) as server, ThreadingHTTPServer(("127.0.0.1", 0), Refusing) as mock:
        threading.Thread(target=mock.serve_forever, daemon=True).start()
        wrong = write_credentials(server.credentials_file.with_name("wrong"), secret_key="wrong-secret")
        check_finding(replace(server, credentials_file=wrong), "rejected the signature", "valid access key")
        check_finding(replace(server, bucket="missing"), "does not exist", "Create the bucket")
        check_finding(server, "certificate was rejected", "valid certificate", ca_file=None)
        mocked = replace(server, port=mock.server_port, ca_file=None)
        check_finding(replace(mocked, bucket="RequestTimeTooSkewed"), "clock", "Synchronize")
        check_finding(replace(mocked, bucket="AccessDenied"), "AccessDenied", "s3:PutObject")
        with Proxy(mock.server_port) as proxy:
            proxy.hang()
            check_finding(mocked, "did not finish", "firewall", endpoint=proxy.endpoint)
        mock.shutdown()


def a_missing_log_bucket_is_refused():
    with run_minio() as server, Stored() as parts:
        use_server(parts.config, server)
        parts.start_klammd()
        try:
            parts.create_express("orders", LoggingInfo={"BrokerLogs": {"S3": {"Enabled": True, "Bucket": "missing"}}})
        except ClientError as error:
            assert "BadRequest" in str(error) and "the bucket does not exist" in str(error), error
        else:
            raise AssertionError("the cluster was created")


run([health_explains_an_outage_and_says_how_long_the_disks_last, doctor_names_each_cause_and_its_fix,
     a_missing_log_bucket_is_refused], together=2)
