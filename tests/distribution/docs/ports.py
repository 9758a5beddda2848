"""Allocates ports as `tests/src/ports.rs` does: below the ephemeral range, where no listener on port 0 can take them."""

import socket
from collections.abc import Iterator

PORTS = range(20_000, 32_000)
BLOCK_LEN = 100


def free_ports() -> Iterator[int]:
    """Yields free TCP ports. A UDP socket on the first number of their block reserves them until the generator is dropped."""
    with socket.socket(type=socket.SOCK_DGRAM) as lock:
        first = next(first for first in PORTS[::BLOCK_LEN] if binds(lock, first))
        for port in range(first, first + BLOCK_LEN):
            with socket.socket() as probe:
                is_free = binds(probe, port)
            if is_free:
                yield port


def binds(candidate: socket.socket, port: int) -> bool:
    try:
        candidate.bind(("127.0.0.1", port))
    except OSError:
        return False
    return True
