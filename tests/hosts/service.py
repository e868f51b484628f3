"""What systemd does with a unit, as far as klamm's units need it: hosts of the lab have no systemd.

The command line, the environment file and `Restart=always` are those of the unit that is installed on the host.
"""
import re
import shlex
import subprocess
from pathlib import Path

from lab import Host, until

UNITS = ("/usr/local/lib/systemd/system", "/usr/lib/systemd/system")
# Started again until somebody stops it.
SUPERVISOR = 'while :; do "$@"; sleep 1; done'


def settings_of(host: Host, name: str) -> list[tuple[str, str]]:
    """The unit's settings; some of them stand several times."""
    for directory in UNITS:
        path = host.path(f"{directory}/{name}.service")
        if path.exists():
            return re.findall(r"^(\w+)=(.*)$", path.read_text().replace("\\\n", " "), re.MULTILINE)
    raise AssertionError(f"{host.name} has no unit {name}")


def variables_of(host: Host, files: list[str]) -> dict[str, str]:
    """With a dash in front a file may be missing."""
    text = "\n".join(host.path(f.lstrip("-")).read_text() for f in files if f[0] != "-" or host.path(f[1:]).exists())
    return dict(re.findall(r'^(\w+)="?(.*?)"?$', text, re.MULTILINE))


def command_of(host: Host, name: str) -> list[str]:
    """A word `$NAME` stands for the words in that variable."""
    settings = settings_of(host, name)
    variables = variables_of(host, [value for key, value in settings if key == "EnvironmentFile"])
    words: list[str] = []
    for word in shlex.split(dict(settings)["ExecStart"]):
        words += shlex.split(variables.get(word[1:], "")) if word.startswith("$") else [word]
    return words


def start(host: Host, name: str) -> subprocess.Popen[str]:
    """As `systemctl start`. Its log is log(name)."""
    variables = variables_of(host, [value for key, value in settings_of(host, name) if key == "EnvironmentFile"])
    return host.start("sh", "-c", SUPERVISOR, f"unit-{name}", *command_of(host, name), log=name, env=variables)


def stop(host: Host, name: str) -> None:
    """As `systemctl stop` with KillMode=process: what it has started runs on."""
    host.run("pkill", "-KILL", "-f", f"^sh -c .* unit-{name} ")
    program = Path(command_of(host, name)[0]).name
    host.run("pkill", "-TERM", "-x", program, ok=False)
    until(lambda: not host.runs(program), 30, f"{program} ends")
