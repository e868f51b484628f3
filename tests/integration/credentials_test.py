"""Credentials files: whatever boto3 reads a key from, `klamm` reads the same key from."""
import os
import random
import subprocess
from pathlib import Path

import botocore.configloader
import botocore.credentials
import botocore.exceptions

from harness import SEED, Parts, run

FILES = int(os.environ.get("KLAMM_CREDENTIALS_FILES", "60"))


def pair(rng: random.Random, name: str, value: str) -> str:
    name = rng.choice((name, name, name.upper(), name.title()))
    return f"{name}{rng.choice(('=', ' = ', ': ', ':', '  =', chr(9) + '= '))}{value}{rng.choice(('', '', ' ', chr(9)))}"


def options(rng: random.Random, key: str, secret: str) -> list[str]:
    """Of a section, in any order."""
    lines = [pair(rng, "aws_access_key_id", key), pair(rng, "aws_secret_access_key", secret)]
    if rng.random() < 0.3:
        lines.append(pair(rng, "aws_session_token", rng.choice(("", "t/=:"))))
    if rng.random() < 0.3:
        lines.append("s3 =\n    " + rng.choice(("addressing_style = path", "aws_access_key_id = WRONG")))
    lines += rng.sample(("region = eu-west-1", "# a: b", "; c = d", "", "   ", "role_arn = a:b=c", "[x] = y"), rng.randrange(4))
    rng.shuffle(lines)
    indent = rng.choice(("", "", "  "))
    return [indent + line for line in lines]


def a_file(rng: random.Random, key: str, secret: str) -> str:
    sections = {"default": (key, secret), "other": ("AKIAOTHER", "o" * 20), "third": ("AKIATHIRD", "t" * 20)}
    names = rng.sample(list(sections), rng.randrange(1, 4))
    if rng.random() < 0.2:
        names.append("DEFAULT")
        sections["DEFAULT"] = (key, secret)
    text = rng.choice(("", "# of the team\n", "\n"))
    for name in names:
        lines = options(rng, *sections[name])
        if name == "default" and "DEFAULT" in names:
            lines = [line for line in lines if "secret" not in line.lower()]
        text += f"[{name}]{rng.choice(('', '', ' # comment', ' ; x', ' '))}\n" + "\n".join(lines) + "\n"
    return text.replace("\n", rng.choice(("\n", "\n", "\r\n")))


def read_by_boto3(path: Path) -> tuple[str, str] | None:
    """Access key and secret of the default profile; None: it finds none, or does not like the file."""
    try:
        found = botocore.credentials.SharedCredentialProvider(str(path), "default").load()
        return found and (found.access_key, found.secret_key)
    except botocore.exceptions.BotoCoreError:
        return None


def klamm_signs_by_the_key_that_boto3_reads() -> str:
    rng, read = random.Random(SEED), 0
    with Parts() as parts:
        parts.start_klammd()
        secret = (parts.dir / "secret").read_text()
        path = parts.dir / "some"
        for number in range(FILES):
            text = a_file(rng, "AKIATEST", secret)
            path.write_bytes(text.encode())
            if read_by_boto3(path) != ("AKIATEST", secret):
                continue
            read += 1
            done = subprocess.run([parts.build / "klamm", "cluster", "list", "--credentials", path], env=parts.env(),
                                  capture_output=True, text=True, timeout=60, check=False)
            assert done.returncode == 0, f"file {number} of KLAMM_SEED={SEED}: {done.stderr}\n{text!r}"
    assert read > FILES / 5, f"boto3 reads {read} of {FILES}"
    return f"{read} of {FILES} files, KLAMM_SEED={SEED}"


if __name__ == "__main__":
    run([klamm_signs_by_the_key_that_boto3_reads])
