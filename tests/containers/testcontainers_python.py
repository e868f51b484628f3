"""Starts the image, passes records, and prints the report that testcontainers_test.py describes."""
import sys
import time

from broker_clients import RECORDS, consume, produce
from testcontainers.community.kafka import KafkaContainer

mode, command = sys.argv[1:]
# with_kraft() accepts only a tag that is a recent version of Confluent's image.
kafka = KafkaContainer("klamm-broker:8.0.0").with_kraft() if mode == "kraft" else KafkaContainer("klamm-broker")
began = time.monotonic()
with kafka:
    server = kafka.get_bootstrap_server()
    produce(RECORDS[:1], server=server)
    print(time.monotonic() - began)
    produce(RECORDS[1:], server=server)
    print(*consume(server=server), kafka.exec(["sh", "-c", command]).output.decode())
