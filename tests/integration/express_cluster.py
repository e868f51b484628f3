"""A managed cluster whose klammd has an object store, for tests and benchmarks."""
import sys
import time
from pathlib import Path
from typing import Any, Self

import records
from harness import ZONES, Parts, cluster_request, state_of, until
from object_stores import find_folder, use_directory
from operations_test import Cluster, judged

MIB = 1 << 20
NODE_SIZE = ("--cpus", "64", "--memory-gib", "256", "--storage-gib", "2000")


def express_request(name: str, instance_type: str = "express.m7g.large", **members: Any) -> dict[str, Any]:
    request = cluster_request(name)
    del request["BrokerNodeGroupInfo"]["StorageInfo"]
    request["BrokerNodeGroupInfo"]["InstanceType"] = instance_type
    return {**request, **members}


class StoreCluster(Cluster):
    """An ACTIVE cluster. Its object store is a directory."""

    def __init__(self, request: dict[str, Any], refuses: str | None = None, lost_after: str = "15m") -> None:
        super().__init__(refuses=refuses)
        self.wanted, self.lost_after = request, lost_after

    def __enter__(self) -> Self:
        self.parts = Parts(lost_after=self.lost_after).__enter__()
        try:
            if self.refuses:
                self.wrap_broker()
            self.store = use_directory(self.parts.dir / "klammd.yaml")
            self.parts.start_klammd()
            for zone in ZONES:
                self.parts.start_agent(zone, options=NODE_SIZE)
            self.client = judged(self.parts)
            self.arn = self.client.create_cluster(**self.wanted)["ClusterArn"]
            until(lambda: state_of(self.client, self.arn) == "ACTIVE", 40, "ACTIVE")
            self.bootstrap = self.client.get_bootstrap_brokers(ClusterArn=self.arn)["BootstrapBrokerString"]
        except BaseException:
            self.parts.__exit__(*sys.exc_info())
            raise
        return self

    def target(self) -> dict[str, str]:
        """The members that every update needs."""
        return {"ClusterArn": self.arn, "CurrentVersion": self.version()}

    def update(self, call: Any, state: str = "UPDATE_COMPLETE", **members: Any) -> Any:
        return self.finished(call(**self.target(), **members)["ClusterOperationArn"], state)

    def resize(self, brokers: int) -> float:
        """Returns the seconds from the request to the completed operation."""
        target = self.target()
        began = time.monotonic()
        arn = self.client.update_broker_count(**target, TargetNumberOfBrokerNodes=brokers)["ClusterOperationArn"]
        until(lambda: "EndTime" in self.operation(arn), 300, f"a cluster of {brokers} brokers", 0.02)
        seconds = time.monotonic() - began
        self.finished(arn)
        return seconds

    def list_replicas(self, topic: str) -> set[tuple[int, int]]:
        """(broker, partition) of every replica."""
        partitions = records.partitions_of(self.bootstrap, topic).values()
        return {(broker, p.id) for p in partitions for broker in p.replicas}

    def find_process(self, name: str) -> Path:
        """The directory of a process such as "broker-1"."""
        return next(self.parts.dir.glob(f"agents/*/processes/*/{name}"))

    def measure_replicas(self, topic: str, replicas: set[tuple[int, int]]) -> int:
        """The bytes of records that these replicas have on disk."""
        return sum(path.stat().st_size for broker, partition in replicas
                   for path in self.find_process(f"broker-{broker}").glob(f"data/**/{topic}-{partition}/*.log"))

    def measure_uploads(self) -> int:
        folder = self.store / find_folder(self.arn)
        return sum(path.stat().st_size for path in folder.glob("**/topics/**/[0-9]*.segment"))
