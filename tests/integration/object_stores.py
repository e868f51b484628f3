"""Gives a test's klammd an object store. Call one of the use_* functions before klammd starts.

    with Parts() as parts:
        root = use_directory(parts.dir / "klammd.yaml")
        parts.start()

    with run_minio() as server, Parts() as parts:
        use_server(parts.dir / "klammd.yaml", server)

`klamm dev` needs neither: its store is the directory `objects` in its data directory."""
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "objects"))

from servers import Proxy, run_minio, write_credentials

__all__ = ["Proxy", "find_folder", "run_minio", "set_object_store", "use_directory", "use_server", "write_credentials"]


def set_object_store(config, **settings):
    """Replaces the section object_store. Without settings, removes it."""
    text = re.sub(r"^object_store:\n(  .*\n)*", "", config.read_text(), flags=re.MULTILINE)
    lines = "".join(f"  {key}: {value}\n" for key, value in settings.items() if value)
    config.write_text(text + (f"object_store:\n{lines}" if lines else ""))


def use_directory(config):
    """Returns the store's directory. Other buckets are its subdirectories."""
    root = config.parent / "objects"
    root.mkdir(exist_ok=True)
    set_object_store(config, endpoint=f"file://{root}")
    return root


def use_server(config, server, endpoint=None, **settings):
    """`endpoint` can be that of a Proxy, to inject faults."""
    set_object_store(config, **{"endpoint": endpoint or server.endpoint, "bucket": server.bucket,
                                "region": server.region, "credentials_file": server.credentials_file,
                                "ca_file": server.ca_file, **settings})


def find_folder(arn):
    """The folder of a cluster that was not restored, relative to the store's prefix."""
    return f"clusters/{arn.rsplit('/', 1)[1]}"
