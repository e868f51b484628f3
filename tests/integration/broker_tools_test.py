"""The health check of klamm-broker, and its substitutes for Apache Kafka's tools. The expected output is theirs."""
import re
import subprocess

from harness import PATIENCE, Shared, run
from standalone import BROKER_PORT, Standalone

MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
NODE = Shared(lambda: Standalone(["SASL"], {
    "sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl.plain.sasl.jaas.config": f'{MODULE} user_a="secret";',
    "max.request.partition.size.limit": 2}))
ERROR = "Error while executing topic command : "


def run_tool(node, line, status=0, port=BROKER_PORT):
    done = node.execute(*line.split(), "--bootstrap-server", f"{node.host}:1,PLAINTEXT://{node.host}:{port}")
    assert done.returncode == status, done
    return done.stdout


def topics_are_created_described_and_deleted():
    partitions = "".join(f"\tTopic: a\tPartition: {i}\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n"
                         for i in range(3))
    header = "Topic: a\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: min.insync.replicas=1,retention.ms=5\n"
    with NODE.use() as node:
        for line, expected in (
                ("--list", "\n"),
                ("--create --topic ab", "Created topic ab.\n"),
                ("--create --topic a --partitions 2 --config retention.ms=5", "Created topic a.\n"),
                ("--create --topic a", f"{ERROR}Topic 'a' already exists.\n"),
                ("--create --topic a --if-not-exists", ""),
                ("--create --topic b --config foo=1", f"{ERROR}Unknown topic config name: foo\n"),
                ("--alter --topic a --partitions 3", ""),
                ("--describe --topic a", header + partitions),
                ("--describe --topic a --at-min-isr-partitions", partitions),
                ("--describe --under-replicated-partitions --unavailable-partitions --under-min-isr-partitions", ""),
                ("--list --topic x,a.*", "a\nab\n"),
                ("--delete --topic=", f"{ERROR}Topic '' does not exist as expected\n"),
                ("--delete --topic a", ""),
                ("--delete --topic a", f"{ERROR}Topic 'a' does not exist as expected\n"),
                ("--delete --topic a --if-exists", "")):
            output = run_tool(node, f"topics {line}", int(ERROR in expected))
            assert re.sub(r"TopicId: \S{22}\t", "", output) == expected, (line, output)
        for line in ("", "--delete", "--list --delete --topic ab", "--delete --topic ab --partitions 1",
                     "--delete --topic ab --unavailable-partitions", "--create --topic b --partitions 0",
                     "--create --topic b --replica-assignment 1", "--list --topic ("):
            run_tool(node, f"topics {line}", 1)
        assert run_tool(node, "topics --list") == "ab\n"


def tools_log_in_with_the_command_config():
    with NODE.use() as node:
        file, port = node.dir / "client.properties", node.ports["SASL"]
        text = ("\ufeffsecurity.protocol=sasl_plaintext \r\nsasl.mechanism=PLAIN\r\n"
                f'sasl.jaas.config={MODULE} username="a" password="secret";\r\n')
        file.write_text(text)
        assert re.fullmatch(r"Cluster ID: \S{22}\n", run_tool(node, f"cluster-id --config {file}", port=port))
        assert run_tool(node, f"api-versions --command-config {file}", port=port).startswith(
            f"{node.host}:{port} (id: 1 rack: null isFenced: false) -> (\n\tProduce(0): 0 to 13 [usable: 13],\n")
        file.write_text(text.replace("secret", "wrong"))
        assert "Invalid username or password" in run_tool(node, f"topics --list --command-config {file}", 1, port)
        assert "--command-config" in run_tool(node, "topics --list", 1, port)


def tools_wait_for_the_broker():
    node = Standalone([], {}, environment={"KLAMM_LOG_LEVEL": "warn"})
    (node.dir / "client.properties").write_text("default.api.timeout.ms=100")
    assert "Timed out" in run_tool(node, f"topics --list --command-config {node.dir}/client.properties", 1)
    assert node.execute("health", node.file).returncode == 1
    command = node.command("topics", "--create", "--topic", "t", "--bootstrap-server", f"{node.host}:{BROKER_PORT}")
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as tool:
        assert "Waiting for a broker" in tool.stderr.readline()
        with node:
            assert tool.communicate(timeout=30 * PATIENCE)[0] == "Created topic t.\n"
            assert node.execute("health", node.file).returncode == 0
            assert "Kafka Server started" in node.execute("await-start", node.file).stderr
            assert " INFO " not in node.log()


if __name__ == "__main__":
    run([topics_are_created_described_and_deleted, tools_log_in_with_the_command_config, tools_wait_for_the_broker])
