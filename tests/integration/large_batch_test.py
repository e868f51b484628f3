"""Batches that decompress to more than socket.request.max.bytes are stored, replicated, read and compacted."""
import time
from concurrent.futures import ThreadPoolExecutor

from compaction_test import QUICK, TOPIC
from confluent_kafka import Consumer, Producer, TopicPartition
from harness import long, run, until
from list_offsets_test import connect, list_offsets
from overload_test import peak_mib
from replication_test import LONG, WHOLE_SECONDS, Cluster

MIB = 1 << 20
RECORDS = 3
FIRST_MS = int(time.time() * 1000)
ROOMY = {"max.message.bytes": str(200 * MIB)}


def produce_batch(cluster, topic, codec, mib=120):
    """Sends one batch, and returns the errors of its records."""
    errors = set()
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "log_level": 0, "compression.type": codec,
                         "message.max.bytes": 400 * MIB, "batch.size": 400 * MIB, "batch.num.messages": RECORDS,
                         "linger.ms": 60000})
    producer.list_topics(topic)
    for i in range(RECORDS):
        producer.produce(topic, bytes(mib * MIB // RECORDS), key=f"k{i}", partition=0,
                         timestamp=FIRST_MS + i, on_delivery=lambda e, _: e and errors.add(e.name()))
    assert producer.flush(WHOLE_SECONDS) == 0
    return errors


def open_consumer(cluster):
    return Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "g", "log_level": 0,
                     "enable.auto.commit": False, "receive.message.max.bytes": 400 * MIB})


def read_first(cluster, topic):
    """The offset and size of the partition's first record."""
    consumer = open_consumer(cluster)
    consumer.assign([TopicPartition(topic, 0, 0)])
    message = consumer.poll(WHOLE_SECONDS)
    consumer.close()
    assert message and not message.error(), message and message.error()
    return message.offset(), len(message.value())


def check_codecs(codecs):
    with Cluster(LONG, brokers=("klamm",)) as c:
        for codec in codecs:
            c.topic(codec, config=ROOMY, replicas=[[1]])
            assert not produce_batch(c, codec, codec), codec
            assert read_first(c, codec) == (0, 40 * MIB), codec
            with connect(c) as connection:
                assert list_offsets(connection, (codec, [0], FIRST_MS + 2)) == [(0, 2, FIRST_MS + 2)], codec


def a_batch_of_120_mib_is_stored():
    check_codecs(["zstd"])


@long
def the_other_codecs_are_stored_too():
    check_codecs(["gzip", "snappy", "lz4"])


@long
def recompressed_batches_reach_the_followers():
    with Cluster(LONG, brokers=("klamm", "klamm")) as c:
        for codec in "uncompressed", "lz4":
            c.topic(codec, config={**ROOMY, "compression.type": codec, "min.insync.replicas": "2"}, replicas=[[1, 2]])
            assert not produce_batch(c, codec, "zstd"), codec
            assert read_first(c, codec) == (0, 40 * MIB), codec


@long
def a_large_batch_is_compacted():
    with Cluster({**LONG, **QUICK}, brokers=("klamm",)) as c:
        c.topic("t", config={**TOPIC, "segment.ms": "100"}, replicas=[[1]])
        assert not produce_batch(c, "t", "zstd", 250)
        producer = Producer({"bootstrap.servers": c.bootstrap(), "log_level": 0})

        def is_compacted():
            producer.produce("t", b"newer", key="k0")
            producer.flush(WHOLE_SECONDS)
            return read_first(c, "t") == (1, 250 * MIB // RECORDS)
        until(is_compacted, WHOLE_SECONDS, "the batch loses its first record", 0.5)


@long
def the_largest_batches_take_turns_and_larger_ones_are_refused():
    with Cluster(LONG, brokers=("klamm",)) as c, ThreadPoolExecutor(4) as pool:
        c.topic("t", replicas=[[1]])
        before = peak_mib(c.broker(1))
        results = list(pool.map(lambda mib: produce_batch(c, "t", "zstd", mib), (250, 250, 250, 260)))
        assert results == [set(), set(), set(), {"MSG_SIZE_TOO_LARGE"}], results
        grown = peak_mib(c.broker(1)) - before
        assert grown < 256 + 3 * 64 + 32, grown
    return f"the broker grew by {grown} MiB"


if __name__ == "__main__":
    run([a_batch_of_120_mib_is_stored, the_other_codecs_are_stored_too, recompressed_batches_reach_the_followers,
         a_large_batch_is_compacted, the_largest_batches_take_turns_and_larger_ones_are_refused])
