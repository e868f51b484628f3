"""Tiered storage, Express brokers and log delivery, in Chromium against `klamm dev`."""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from browser import Browser
from harness import Dev, run, until
from pages import check_appearance, choose, confirm, list_buttons, make_link, open_console

DEV: Dev
BROWSER: Browser


def wait_settings(name: str, is_ready=lambda provisioned: True) -> dict:
    def read_settings() -> dict | None:
        found = DEV.client().list_clusters_v2(ClusterNameFilter=name)["ClusterInfoList"]
        is_active = found and found[0]["State"] == "ACTIVE"
        return found[0]["Provisioned"] if is_active and is_ready(found[0]["Provisioned"]) else None
    return until(read_settings, 120, f"{name} is active with the new settings", 0.2)


def an_express_cluster_has_no_volume_controls() -> None:
    with open_console(BROWSER, make_link(DEV)) as page:
        page.click("button", "Create cluster")
        page.type("dialog [name=name]", "fast")
        page.type("dialog [name=logPrefix]", "kept")  # must survive the change of the instance type
        choose(page, "dialog [name=type]", "express.m7g.large")
        page.until("!document.querySelector('dialog [name=gib]')")
        choose(page, "dialog [name=rebalancing]", "Paused")
        page.click("dialog button", "Preview changes")
        page.says("A key prefix requires a log bucket")
        page.value("document.querySelector('dialog [name=logPrefix]').value = ''")
        check_appearance(page, "create-express")
        confirm(page, "Create cluster")
        made = wait_settings("fast")
        assert made["BrokerNodeGroupInfo"]["InstanceType"] == "express.m7g.large", made
        assert made["Rebalancing"] == {"Status": "PAUSED"}, made

        page.go("#/clusters/fast")
        page.says("disks are a cache")
        page.until("/Newest restore point\\n.* old/.test(document.body.innerText)", 30)
        assert "undefined" not in page.value("document.querySelector('main').textContent")
        page.go("#/clusters/fast/storage")
        page.says("On disk")
        assert not {"Increase storage", "Enable tiered storage"} & set(list_buttons(page))
        DEV.klamm("topic", "create", "fast", "events", "--partitions", "1")
        DEV.klamm("topic", "produce", "fast", "events", "--value", "x")
        page.until("/In the object store\\n[1-9]/.test(document.body.innerText)", 40)
        check_appearance(page, "storage-express")
        page.go("#/clusters/fast/topics/events")
        page.until("/Size .one copy.\\n[1-9][^]*In the object store\\n[1-9]/.test(document.body.innerText)", 20)

        page.go("#/clusters/fast/settings")
        page.click("button", "Resume")
        assert confirm(page, "Resume automatic") == ["klamm", "cluster", "balancing", "fast", "ACTIVE"]
        wait_settings("fast", lambda p: p["Rebalancing"]["Status"] == "ACTIVE")
        page.until(f"!!({page.find('button', 'Pause')})", 20)
        check_appearance(page, "settings-express")
        page.click("button", "Edit")
        page.until("!!document.querySelector('dialog [name=type]')")
        assert page.value("[...document.querySelector('dialog [name=type]').options]"
                          ".every((o) => o.value.startsWith('express.'))")
    DEV.klamm("cluster", "delete", "fast")


def a_standard_cluster_gets_tiered_storage_and_log_delivery() -> None:
    DEV.klamm("cluster", "create", "plain")
    DEV.client("logs").create_log_group(logGroupName="brokers")
    with open_console(BROWSER, make_link(DEV), "#/clusters/plain/storage") as page:
        page.click("button", "Enable tiered storage")
        assert confirm(page, "Enable tiered storage") == ["klamm", "cluster", "tier", "plain"]
        wait_settings("plain", lambda p: p["StorageMode"] == "TIERED")
        page.says("Storage mode\ntiered", 20)
        assert "Enable tiered storage" not in list_buttons(page)

        page.go("#/clusters/plain/settings")
        page.click("button", "Change log delivery")
        for name, text in (("logGroup", "brokers"), ("logBucket", "logs"), ("logPrefix", "plain/")):
            page.type(f"dialog [name={name}]", text)
        check_appearance(page, "log-delivery")
        command = confirm(page, "Apply changes")
        logs = wait_settings("plain", lambda p: p["LoggingInfo"]["BrokerLogs"]["S3"]["Enabled"])["LoggingInfo"]
        page.says("s3://logs/plain/", 20)
        assert "Automatic rebalancing" not in page.text()
    DEV.klamm("cluster", "monitor", "plain", "--no-log-group", "--no-log-bucket")
    DEV.klamm(*command[1:])
    assert wait_settings("plain")["LoggingInfo"] == logs, "the equivalent command has a different effect"
    DEV.klamm("cluster", "delete", "plain")


if __name__ == "__main__":
    with Dev() as DEV, Browser() as BROWSER:
        run([an_express_cluster_has_no_volume_controls, a_standard_cluster_gets_tiered_storage_and_log_delivery])
