"""librdkafka clients for silent_cut_test.py.

    cut_clients.py BOOTSTRAP CA_FILE "NAME produce|consume TOPIC [SETTING=VALUE ...]" ...

Prints "NAME PARTITION SECONDS" for each record that is acknowledged or consumed. SECONDS is the time that a producer
waited for the acknowledgement. PARTITION is -1 if the delivery failed.
"""
import sys
import threading
import time
from typing import Any

from confluent_kafka import Consumer, Producer

PARTITIONS = 6


def report(name: str, partition: int | None, seconds: float) -> None:
    sys.stdout.write(f"{name} {partition} {seconds}\n")
    sys.stdout.flush()


def produce(name: str, topic: str, settings: dict[str, Any]) -> None:
    def on_delivery(error: Any, message: Any) -> None:
        report(name, -1 if error else message.partition(), message.latency() or 0)

    producer = Producer(settings)
    while True:
        for partition in range(PARTITIONS):
            producer.produce(topic, b"x", partition=partition, on_delivery=on_delivery)
        time.sleep(0.2)
        producer.poll(0)


def consume(name: str, topic: str, settings: dict[str, Any]) -> None:
    consumer = Consumer({**settings, "group.id": name})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None and not message.error():
            report(name, message.partition(), 0)


def main() -> None:
    common = {"bootstrap.servers": sys.argv[1], "security.protocol": "ssl", "ssl.ca.location": sys.argv[2]}
    for client in sys.argv[3:]:
        name, role, topic, *pairs = client.split()
        settings = {**common, **dict(pair.split("=") for pair in pairs)}
        threading.Thread(target=produce if role == "produce" else consume, args=(name, topic, settings)).start()


if __name__ == "__main__":
    main()
