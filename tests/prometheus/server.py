"""A real Prometheus with the shipped files. Only addresses, paths, intervals and the `for` of the rules change."""
import json
import re
import shutil
import subprocess
import urllib.parse
import urllib.request

from harness import ROOT, free_port_block, until

SHIPPED = ROOT / "monitoring"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Prometheus:
    def __init__(self, parts):
        self.address = f"127.0.0.1:{free_port_block()}"
        folder = parts.dir / "prometheus"
        folder.mkdir()
        (folder / "passphrase").write_text("correct horse battery")  # without a backup, an alert never clears
        subprocess.run([parts.build / "klammd", "backup", folder / "backup", "--config", parts.dir / "klammd.yaml",
                        "--passphrase-file", folder / "passphrase"], check=True, capture_output=True)
        config = (SHIPPED / "prometheus.yml").read_text().replace("/etc/prometheus", str(folder))
        (folder / "prometheus.yml").write_text(
            config.replace("klammd.example.com:8443", f"127.0.0.1:{parts.port + 1}").replace(": 30s", ": 2s"))
        rules = (SHIPPED / "klamm-alerts.yml").read_text()
        (folder / "klamm-alerts.yml").write_text(re.sub(r"for: \d+m", "for: 4s", rules))
        (folder / "klamm-token").write_text(parts.klamm("metrics", "add-token", "prometheus").stdout)
        (folder / "klamm-ca.crt").write_text(parts.klamm("ca", "bundle").stdout)
        parts.spawn("prometheus", shutil.which("prometheus"), f"--config.file={folder}/prometheus.yml",
                    f"--storage.tsdb.path={folder}/data", f"--web.listen-address={self.address}")
        until(self.is_ready, 30, "Prometheus is ready", 0.2)

    def is_ready(self):
        try:
            return DIRECT.open(f"http://{self.address}/-/ready", timeout=30).status == 200
        except OSError:
            return False

    def call(self, path, **parameters):
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        with DIRECT.open(url, timeout=30) as response:
            return json.load(response)["data"]

    def query(self, expression):
        return self.call("query", query=expression)["result"]

    def alerts(self):
        return self.call("alerts")["alerts"]

    def wait_firing(self, name, **labels):
        def find():
            return next((a for a in self.alerts() if a["state"] == "firing" and a["labels"]["alertname"] == name
                         and labels.items() <= a["labels"].items()), None)
        summary = until(find, 40, f"{name} fires with {labels}", 0.5)["annotations"]["summary"]
        assert "  " not in summary and " ." not in summary and "<" not in summary, summary
        print(f"      {name}: {summary}", flush=True)

    def wait_quiet(self, seconds=40):
        """Until every target is up and no alert is pending or firing."""
        try:
            until(lambda: self.query("min(up) == 1") and not self.alerts(), seconds, "all alerts clear", 0.5)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.alerts()}") from error
