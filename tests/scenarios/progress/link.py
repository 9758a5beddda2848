"""A proxy on loopback that puts a broker in another region, and lists its responses."""

import contextlib
import queue
import socket
import socketserver
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from tests.support.wire import Address, host_port

from .gate import Gate

ROUND_TRIP_S = 0.07


@dataclass(frozen=True)
class Exchange:
    api_key: int
    response_bytes: int
    # The client's port.
    connection: int


def frames(connection: socket.socket) -> Iterator[bytes]:
    """Yields the frames that arrive, without their sizes."""
    with contextlib.suppress(OSError), connection.makefile("rb") as stream:
        while (size := int.from_bytes(stream.read(4))) and len(frame := stream.read(size)) == size:
            yield frame


class Link(socketserver.ThreadingTCPServer):
    daemon_threads, request_queue_size = True, 128

    def __init__(self, broker: Address, round_trip_s: float = ROUND_TRIP_S) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.broker, self.address = broker, f"127.0.0.1:{self.server_address[1]}"
        self.round_trip_s = round_trip_s
        self.gate: Gate[Exchange] = Gate()
        # Listed when the broker responds, before the delay and the gate.
        self.exchanges: list[Exchange] = []
        # Changes to the next request with each API key.
        self.edits: dict[int, Callable[[bytes], bytes]] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def between_brokers(self, properties: dict[str, object]) -> dict[str, object]:
        """Returns a node's properties with an inter-broker listener behind this link."""
        listeners = str(properties["listeners"])
        return properties | {
            "listeners": f"{listeners},DISTANT://{host_port(self.broker)}",
            "advertised.listeners": f"{listeners},DISTANT://{self.address}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,DISTANT:PLAINTEXT",
            "inter.broker.listener.name": "DISTANT",
        }


class Relay(socketserver.BaseRequestHandler):
    server: Link

    def handle(self) -> None:
        self.api_keys: dict[bytes, int] = {}
        self.responses: queue.SimpleQueue[tuple[float, Exchange, bytes] | None] = queue.SimpleQueue()
        with contextlib.suppress(OSError), socket.create_connection(self.server.broker) as broker:
            for each in broker, self.request:
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for work in self.send_requests, self.receive_responses:
                threading.Thread(target=work, args=[broker], daemon=True).start()
            while response := self.responses.get():
                due, exchange, frame = response
                time.sleep(max(due - time.monotonic(), 0))
                self.server.gate.pass_through(exchange)
                self.request.sendall(len(frame).to_bytes(4) + frame)

    def send_requests(self, broker: socket.socket) -> None:
        with contextlib.suppress(OSError):
            for frame in frames(self.request):
                self.api_keys[frame[4:8]] = api_key = int.from_bytes(frame[:2])
                edited = self.server.edits.pop(api_key, bytes)(frame)
                broker.sendall(len(edited).to_bytes(4) + edited)
            broker.shutdown(socket.SHUT_RDWR)

    def receive_responses(self, broker: socket.socket) -> None:
        for frame in frames(broker):
            exchange = Exchange(self.api_keys.pop(frame[:4]), len(frame), self.client_address[1])
            self.server.exchanges.append(exchange)
            self.responses.put((time.monotonic() + self.server.round_trip_s, exchange, frame))
        self.responses.put(None)
