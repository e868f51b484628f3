"""Tests of the benchmark method and of the ratios in the report: python3 tests/bench/method_test.py"""
import dataclasses
import math
import sys
import unittest
from collections.abc import Callable

import engines
import method
import report
from method import Mark, Measurement, Role, Sample, Thread, Timing
from request_shape import count_batch_records, derive_request_shape
from results import IdleRun, Results, Run
from workloads import CORES_WORKLOADS, WORKLOADS, choose_timing

TIMING = Timing(min_warm_up=6, max_warm_up=40, window=2, measure=15)


def simulate_run(cores: Callable[[int], float] = lambda _: 0.2, offered: float | None = 1000, rate: float = 1000,
                 consumer_rate: float = 1000, busy: float = 0.5, other: float = 0,
                 timing: Timing = TIMING) -> Measurement:
    """Feeds the method one sample a second; `cores` is the server's CPU use in each second."""
    samples = [Sample(time=0, produced=0, server_cpu=0, consumed=0)]
    while (measurement := method.conclude_run(samples, timing, offered)) is None:
        t = len(samples)
        samples.append(Sample(time=t, produced=rate * t, server_cpu=samples[-1].server_cpu + cores(t),
                              consumed=consumer_rate * t, other_cpu=other * t, idle=(1 - busy) * t, latencies_ms=[t]))
    return measurement


def format_results(workload: str, apache_marks: list[list[Mark]], quick: bool = False) -> str:
    """A report in which Apache Kafka needs twice klamm's CPU, with one list of marks per pair."""
    klamm = simulate_run()
    results = Results(quick, {}, complete=True)
    for pair, marks in enumerate(apache_marks, 1):
        apache = dataclasses.replace(klamm, server_cores=2 * klamm.server_cores, marks=marks)
        results.runs += [Run(workload, "klamm", pair, klamm, 10, None, []),
                         Run(workload, "apache", pair, apache, 1000, None, [])]
    return report.format_report(results)


def find_ratio(text: str, figure: str) -> str:
    return next(line for line in text.splitlines() if f"| {figure} |" in line).split("|")[-2].strip()


def find_cells(text: str, start: str) -> list[str]:
    """The remaining cells of the first table row that begins with `start`."""
    line = next(line for line in text.splitlines() if line.startswith(f"| {start} |"))
    return [cell.strip() for cell in line.removeprefix(f"| {start} |").split("|")[:-1]]


def make_run(workload: str, engine: str, gb_per_second: float, cores: float, reactor: float = 0,
             marks: tuple[Mark, ...] = ()) -> Run:
    roles = {Role.REACTOR: reactor, Role.NETWORK: cores - reactor, Role.IO: 0, Role.OTHER: 0}
    measurement = dataclasses.replace(simulate_run(), records_per_second=gb_per_second * 1e9 / 1024,
                                      server_cores=cores, role_cores=roles, marks=list(marks))
    return Run(workload, engine, 1, measurement, 10, None, [])


class WarmUpTest(unittest.TestCase):
    def test_steady_server_is_measured_after_the_minimum(self) -> None:
        m = simulate_run()
        self.assertEqual((m.warm_up_seconds, m.seconds, m.marks), (6, 15, []))
        self.assertAlmostEqual(m.server_cores, 0.2)

    def test_falling_cost_extends_the_warm_up(self) -> None:
        m = simulate_run(lambda t: max(0.2, 2 * 0.85**t))
        self.assertGreaterEqual(m.warm_up_seconds, 15)
        self.assertAlmostEqual(m.server_cores, 0.2)

    def test_early_plateau_is_not_measured(self) -> None:
        m = simulate_run(lambda t: 0.6 if t <= 12 else 0.2)
        self.assertEqual(m.marks, [])
        self.assertAlmostEqual(m.server_cores, 0.2)

    def test_cost_that_keeps_falling_is_marked_at_the_bound(self) -> None:
        m = simulate_run(lambda t: 0.97**t)
        self.assertEqual((m.warm_up_seconds, m.marks), (40, [Mark.NOT_STEADY]))

    def test_no_work_is_not_steady(self) -> None:
        self.assertIn(Mark.NOT_STEADY, simulate_run(rate=0).marks)

    def test_latencies_exclude_the_warm_up(self) -> None:
        m = simulate_run()
        self.assertEqual((m.p50_ms, m.p99_ms), (14, 21))

    def test_new_apache_process_gets_a_minute(self) -> None:
        for workload in WORKLOADS:
            m = simulate_run(timing=choose_timing(workload, "apache", 0, quick=False))
            self.assertEqual((m.warm_up_seconds, m.seconds), (60, 15))


class MarkTest(unittest.TestCase):
    def test_saturation_extends_only_a_fixed_rate_run(self) -> None:
        fixed, full_speed = simulate_run(busy=0.95), simulate_run(busy=0.95, offered=None)
        self.assertEqual((fixed.warm_up_seconds, fixed.marks), (40, [Mark.SATURATED]))
        self.assertEqual((full_speed.warm_up_seconds, full_speed.marks), (6, [Mark.SATURATED]))

    def test_wrong_rate_is_not_sustained(self) -> None:
        for rate in (900, 1100):
            self.assertEqual(simulate_run(rate=rate, consumer_rate=rate).marks, [Mark.NOT_SUSTAINED])

    def test_slow_consumer_is_not_sustained(self) -> None:
        self.assertEqual(simulate_run(consumer_rate=900).marks, [Mark.NOT_SUSTAINED])

    def test_standing_backlog_is_not_sustained(self) -> None:
        samples = [Sample(t, 1000 * t, 0.2 * t, 1000 * t, idle=0.5 * t, latencies_ms=[3000]) for t in range(22)]
        self.assertEqual(method.evaluate_samples(samples, TIMING, 1000).marks, [Mark.NOT_SUSTAINED])

    def test_queueing_in_the_tail_is_not_sustained(self) -> None:
        samples = [Sample(t, 1000 * t, 0.2 * t, 1000 * t, idle=0.5 * t, latencies_ms=[1] * 9 + [250])
                   for t in range(22)]
        self.assertEqual(method.evaluate_samples(samples, TIMING, 1000).marks, [Mark.NOT_SUSTAINED])

    def test_steal_time_disturbs(self) -> None:
        for steal, marks in ((0.02, []), (0.3, [Mark.DISTURBED])):
            samples = [Sample(t, 1000 * t, 0.2 * t, 1000 * t, idle=0.5 * t, steal=steal * t) for t in range(22)]
            self.assertEqual(method.evaluate_samples(samples, TIMING, 1000).marks, marks)

    def test_other_processes_disturb(self) -> None:
        self.assertEqual(simulate_run(other=0.2).marks, [Mark.DISTURBED])

    def test_bottleneck(self) -> None:
        for server, client, idle, expected in ((9, 2, 4, "server"), (2, 9, 4, "client"),
                                               (8, 11, 0, "machine, mostly client"),
                                               (3, 2, 7, "no single thread (busiest: server)")):
            last = Sample(10, 1, server, client_cpu=client, idle=idle, server_threads={Thread(1, 1, "s"): server},
                          client_threads={Thread(2, 2, "c"): client})
            self.assertEqual(method.find_bottleneck(Sample(0, 0, 0), last), expected)


class RatioTest(unittest.TestCase):
    def test_ratio_is_the_geometric_mean(self) -> None:
        mean, low, high = method.compute_ratio([(1, 2), (1, 8)]) or (math.nan,) * 3
        self.assertAlmostEqual(mean, 0.25)
        self.assertEqual((low, high), (0.125, 0.5))

    def test_undefined_ratio(self) -> None:
        self.assertIsNone(method.compute_ratio([]))
        self.assertIsNone(method.compute_ratio([(1, 0)]))

    def test_spread(self) -> None:
        self.assertEqual(method.compute_spread([9, 1, 2]), (2, 1, 9))

    def test_clean_pairs_have_a_ratio(self) -> None:
        self.assertEqual(find_ratio(format_results("java-plaintext", [[], []]), "server cores"), "0.500")

    def test_one_overloaded_run_removes_the_ratio(self) -> None:
        for mark in (Mark.SATURATED, Mark.NOT_SUSTAINED):
            text = format_results("latency", [[], [mark]])
            self.assertEqual([find_ratio(text, figure) for figure in ("p99 ms", "server cores")], ["none", "none"])

    def test_unreliable_pair_is_left_out(self) -> None:
        for mark in (Mark.NOT_STEADY, Mark.DISTURBED):
            text = format_results("java-plaintext", [[mark], []])
            self.assertEqual(find_ratio(text, "server cores"), "0.500, 1 of 2 pairs")

    def test_saturated_full_speed_run_compares_only_the_cost(self) -> None:
        text = format_results("throughput-1kib", [[Mark.SATURATED]])
        self.assertEqual([find_ratio(text, figure) for figure in ("MB/s", "CPU s/GB")], ["none", "0.500"])

    def test_quick_run_has_a_warning_and_no_ratio(self) -> None:
        text = format_results("java-plaintext", [[]], quick=True)
        self.assertIn("must not be published", text)
        self.assertEqual(find_ratio(text, "server cores"), "none")


class ThreadTest(unittest.TestCase):
    def test_roles_are_summed_over_the_nodes_and_exclude_the_warm_up(self) -> None:
        cores = {Thread(1, 1, "klamm-broker"): 0.1, Thread(1, 2, "klamm-net-0"): 0.3, Thread(1, 3, "klamm-io-7"): 0.4,
                 Thread(1, 4, "klamm-broker"): 0.05, Thread(5, 5, "klamm-broker"): 0.1}
        samples = [Sample(t, 1000 * t, t, server_threads={thread: 50 * (t > 0) + c * t for thread, c in cores.items()})
                   for t in range(22)]
        roles = method.evaluate_samples(samples, TIMING, None).role_cores
        self.assertEqual([round(roles[role], 6) for role in Role], [0.2, 0.3, 0.4, 0.05])

    def test_threads_that_start_exit_or_change_their_name(self) -> None:
        exiting, unnamed = Thread(1, 2, "klamm-io-0"), Thread(1, 3, "klamm-broker")
        named, late = Thread(1, 3, "klamm-net-0"), Thread(1, 4, "klamm-net-1")
        readings = ({exiting: 7.0, unnamed: 0.5}, {exiting: 8.0, named: 1.0}, {named: 2.0, late: 0.5})
        samples = [Sample(t, 0, 0, server_threads=threads) for t, threads in enumerate(readings)]
        self.assertEqual(method.compute_thread_cores(samples), {exiting: 0.5, named: 0.75, late: 0.25})

    def test_ceiling_is_set_by_the_cores_or_by_the_reactor(self) -> None:
        self.assertEqual([method.project_ceiling(0.125, 2, cores) for cores in (8, 32)], [4, 8])


class PlanTest(unittest.TestCase):
    def list_launches(self, name: str, pair: int, only: tuple[str, ...] = (), has_baseline: bool = False,
                      cores: int = 2) -> list[tuple[str, tuple[int, ...]]]:
        selected = [workload for workload in (*WORKLOADS, *CORES_WORKLOADS) if workload.name == name]
        plan = engines.plan_launches(selected, pair, only, has_baseline, range(cores))
        return [(launch.engine, launch.cpus) for launch, _ in plan]

    def test_pairs_alternate_and_apache_runs_prebuilt_batches_once(self) -> None:
        self.assertEqual([[engine for engine, _ in self.list_launches("cores-tls", pair)] for pair in (1, 2)],
                         [["inline", "klamm", "limit", "apache"], ["limit", "klamm", "inline"]])

    def test_two_cores_against_one(self) -> None:
        self.assertEqual(self.list_launches("cores-zstd", 2), [("klamm", ()), ("inline", ()), ("one-core", (1,))])
        self.assertEqual(self.list_launches("cores-zstd", 2, cores=8),
                         [("klamm", (6, 7)), ("inline", (6, 7)), ("one-core", (7,))])

    def test_baseline_runs_only_latency_unless_it_is_selected(self) -> None:
        self.assertIn(("baseline", ()), self.list_launches("latency", 1, has_baseline=True))
        self.assertNotIn(("baseline", ()), self.list_launches("latency", 1))
        self.assertNotIn(("baseline", ()), self.list_launches("java-tls", 1, has_baseline=True))
        self.assertEqual(self.list_launches("java-tls", 1, ("baseline",), True), [("baseline", ())])

    def test_one_start_serves_workloads_with_the_same_settings(self) -> None:
        plan = engines.plan_launches(CORES_WORKLOADS, 1, ["apache"], False, [0, 1])
        self.assertEqual([(launch.nodes, launch.internal_tls, len(served)) for launch, served in plan],
                         [(1, False, 3), (3, True, 1)])

    def test_prebuilt_batches_warm_apache_for_a_minute(self) -> None:
        self.assertEqual([choose_timing(CORES_WORKLOADS[0], "apache", loaded, False).min_warm_up for loaded in (0, 70)],
                         [60, 10])

    def test_prebuilt_batches_fill_their_size(self) -> None:
        self.assertEqual([count_batch_records(workload) for workload in CORES_WORKLOADS], [126, 126, 126, 15])
        self.assertEqual(derive_request_shape(CORES_WORKLOADS[0]).records, 4 * 126)


class ReportTest(unittest.TestCase):
    def test_cores(self) -> None:
        busy = (Mark.SATURATED,)
        text = report.format_report(Results(False, {}, runs=[
            make_run("cores-zstd", "klamm", 0.8, 1.6, 0.128, busy), make_run("cores-zstd", "inline", 0.6, 1, 1),
            make_run("cores-zstd", "one-core", 0.5, 1, 1),
            make_run("cores-zstd", "apache", 1, 1, 0, (Mark.DISTURBED,))]))
        self.assertEqual(find_cells(text, f"{CORES_WORKLOADS[2].title} (`cores-zstd`) | klamm")[:5],
                         ["800", "2.00", "8.00", "0.160", "1.84"])
        ratios = text[text.index("klamm against"):]
        self.assertEqual([find_cells(ratios, f"`cores-zstd` | {name}")
                          for name in ("klamm, inline", "klamm, one core", "Apache Kafka")],
                         [["1.33", "1.20"], ["1.60", "1.00"], ["none", "none"]])
        self.assertEqual(find_cells(text[text.index("projection for 8 cores"):], "`cores-zstd`"), ["4.00", "6.25"])

    def test_ratio_to_the_limit(self) -> None:
        text = report.format_report(Results(False, {}, runs=[
            make_run("throughput-1kib", "klamm", 0.5, 0.6), make_run("throughput-1kib", "limit", 1, 0.8)]))
        self.assertEqual(find_cells(text, " | CPU s/GB")[-2:], ["1.50", "none"])

    def test_baseline(self) -> None:
        text = report.format_report(Results(
            False, {}, runs=[make_run("latency", "klamm", 1, 0.06), make_run("latency", "baseline", 1, 0.05)],
            idle_runs=[IdleRun("klamm", 1, 11, 0.001, 3), IdleRun("baseline", 1, 10, 0.002, 3)]))
        self.assertEqual(find_cells(text, "`latency` | server cores"), ["0.0600", "baseline", "0.0500", "1.20"])
        self.assertEqual(find_cells(text, "resident MiB"), ["11.0", "10.0", "1.10"])
        self.assertEqual(find_cells(text, "CPU, % of a core"), ["0.100", "0.200", "0.500"])


if __name__ == "__main__":
    outcome = unittest.main(exit=False, verbosity=0).result
    failed = len(outcome.failures) + len(outcome.errors)
    print(f"{outcome.testsRun - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
