"""Faults of the network. Packets are dropped without a word to either side, so TCP delivers them late, if at all."""
import itertools
import re
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from campaign import Campaign
from lab import Host
from plan import NoEffect, Row, Step

table_numbers = itertools.count()


@contextmanager
def drop_packets(rules: list[tuple[Host, str]]) -> Iterator[None]:
    """Each rule is a host, and an nftables match for the packets that it does not receive. Faults can overlap."""
    table, dropped = f"swarm{next(table_numbers)}", 0
    hosts = list(dict.fromkeys(host for host, _ in rules))
    for host in hosts:
        lines = "".join(f"{match} counter drop; " for target, match in rules if target is host)
        host.run("nft", f"add table ip {table} {{ chain in {{ type filter hook input priority -10; {lines}}}; }}")
    try:
        yield
    finally:
        for host in hosts:
            listing = host.run("nft", "list", "table", "ip", table).stdout
            dropped += sum(map(int, re.findall(r"packets (\d+)", listing)))
            host.run("nft", "delete", "table", "ip", table)
    if not dropped:
        raise NoEffect("no packet was dropped")


def match_source(host: Host) -> str:
    """Matches the host's own address and those of its processes."""
    return f"ether saddr {host.card}"


def find_host(run: Campaign, zone: str) -> Host:
    return run.klamm.find_process("broker", zone).host


@contextmanager
def isolate_node(run: Campaign, step: Step) -> Iterator[str]:
    """A deposed leader that only its peers cannot reach still hears from clients, and still reaches the store."""
    host = find_host(run, step.zones[0])
    scope, direction = step.rng.choice(("its peers", "all hosts")), step.rng.choice(("to", "from", "to and from"))
    others = [other for other in run.lab.hosts.values() if other is not host and (other.zone or scope == "all hosts")]
    with drop_packets([*((host, match_source(other)) for other in others if "from" in direction),
                       *((other, match_source(host)) for other in others if "to" in direction)]):
        yield f"{host.name} loses packets {direction} {scope}"


@contextmanager
def cut_hosts(run: Campaign, step: Step) -> Iterator[str]:
    first, second = (find_host(run, zone) for zone in step.zones[:2])
    with drop_packets([(first, match_source(second)), (second, match_source(first))]):
        yield f"{first.name} and {second.name} cannot reach each other"


@contextmanager
def cut_brokers(run: Campaign, step: Step) -> Iterator[str]:
    """The controllers notice nothing, so the broker keeps its leaderships."""
    broker = run.klamm.find_process("broker", step.zones[0])
    sources = [find_host(run, zone) for zone in step.zones[1:step.rng.randint(2, 3)]]
    with drop_packets([(broker.host, f"{match_source(host)} ip daddr {broker.address}") for host in sources]):
        yield f"packets from {' and '.join(host.name for host in sources)} do not reach {broker}"


@contextmanager
def cut_controllers(run: Campaign, step: Step) -> Iterator[str]:
    host = find_host(run, step.zones[0])
    addresses = ", ".join({process.address for process in run.klamm.list_processes("controller") if process.find_pid()})
    if not addresses:
        raise NoEffect("no controller was running")
    with drop_packets([(host, f"ip saddr {{ {addresses} }}")]):
        yield f"no response of a controller reaches {host.name}"


@contextmanager
def lose_packets(run: Campaign, step: Step) -> Iterator[str]:
    host, percent = find_host(run, step.zones[0]), step.rng.choice((2, 10, 25))
    with drop_packets([(host, f'iifname "eth0" numgen random mod 100 < {percent}')]):
        yield f"{host.name} loses {percent} % of the packets to it"


@contextmanager
def delay_packets(run: Campaign, step: Step) -> Iterator[str]:
    """Metadata reaches the node late, and may be older there than at its clients."""
    host, ms = find_host(run, step.zones[0]), step.rng.choice((20, 100, 300, 800))
    others = [other for other in run.klamm.list_nodes() if other is not host]
    with ExitStack() as stack:
        for other in others:
            run.lab.switch.ask("delay", host.name, other.name, f"{ms}ms")
            stack.callback(run.lab.switch.ask, "delay", host.name, other.name, "0ms")
        yield f"packets between {host.name} and its peers take {ms} ms"


NETWORK_FAULTS = [
    Row("isolate", 0.2, isolate_node, seconds=(1, 10), repeats=2),
    Row("cut-hosts", 0.1, cut_hosts, seconds=(1, 12)),
    Row("cut-brokers", 0.3, cut_brokers, seconds=(5, 12), repeats=2),
    Row("cut-controllers", 0.1, cut_controllers, seconds=(0.5, 4), repeats=2),
    Row("lossy-link", 0.08, lose_packets, seconds=(3, 8)),
    Row("delay", 0.2, delay_packets, seconds=(3, 8)),
]
