"""store.py CERTIFICATE KEY FILE: serves an object store over TLS. FILE gets its port."""
import ssl
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "objects"))

from memory_store import MemoryStore


def main() -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[1], sys.argv[2])
    store = MemoryStore()
    store.socket = context.wrap_socket(store.socket, server_side=True, do_handshake_on_connect=False)
    Path(sys.argv[3]).write_text(str(store.port))
    store.serve_forever()


if __name__ == "__main__":
    main()
