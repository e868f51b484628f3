"""Small uncompressed record batches, for tests that send their own Produce requests."""
import struct
import time

from messages import varint


def make_crc_table():
    table = []
    for byte in range(256):
        crc = byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
        table.append(crc)
    return table


CRC_TABLE = make_crc_table()


def compute_crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xff] ^ crc >> 8
    return crc ^ 0xffffffff


def make_batch(values, timestamp=None, producer=None, transactional=False):
    """`producer` is (id, first sequence) for an idempotent batch."""
    timestamp = int(time.time() * 1000) if timestamp is None else timestamp
    producer_id, sequence = producer or (-1, -1)
    records = [b"\0\0" + varint(2 * i) + b"\1" + varint(2 * len(v)) + v + b"\0" for i, v in enumerate(values)]
    body = struct.pack(">hiqqqhii", 0x10 if transactional else 0, len(values) - 1, timestamp, timestamp, producer_id,
                       0 if producer else -1, sequence, len(values)) + b"".join(varint(2 * len(r)) + r for r in records)
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, compute_crc32c(body)) + body


def split_batches(data):
    while data:
        size = 12 + int.from_bytes(data[8:12], "big")
        yield data[:size]
        data = data[size:]
