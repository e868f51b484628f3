"""Tests of the benchmark method and of the ratios in the report: python3 tests/bench/method_test.py"""
import dataclasses
import math
import sys
import unittest
from collections.abc import Callable

import method
import report
from method import Mark, Measurement, Sample, Thread, Timing
from results import Results, Run
from workloads import WORKLOADS, choose_timing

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


if __name__ == "__main__":
    outcome = unittest.main(exit=False, verbosity=0).result
    failed = len(outcome.failures) + len(outcome.errors)
    print(f"{outcome.testsRun - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
