"""Delays the packets that are routed into the device `slow`, for kernels without netem. Ends when its input is closed.

Each line of input sets the delay, in milliseconds.
"""

import fcntl
import os
import select
import struct
import time
from collections import deque

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
STDIN = 0


def main() -> None:
    delay = 0.0
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", b"slow", IFF_TUN | IFF_NO_PI))
    print("ready", flush=True)
    packets: deque[tuple[float, bytes]] = deque()
    sources = [device, STDIN]
    while sources or packets:
        ready = select.select(sources, [], [], max(packets[0][0] - time.monotonic(), 0) if packets else None)[0]
        if device in ready:
            packets.append((time.monotonic() + delay, os.read(device, 65536)))
        if STDIN in ready:
            if lines := os.read(STDIN, 4096).split():
                delay = float(lines[-1]) / 1000
            else:
                sources = []
        while packets and packets[0][0] <= time.monotonic():
            os.write(device, packets.popleft()[1])


if __name__ == "__main__":
    main()
