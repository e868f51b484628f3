"""Takes the README's screenshot of the console. Needs Chromium; runs 25 minutes by default, to fill the charts.

    $(tests/integration/venv.sh) tests/docs/screenshot.py [MINUTES]
"""
import math
import os
import sys
import time
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("integration", "console")]

from browser import Browser
from confluent_kafka import Consumer, Producer
from harness import Dev

IMAGE = Path(__file__).resolve().parents[2] / "docs/images/console.png"
IMAGE_BYTES_MAX = 200_000
PARTITIONS = {"orders": 12, "payments": 6, "shipments": 6, "page-views": 24}


def generate_traffic(bootstrap: str, seconds: float) -> None:
    """Produces a few hundred records per second at a varying rate, and consumes them."""
    producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 200})
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "billing", "auto.offset.reset": "earliest"})
    consumer.subscribe(list(PARTITIONS))
    began = time.monotonic()
    while (elapsed := time.monotonic() - began) < seconds:
        for topic in PARTITIONS:
            for _ in range(round(17 + 4 * math.sin(elapsed / 70))):
                producer.produce(topic, os.urandom(80))
        producer.poll(0)
        consumer.consume(10_000, 0.25)
    producer.flush()
    consumer.close()


def main() -> None:
    minutes = float(sys.argv[1]) if sys.argv[1:] else 25
    with Dev("--cluster", "shop", "--secure") as dev, Browser() as browser:
        # The console warns if the traffic would fill a volume, or the disk under it, within two weeks.
        dev.klamm("cluster", "grow", "shop", "--volume-gib", "50")
        for topic, partitions in PARTITIONS.items():
            dev.klamm("topic", "create", "shop", topic, "--partitions", str(partitions))
        generate_traffic(dev.bootstrap, minutes * 60)
        page = browser.page(dev.klamm("console").stdout.strip(), width=1280, height=655)
        page.theme("light")
        page.until("!!document.querySelector('.frame')")
        page.go("#/clusters/shop")
        page.says("in sync")
        page.until("!!document.querySelector('main svg path, main svg polyline')")
        time.sleep(1)  # let the remaining panels load
        assert str(dev.dir) not in page.text(), "the page shows a path of this machine"
        IMAGE.parent.mkdir(exist_ok=True)
        page.picture(IMAGE, whole=False)
    assert IMAGE.stat().st_size < IMAGE_BYTES_MAX, f"{IMAGE} is too large"


if __name__ == "__main__":
    main()
