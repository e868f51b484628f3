"""The measure rebalance-plan."""
import subprocess

from harness import BUILD


def c5(_quick):
    """A plan for 10,000 replicas on 50 brokers."""
    bench = BUILD / "tests/bench/rebalance_bench"
    subprocess.run(["make", "-s", "MODE=rel", bench.relative_to(BUILD.parents[1])], cwd=BUILD.parents[1], check=True)
    print("A plan for 10,000 replicas on 50 brokers (target 500 ms of CPU)")
    print(subprocess.run([bench, "10000", "50"], capture_output=True, text=True, check=True).stdout, end="", flush=True)
