"""Benchmarks of tiered storage, with MinIO on the same machine. Run them through tests/bench/remote.sh.

  catch-up   a consumer of remote records against a parallel download, and the produce latency meanwhile
  read-cpu   only the broker's CPU seconds per GB of that consumer
  start      the start time and memory of a broker with many remote segments
  requests   S3 requests per GB written and read, and per idle partition and hour
  latency    produce and commit latency of Express brokers against brokers without an object store"""
import argparse
import signal
import tempfile
from pathlib import Path

# This import comes first, because run.py depends on the order of the import path.
from run import check_machine_idle

# isort: split
import express_latency
import machine
import remote_catch_up
import remote_requests
import remote_start

MEASURES = {"catch-up": remote_catch_up.measure_catch_up, "read-cpu": remote_catch_up.measure_read_cpu,
            "start": remote_start.measure_start, "requests": remote_requests.measure_requests,
            "latency": express_latency.measure_express_latency}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/bench/remote.sh", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", choices=MEASURES)
    parser.add_argument("--quick", action="store_true", help="a smoke test whose figures must not be published")
    parser.add_argument("--express", action="store_true", help="catch-up, read-cpu, requests: run Express brokers")
    parser.add_argument("--mib", type=int, help="catch-up, read-cpu, requests: the records to write (default: 1024)")
    parser.add_argument("--segments", type=int, help="start: the remote segments (default: 100,000)")
    parser.add_argument("--partitions", type=int, help="default: 1 for catch-up and read-cpu, and 100 otherwise")
    parser.add_argument("--pairs", type=int, help="the repetitions, except for requests (default: 4; start: 2)")
    parser.add_argument("--data-dir", type=Path, default=Path("/dev/shm"), help="default: %(default)s")
    args = parser.parse_args()
    if args.express and args.name == "start":
        parser.error("start runs a single broker, which cannot be an Express cluster")
    defaults = {"mib": 384, "segments": 2000, "pairs": 1} if args.quick else \
        {"mib": 1024, "segments": 100_000, "pairs": 2 if args.name == "start" else 4}
    for name, default in {**defaults, "partitions": 1 if args.name in ("catch-up", "read-cpu") else 100}.items():
        if getattr(args, name) is None:
            setattr(args, name, default)
        elif getattr(args, name) < 1:
            parser.error(f"--{name} must be at least 1")
    return args


def main() -> None:
    args = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # stops the servers and removes their data
    if not args.quick and args.name != "requests":
        check_machine_idle()
    tempfile.tempdir = str(args.data_dir)
    print(f"{machine.describe_hardware()}, shared by MinIO, brokers and clients; data on "
          f"{machine.describe_file_system(args.data_dir)}" + "; a smoke test" * args.quick, flush=True)
    MEASURES[args.name](args)


if __name__ == "__main__":
    main()
