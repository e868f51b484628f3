"""The size of the produce requests that the limit program has to reproduce."""
import re
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass

from workloads import PREBUILT_BATCHES_PER_REQUEST, Kind, Workload

RECORD_OVERHEAD_BYTES = 10
REQUEST_OVERHEAD_BYTES = 130  # the headers of a produce request with one batch
LIBRDKAFKA_BATCH_BYTES = 262_144  # as in load.c
JAVA_BATCH_BYTES = 16_384  # the default of batch.size
BATCH_OVERHEAD_BYTES = 61
PRODUCER_MIN_BYTES = 100_000  # excludes connections that only carry metadata or heartbeats


@dataclass(frozen=True)
class RequestShape:
    size: int
    records: float
    source: str  # "configured" or "observed"


@dataclass(frozen=True)
class ProducerTotals:
    request_bytes: int
    responses: int


def count_batch_records(workload: Workload) -> int:
    """The records in a prebuilt batch."""
    assert workload.batch_bytes
    return (workload.batch_bytes - BATCH_OVERHEAD_BYTES) // (workload.record_bytes + RECORD_OVERHEAD_BYTES)


def derive_request_shape(workload: Workload) -> RequestShape:
    """One full batch per request, several prebuilt batches, or a single record in a latency workload."""
    record_bytes = workload.record_bytes + RECORD_OVERHEAD_BYTES
    if workload.kind is Kind.PREBUILT:
        records = PREBUILT_BATCHES_PER_REQUEST * count_batch_records(workload)
        headers = REQUEST_OVERHEAD_BYTES + (PREBUILT_BATCHES_PER_REQUEST - 1) * BATCH_OVERHEAD_BYTES
        return RequestShape(records * record_bytes + headers, records, "configured")
    batch_bytes = {Kind.JAVA: JAVA_BATCH_BYTES, Kind.FULL_SPEED: LIBRDKAFKA_BATCH_BYTES, Kind.LATENCY: record_bytes}
    records = batch_bytes[workload.kind] // record_bytes
    return RequestShape(records * record_bytes + REQUEST_OVERHEAD_BYTES, records, "configured")


def read_producer_totals(addresses: Sequence[str]) -> ProducerTotals:
    """Sums the TCP statistics of the producers' connections to the given listeners.

    A producer's connection receives more than it sends, and each response is one segment.
    """
    request_bytes = responses = 0
    for address in addresses:
        listing = subprocess.run(["ss", "--tcp", "--info", "--numeric", "--no-header", "--oneline", "src", address],
                                 capture_output=True, text=True, check=True).stdout
        for line in listing.splitlines():
            counters = {name: int(value) for name, value in re.findall(r"(\w+):(\d+)", line)}
            if counters.get("bytes_received", 0) > max(PRODUCER_MIN_BYTES, counters.get("bytes_sent", 0)):
                request_bytes += counters["bytes_received"]
                responses += counters.get("data_segs_out", 0)
    return ProducerTotals(request_bytes, responses)


def compute_request_shape(before: ProducerTotals, after: ProducerTotals, records: float) -> RequestShape | None:
    requests, size = after.responses - before.responses, after.request_bytes - before.request_bytes
    if min(requests, size, records) <= 0:
        return None
    return RequestShape(size // requests, records / requests, "observed")
