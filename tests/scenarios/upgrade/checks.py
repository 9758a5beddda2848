"""Assertions for state that reaches the nodes asynchronously."""

import time
from collections.abc import Callable

from confluent_kafka import KafkaException

from .cluster import TIMEOUT_S, CommandError


def eventually(read: Callable[[], object], expected: object, what: str) -> None:
    """Polls until `read` returns the expected value. A failed command or request is repeated, because leaders and coordinators move."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            found = read()
        except (CommandError, KafkaException) as error:
            found = error
        if found == expected:
            return
        assert time.monotonic() < deadline, f"{what}: expected {expected}, found {found}"
        time.sleep(0.3)


def assert_refused(command: Callable[[], object], code: str) -> None:
    try:
        command()
    except CommandError as error:
        assert code in str(error), f"expected {code}: {error}"
    else:
        raise AssertionError(f"expected {code}, but the command succeeded")
