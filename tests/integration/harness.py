"""What the integration tests share: real processes in a temporary directory, and their end.

    with Dev() as dev:            # `klamm dev`: control plane, three agents, a cluster
        dev.bootstrap, dev.client(), dev.env()
    with Parts() as parts:        # klammd and agents one by one, to be killed one by one
        parts.start_klammd(); parts.start_agent("a")

A test is a function named by what it claims; `run(tests)` calls each, prints what failed and
closes with `N passed, N failed`, followed by `, N skipped` if any test raised `Skip`.
"""
import concurrent.futures
import contextlib
import errno
import gc
import glob
import json
import os
import random
import re
import secrets
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from pathlib import Path

from waiting import FAST, PATIENCE, until

ROOT = Path(__file__).resolve().parents[2]
for beside in ("integration/rest", "faults/power", "faults"):  # their modules are the integration tests' too
    sys.path.insert(0, str(ROOT / "tests" / beside))
BUILD = Path(os.environ.get("KLAMM_BUILD", ROOT / "build/debug"))
ZONES = ("a", "b", "c")
SPEED = os.environ.get("KLAMM_SPEED") == "1"  # enforce speed bounds; needs an idle machine
SEED = int(os.environ.get("KLAMM_SEED", "7"))  # for generated inputs and fault schedules
PASSED, FAILED, SKIPPED = "passed", "failed", "skipped"
gc.set_threshold(50_000)  # with the default of 700, collections take a fifth of the time to load boto3 and its models


class Skip(Exception):
    """This machine cannot run the test: it lacks a privilege, a kernel feature or processors. The message says which.

    A missing tool that scripts/deps.sh installs is a failure instead."""


def copy_live_directory(source, target):
    """Copies a running program's directory. Its temporary files are left out, because they can vanish meanwhile."""
    return shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.tmp"))


speed_notice = threading.Lock()  # acquired once, by the call that prints the notice


def check_speed(ok, message):
    """Asserts a bound that a slow or busy machine can break, but only with KLAMM_SPEED=1.

    The speed suite finds its test files by searching for the name of this function."""
    if SPEED:
        assert ok, message
    elif speed_notice.acquire(blocking=False):
        print("speed bounds are not checked here: they are left to `make slow SUITES=speed`", flush=True)


def wait_and_check_speed(condition, seconds, what, every=FAST):
    """Waits for the condition like `until`. That it becomes true within `seconds` is a speed bound."""
    began = last_false = time.monotonic()

    def probe():
        nonlocal last_false
        value = condition()
        if not value:
            last_false = time.monotonic()
        return value
    value = until(probe, max(seconds, 30), what, every)
    check_speed(last_false - began <= seconds, f"not within {seconds} s, only after {last_false - began:.1f} s: {what}")
    return value


given_lock = threading.Lock()  # tests of this process may run in parallel


def all_free(addresses):
    try:
        for address in addresses:
            with socket.socket() as s:
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                s.bind(address)
        return True
    except OSError:
        return False


# Below those that the kernel gives to whoever connects: a klammd that starts again would find its own taken.
# Above 21000-21999, which network_test.py gives to brokers.
PORTS = range(22000, 32766, 3)


def free_port_block():
    """Three consecutive free ports, reserved against other test processes until this one exits."""
    with given_lock:
        while True:
            first = random.choice(PORTS)
            if is_kept(f"port-{first}") and all_free([("127.0.0.1", port) for port in range(first, first + 3)]):
                return first


networks = {}  # those of this process, each with the socket that keeps it


def is_kept(network):
    """Whether the network is this process's now: a name that one process of the machine can bind, until it ends.
    Another test's cluster may be made and not yet have bound an address."""
    keeper = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    try:
        keeper.bind(f"\0klamm-test-{network}")
    except OSError:
        keeper.close()
        return False
    networks[network] = keeper
    return True


SIMULATED_NETWORK = "127.77"  # of the REST tests' brokers, which do not exist: nothing may answer there


def random_network():
    """A 127.N that no other test has, and whose broker addresses nothing uses."""
    with given_lock:
        while True:
            network = f"127.{random.randrange(20, 250)}"
            addresses = [(f"{network}.{i}.10", port) for i in range(1, 4) for port in (9092, 9093)]
            if network != SIMULATED_NETWORK and is_kept(network) and all_free(addresses):
                return network


def random_subnet():
    """A 127.N.M that no other test has, outside of all networks of random_network."""
    with given_lock:
        return next(s for s in iter(lambda: f"127.{random.randrange(10, 20)}.{random.randrange(250)}", None) if is_kept(s))


def processes_of(directory):
    """{pid: command line} of every process whose command line or directory is below `directory`."""
    found, is_named = {}, re.compile(re.escape(str(directory)) + r"([/ ]|$)").search
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        try:
            here = os.readlink(f"/proc/{pid}/cwd")
            with open(f"/proc/{pid}/cmdline", "rb", buffering=0) as file:
                line = file.read().replace(b"\0", b" ").decode(errors="replace").strip()
        except OSError:
            continue
        if line and pid != os.getpid() and (is_named(line) or f"{here}/".startswith(f"{directory}/")):
            found[pid] = line
    return found


# Of a cluster with a broker in each of three zones: those and three controllers.
PROCESSES = 6


def pids_of(directory, program):
    return [pid for pid, line in processes_of(directory).items() if line.split()[0].endswith(program)]


def broker_pids(directory):
    return [pid for pid in pids_of(directory, "klamm-broker")]


def kill9(pids):
    for pid in pids:
        try:
            os.kill(pid, signal.SIGKILL)
        except ProcessLookupError:
            pass


def kill_and_wait(pids, seconds):
    """A dying process disappears from pids_of before it closes its files; its pidfd becomes readable afterwards."""
    deadline = time.monotonic() + seconds * PATIENCE
    for pid in pids:
        try:
            pidfd = os.pidfd_open(pid)
        except ProcessLookupError:
            continue
        kill9([pid])
        has_ended = select.select([pidfd], [], [], max(0, deadline - time.monotonic()))[0]
        os.close(pidfd)
        assert has_ended, f"process {pid} has not ended"


def process_dirs(directory):
    """Directories of brokers and controllers below a klamm's agents."""
    # Unlike Path.glob, this tolerates a directory that an agent removes during the walk.
    found = glob.glob("agents/*/processes/*/*", root_dir=directory, include_hidden=True)
    return sorted(Path(directory) / p for p in found)


def mounts_of(directory):
    return [line.split()[1] for line in Path("/proc/self/mounts").read_text().splitlines()
            if line.split()[1].startswith(f"{directory}/")]


def cgroups_of(directory):
    """Directories of the cgroups of all processes of a klamm, as far as they are there."""
    groups = {Path(line) for p in Path(directory).glob("agents/*/processes/*/*/cgroup") for line in p.read_text().split()}
    return sorted(group for group in groups if group.is_dir())


def remove_cgroup(group):
    """A process that is ending has no command line any more, and is in its cgroup still."""
    try:
        group.rmdir()
    except OSError as e:
        if e.errno != errno.EBUSY:
            raise
        return False
    return True


SWEEP = "KLAMM_TEST_SWEEP_MS"  # makes klammd sweep that often, and fails a test if the sweep finds work
installations = set()  # each Klamm of this process that has not ended


class Klamm:
    """A directory with credentials and an endpoint; the clients that go with them."""

    build = BUILD  # a released version's programs have another

    def __init__(self):
        self.dir = Path(tempfile.mkdtemp(prefix="klamm-it-"))
        self.port = free_port_block()
        self.network = random_network()
        self.endpoint = f"http://127.0.0.1:{self.port}"
        installations.add(self)

    def env(self):
        env = {k: v for k, v in os.environ.items() if k == SWEEP or not k.startswith(("AWS_", "KLAMM_"))}
        env.update(AWS_ENDPOINT_URL=self.endpoint, AWS_REGION="us-east-1", AWS_DEFAULT_REGION="us-east-1",
                   KLAMM_ENDPOINT=self.endpoint,
                   AWS_SHARED_CREDENTIALS_FILE=str(self.dir / "credentials"), NO_PROXY="*", no_proxy="*")
        return env

    def client(self, service="kafka"):
        import boto3
        from botocore.config import Config
        keys = dict(line.split(" = ") for line in (self.dir / "credentials").read_text().splitlines()[1:])
        return boto3.client(service, endpoint_url=self.endpoint, region_name="us-east-1",
                            aws_access_key_id=keys["aws_access_key_id"],
                            aws_secret_access_key=keys["aws_secret_access_key"],
                            config=Config(retries={"total_max_attempts": 1}, proxies={}, read_timeout=60))

    def klamm(self, *words, ok=True):
        done = subprocess.run([self.build / "klamm", *words], env=self.env(), capture_output=True, text=True, timeout=600)
        assert not ok or done.returncode == 0, f"klamm {words}: {done.returncode} {done.stderr}"
        return done

    def aws(self, *words):
        done = subprocess.run([Path(sys.executable).parent / "aws", "kafka", *words, "--output", "json"],
                              env=self.env(), capture_output=True, text=True, timeout=600)
        assert done.returncode == 0, f"aws kafka {words}: {done.returncode} {done.stderr}"
        return json.loads(done.stdout) if done.stdout.strip() else None

    def logs(self):
        for log in sorted((self.dir / "logs").glob("*")):
            print(f"--- the end of {log}:\n" + "\n".join(log.read_text(errors="replace").splitlines()[-15:]))
        for log in sorted(self.dir.glob("agents/*/processes/*/*/log.txt")):
            print(f"--- the end of {log}:\n" + "\n".join(log.read_text(errors="replace").splitlines()[-8:]))

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind and kind is not Skip and not (kind is SystemExit and not value.code):
            self.logs()
        installations.discard(self)
        running = processes_of(self.dir)
        # Supervisors first, so that nothing is started again.
        for program in ("/klamm", "/klamm-agent"):
            kill9(pids_of(self.dir, program))
        kill_and_wait(running, 10)  # their open files would keep a mount busy
        until(lambda: kill_and_wait(processes_of(self.dir), 10) or not processes_of(self.dir), 10,
              f"end of all processes of {self.dir}")
        # Of brokers that were killed with their agents.
        for path in mounts_of(self.dir):
            subprocess.run(["umount", path], check=True)
        for group in cgroups_of(self.dir):
            until(lambda group=group: remove_cgroup(group), 10, f"end of the processes in {group}")
        logs = (self.dir / "logs").glob("*.log") if SWEEP in os.environ else ()
        missed = [line for log in logs for line in log.read_text(errors="replace").splitlines()
                  if "reconcile_missed" in line]
        if not os.environ.get("KLAMM_KEEP"):
            shutil.rmtree(self.dir)
        assert not missed, missed


class Dev(Klamm):
    """`klamm dev` in a directory of its own."""

    def __init__(self, *options, start=True):
        super().__init__()
        self.options = options
        self.process = None
        if start:
            try:
                self.start()
            except BaseException:
                self.__exit__(*sys.exc_info())
                raise

    def command(self):
        return [self.build / "klamm", "dev", "--data-dir", self.dir, "--port", str(self.port), "--network", self.network,
                *self.options]

    def start(self, seconds=60):
        self.output = self.dir / "dev.out"
        self.dir.mkdir(exist_ok=True)
        with open(self.output, "w") as out:
            self.process = subprocess.Popen(self.command(), stdout=out, stderr=out, stdin=subprocess.DEVNULL,
                                            start_new_session=True)
        try:
            until(self.is_up, seconds, "klamm dev is up")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.output.read_text()}") from error
        self.arn = self.shown("cluster").split()[1]
        self.bootstrap = self.shown("bootstrap")
        return self

    def is_up(self):
        if self.process.poll() is not None:
            raise AssertionError(f"klamm dev ended with {self.process.returncode}:\n{self.output.read_text()}")
        return "Ctrl-C stops everything" in self.output.read_text()

    def shown(self, name):
        for line in self.output.read_text().splitlines():
            if line.startswith(f"  {name} "):
                return line.split(None, 1)[1]
        raise AssertionError(f"klamm dev shows no {name}:\n{self.output.read_text()}")

    def stop(self, seconds=300, number=signal.SIGINT):
        self.process.send_signal(number)
        return self.process.wait(seconds)


class Parts(Klamm):
    """klammd and agents as single processes; agents leave their brokers running when they end."""

    def __init__(self, certificate_lifetime="365d", lost_after="15m"):
        super().__init__()
        self.broker_program = self.build / "klamm-broker"
        self.volume_driver = "directory"
        self.children = {}
        for name in ("logs", "agents"):
            (self.dir / name).mkdir()
        secret = secrets.token_hex(20)
        (self.dir / "secret").write_text(secret)
        (self.dir / "credentials").write_text(
            f"[default]\naws_access_key_id = AKIATEST\naws_secret_access_key = {secret}\n")
        subnets = "".join(f"    - id: subnet-{z}\n      zone: us-east-1{z}\n      cidr: {self.network}.{i}.0/24\n"
                          for i, z in enumerate(ZONES, 1))
        (self.dir / "klammd.yaml").write_text(
            f"data_dir: klammd\nregion: us-east-1\naccount_id: \"123456789012\"\n"
            f"rest:\n  listen: 127.0.0.1:{self.port + 1}\n  loopback_http: 127.0.0.1:{self.port}\n"
            f"agents:\n  listen: 127.0.0.1:{self.port + 2}\n  certificate_lifetime: {certificate_lifetime}\n"
            f"  lost_after: {lost_after}\n"
            f"vpc:\n  id: vpc-test\n  cidr: {self.network}.0.0/16\n  security_group: sg-test\n  subnets:\n{subnets}"
            f"credentials:\n  - access_key_id: AKIATEST\n    secret_file: secret\n")

    def spawn(self, name, *argv):
        with open(self.dir / f"logs/{name}.log", "a") as log:
            self.children[name] = subprocess.Popen(argv, stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                                   start_new_session=True)

    def start_klammd(self, wait=True):
        self.spawn("klammd", self.build / "klammd", "--config", self.dir / "klammd.yaml")
        if wait:
            until(self.answers, 15, "klammd answers")

    def answers(self):
        assert self.children["klammd"].poll() is None, "klammd has ended"
        try:
            socket.create_connection(("127.0.0.1", self.port), 5).close()
            return True
        except OSError:
            return False

    def start_agent(self, zone, name=None, options=()):
        name = name or f"agent-{zone}"
        data = self.dir / f"agents/{name}"
        token = self.dir / f"agents/{name}.token"
        if not token.exists():  # one for life: a join that was cut goes on with it
            token.write_text(self.token())
        self.spawn(name, self.build / "klamm-agent", "--data-dir", data, "--name", name, "--zone", f"us-east-1{zone}",
                   "--server", f"https://127.0.0.1:{self.port + 2}", "--ca-file", self.dir / "klammd/pki/ca.crt",
                   "--token-file", token, "--broker-program", self.broker_program,
                   "--volume-driver", self.volume_driver,
                   *(options or ("--cpus", "8", "--memory-gib", "32", "--storage-gib", "1000")))

    def token(self):
        return subprocess.run([self.build / "klammd", "token", "create", "--config", self.dir / "klammd.yaml"],
                              capture_output=True, text=True, check=True, env=self.env()).stdout

    def log(self, name):
        return (self.dir / f"logs/{name}.log").read_text()

    def start(self):
        self.start_klammd()
        for zone in ZONES:
            self.start_agent(zone)
        return self

    def kill(self, name):
        self.children[name].kill()
        self.children[name].wait()


class Shared:
    """One installation for those tests of a file that neither damage it nor need to be alone in it.

        DEV = Shared(Dev)
        with DEV.use() as dev: ...

    The first test that uses it starts it, and `run` ends it. A test that fails prints its logs and ends it, so the
    next test gets a new one."""

    started = []

    def __init__(self, create):
        """`create` returns a context manager, such as Dev."""
        self.create, self.stack, self.lock = create, contextlib.ExitStack(), threading.Lock()

    @contextlib.contextmanager
    def use(self):
        with self.lock:
            if self not in Shared.started:
                self.installation = self.stack.enter_context(self.create())
                Shared.started.append(self)
            try:
                yield self.installation
            except BaseException:
                self.end(*sys.exc_info())
                raise

    def end(self, kind=None, value=None, trace=None):
        Shared.started.remove(self)
        self.stack.__exit__(kind, value, trace)


def cluster_request(name, brokers=3):
    return dict(ClusterName=name, KafkaVersion="4.3.0", NumberOfBrokerNodes=brokers,
                BrokerNodeGroupInfo=dict(InstanceType="kafka.m7g.large",
                                         ClientSubnets=[f"subnet-{z}" for z in ZONES],
                                         StorageInfo=dict(EbsStorageInfo=dict(VolumeSize=10))),
                EncryptionInfo=dict(EncryptionInTransit=dict(ClientBroker="PLAINTEXT", InCluster=False)),
                ClientAuthentication=dict(Unauthenticated=dict(Enabled=True)))


def state_of(client, arn):
    """The cluster's state, or GONE."""
    try:
        return client.describe_cluster(ClusterArn=arn)["ClusterInfo"]["State"]
    except client.exceptions.NotFoundException:
        return "GONE"


def run_one(test):
    """Runs a test, prints its result, and returns PASSED, FAILED or SKIPPED."""
    began = time.monotonic()
    try:
        note = test()
        print(f"ok    {test.__name__} ({time.monotonic() - began:.1f} s){': ' + note if note else ''}", flush=True)
        return PASSED
    except Skip as reason:
        print(f"skip  {test.__name__}: {' '.join(str(reason).split())}", flush=True)
        return SKIPPED
    except Exception:  # a failure of any kind is the test's
        print(f"FAIL  {test.__name__} ({time.monotonic() - began:.1f} s)\n{traceback.format_exc()}", flush=True)
        return FAILED


def print_totals(results):
    """Prints the closing line for results of run_one, and returns the exit status."""
    skipped = f", {results.count(SKIPPED)} skipped" if SKIPPED in results else ""
    print(f"{results.count(PASSED)} passed, {results.count(FAILED)} failed{skipped}", flush=True)
    return int(FAILED in results)


def long(test):
    """Marks a test that is too long for `make test`: it runs with --full (`make slow`), with KLAMM_SPEED=1, or when
    it is named."""
    test.is_long = True
    return test


def is_wanted(test, names):
    if names:
        return test.__name__ in names
    return "KLAMM_FULL" in os.environ or SPEED or not hasattr(test, "is_long")


def select_tests(tests, names):
    """Returns the named tests. Without names, returns those of this run and lists the long ones that it leaves out."""
    for test in tests:
        if not names and not is_wanted(test, names):
            print(f"left to --full: {test.__name__}", flush=True)
    return [test for test in tests if is_wanted(test, names)]


def run(tests, together=1):
    """Runs them, so many at a time: those that mostly wait need not wait for each other."""
    results = []
    if "KLAMM_ASAN" in os.environ:
        together = 1  # sanitized programs compute instead of waiting, and would starve past their own deadlines
    try:
        with concurrent.futures.ThreadPoolExecutor(together) as pool:
            results += pool.map(run_one, select_tests(tests, sys.argv[1:]))
    finally:
        for shared in list(Shared.started):
            try:
                shared.end()
            except Exception:
                print(f"FAIL  the end of a shared installation\n{traceback.format_exc()}", flush=True)
                results.append(FAILED)
    sys.exit(print_totals(results))
