"""`klamm-broker format`: --add-scram, and settings that are needed only at startup."""
import base64
import hashlib
import subprocess

from harness import long, run
from logins import REFUSED, Connection
from nodes import new_cluster_id
from standalone import Standalone

SALTED = base64.b64encode(hashlib.pbkdf2_hmac("sha512", b"builder", b"salt", 8192)).decode()
USERS = ("--add-scram", "SCRAM-SHA-512=[name=alice,password=won=der]",
         "-S", f'SCRAM-SHA-512=[name="bob",iterations=8192,salt="c2FsdA",saltedpassword="{SALTED}"]',
         "--add-scram=SCRAM-SHA-256=[name=carol,password=other]")


class WithUsers(Standalone):
    def __init__(self, engine="klamm", formatter="klamm"):
        super().__init__(["CLIENT"], {
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.client.scram-sha-512.sasl.jaas.config":
                "org.apache.kafka.common.security.scram.ScramLoginModule required;"}, engine)
        self.formatter = formatter

    def format(self, options=USERS) -> subprocess.CompletedProcess[str]:
        engine, self.engine = self.engine, self.formatter
        done = self.execute("format", "--cluster-id", new_cluster_id(), "--config", self.file, *options)
        self.engine = engine
        return done

    def accepts(self, name, password):
        try:
            return Connection((self.host, self.ports["CLIENT"])).login_scram(name, password).is_served()
        except REFUSED:
            return False

    def check_logins(self):
        assert self.accepts("alice", b"won=der") and self.accepts("bob", b"builder")
        assert not self.accepts("alice", b"builder") and not self.accepts("carol", b"other")


def formatted_users_can_log_in():
    with WithUsers() as node:
        node.check_logins()


def a_separate_metadata_directory_gets_the_users():
    node = WithUsers()
    with node.file.open("a") as file:
        file.write(f"metadata.log.dir={node.dir}/metadata\n")
    with node:
        node.check_logins()


@long
def each_server_starts_on_what_the_other_formatted():
    for engine, formatter in (("klamm", "apache"), ("apache", "klamm")):
        with WithUsers(engine, formatter) as node:
            node.check_logins()


def a_bad_user_formats_nothing_and_reveals_no_password():
    node = WithUsers()
    with node.temporary:
        for argument, reason in (("SCRAM-SHA-1=[name=a,password=hunter2]", "the mechanism must be"),
                                 ("SCRAM-SHA-512=name=a,password=hunter2", "must have the form"),
                                 ("SCRAM-SHA-512=[password=hunter2]", "name is required"),
                                 ("SCRAM-SHA-512=[name=a]", "password or saltedpassword"),
                                 ("SCRAM-SHA-512=[name=a,password=x,hunter2]", "comma"),
                                 ("SCRAM-SHA-512=[name=a,saltedpassword=hunter2]", "requires salt"),
                                 ("SCRAM-SHA-512=[name=a,password=hunter2,salt=!]", "Base64"),
                                 ("SCRAM-SHA-512=[name=a,password=hunter2,iterations=4095]", "from 4096")):
            done = node.format(["--add-scram", argument])
            assert done.returncode == 1 and reason in done.stderr and "hunter2" not in done.stderr, done
        done = node.format([*USERS, "--release-version", "3.4"])
        assert done.returncode == 1 and "3.5-IV2" in done.stderr, done
        assert not (node.dir / "data/meta.properties").exists()


def security_settings_can_be_added_after_formatting():
    """Apache Kafka's StorageTool formats all of these."""
    plain = {"sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN"}
    module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    key = "listener.name.client.plain.sasl.jaas.config"
    complete = {**plain, key: f'{module} username="a" password="b" user_a="b";',
                "allow.everyone.if.no.acl.found": "true"}
    for settings in ({}, plain, {**plain, key: "@JAAS@"}, {**plain, key: f"{module};"},
                     {**complete, "allow.everyone.if.no.acl.found": "false"}):
        node = Standalone(["CLIENT"], {"inter.broker.listener.name": "CLIENT", **settings})
        with node.temporary:
            formatted = node.format()
            assert formatted.returncode == 0, formatted
            assert node.execute(node.file).returncode == 1, settings
            with node.file.open("a") as file:
                file.writelines(f"{name}={value}\n" for name, value in complete.items())
            assert node.execute("check-config", node.file).returncode == 0, settings


if __name__ == "__main__":
    run([formatted_users_can_log_in, a_separate_metadata_directory_gets_the_users,
         each_server_starts_on_what_the_other_formatted, a_bad_user_formats_nothing_and_reveals_no_password,
         security_settings_can_be_added_after_formatting])
