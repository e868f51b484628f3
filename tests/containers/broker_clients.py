"""Writes and reads the topic `orders` from outside the containers."""
import uuid

from engine import run_command


def build_kcat_command(server, properties):
    return ["kcat", "-b", server, "-Xbroker.address.family=v4", *(f"-X{setting}" for setting in properties)]


def produce(values, *properties, server="localhost:9092"):
    run_command(*build_kcat_command(server, properties), "-P", "-t", "orders", "-Xacks=all",
                "-Xenable.idempotence=true", "-Xmessage.timeout.ms=60000", stdin="\n".join(values))


def consume(*properties, server="localhost:9092"):
    """Reads everything in a new consumer group, and returns the sorted values."""
    return sorted(run_command("timeout", 90, *build_kcat_command(server, properties), "-G", uuid.uuid4(), "-e",
                              "-Xauto.offset.reset=earliest", "orders").stdout.split())


RECORDS = [f"record-{i:03}" for i in range(100)]
