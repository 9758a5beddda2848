"""Allocates ports as `tests/src/ports.rs` does: below the ephemeral range, where no connection and no listener on port 0 can take them.

A UDP socket on the first number of a block of TCP ports reserves that block until this process exits.
"""

import os
import socket
import threading
from collections.abc import Iterator
from itertools import islice

BLOCK_LEN = 100
BLOCKS = range(20_000, 32_000, BLOCK_LEN)


def binds(candidate: socket.socket, port: int) -> bool:
    try:
        candidate.bind(("127.0.0.1", port))
    except OSError:
        return False
    return True


def reserve_ports() -> Iterator[int]:
    locks = []
    # Each process starts at a different block, so that clients left over from the previous test reach no new broker.
    start = os.getpid() % len(BLOCKS)
    for first in [*BLOCKS[start:], *BLOCKS[:start]]:
        lock = socket.socket(type=socket.SOCK_DGRAM)
        if not binds(lock, first):
            lock.close()
            continue
        locks.append(lock)
        for port in range(first, first + BLOCK_LEN):
            with socket.socket() as probe:
                is_free = binds(probe, port)
            if is_free:
                yield port
    raise RuntimeError("all blocks of ports are reserved")


_unused = reserve_ports()
_taking = threading.Lock()


def free_ports(count: int) -> list[int]:
    """Returns ports that no other call and no other test receives."""
    with _taking:
        return list(islice(_unused, count))


def free_port() -> int:
    return free_ports(1)[0]
