"""The settings and the output of the Python programs. See ../applications.py."""

import os
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator, Mapping

BOOTSTRAP, RACK, CA, USER, PASSWORD = (os.environ[f"ROUTINE_{key}"] for key in ("BOOTSTRAP", "RACK", "CA", "USER", "PASSWORD"))
KEYS = os.environ["ROUTINE_KEYS"].encode().split(b",")
INTERVAL_S = int(os.environ["ROUTINE_INTERVAL_MS"]) / 1000
LIBRDKAFKA = {"bootstrap.servers": BOOTSTRAP}
if CA:
    LIBRDKAFKA |= {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": CA,
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": USER,
        "sasl.password": PASSWORD,
    }


def report(*words: object) -> None:
    """Prints a line with one write, because all threads share the output."""
    line = " ".join(word.decode() if isinstance(word, bytes) else str(word) for word in words)
    os.write(1, line.replace("\n", " ").encode()[:2000] + b"\n")


def now() -> bytes:
    return b"%d" % (time.time() * 1000)


def rounds(pause_s: float = INTERVAL_S) -> Iterator[bytes]:
    """Yields the time at which each round starts."""
    while True:
        yield now()
        time.sleep(pause_s)


def play(roles: Mapping[str, Callable[[str], object]]) -> None:
    """Runs each application of the command line in a thread."""

    def run(role: str, name: str) -> None:
        try:
            roles[role](name)
        except Exception as error:  # noqa: BLE001
            traceback.print_exc()
            report("fatal", name, repr(error))

    for application in sys.argv[1:]:
        threading.Thread(target=run, args=application.split(":")).start()
    threading.Event().wait()
