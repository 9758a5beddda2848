"""A routed cluster whose nodes and clients know each other by name, through two name servers that can fail. Needs root.

The calling thread gets a mount namespace with an /etc/resolv.conf of its own, so create the cluster before any client or thread.
"""

import ctypes
import re
import socket
import struct
import subprocess
import threading
from collections import Counter

from .namespaces import CLIENT, RoutedCluster, ip_address

CLONE_NEWNS = 0x20000
# Both are addresses of the client's host.
NAME_SERVERS = (ip_address(CLIENT), ip_address(CLIENT + 1))
# The router drops packets for this host.
SILENT_HOST = 200
TYPE_A = b"\0\1"
FOUND, NO_SUCH_NAME = 0x8180, 0x8183


def host_name(node: int) -> str:
    return f"node{node}.example.test"


class NamedCluster(RoutedCluster):
    """The test's own requests use addresses. The nodes' settings and `bootstrap` use names."""

    def __init__(self) -> None:
        super().__init__(3, 0, {})
        self.silent_servers: set[str] = set()
        self.unknown_nodes: set[int] = set()
        self.has_silent_addresses = False
        # By the address that asked.
        self.queries: Counter[str] = Counter()
        self._namespaces[CLIENT].ip(f"addr add {NAME_SERVERS[1]}/32 dev eth0")
        self._router.ip(f"route add {NAME_SERVERS[1]} dev to-{CLIENT}", f"route add blackhole {ip_address(SILENT_HOST)}")
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
            raise OSError(ctypes.get_errno(), "unshare")
        settings = self.dir / "resolv.conf"
        settings.write_text("".join(f"nameserver {server}\n" for server in NAME_SERVERS))
        subprocess.run(["mount", "--make-rprivate", "/"], check=True)
        subprocess.run(["mount", "--bind", settings, "/etc/resolv.conf"], check=True)
        for server in NAME_SERVERS:
            listener = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            listener.bind((server, 53))
            threading.Thread(target=self._serve_names, args=[server, listener], daemon=True).start()

    def _with_names(self, text: object) -> str:
        return re.sub(r"10\.77\.0\.(\d):", lambda address: f"{host_name(int(address[1]) - 1)}:", str(text))

    @property
    def bootstrap(self) -> str:
        return self._with_names(super().bootstrap)

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node)
        return properties | {
            "advertised.listeners": self._with_names(properties["listeners"]),
            "controller.quorum.voters": self._with_names(properties["controller.quorum.voters"]),
        }

    def idle_sockets(self, node: int) -> list[str]:
        """Returns a line with the timers of each of the node's connections that has nothing to send."""
        lines = self._namespaces[node].run("ss", "-Htno", "state", "established").splitlines()
        return [line for line in lines if line.split()[1] == "0"]

    def heal(self) -> None:
        self.silent_servers.clear()
        self.unknown_nodes.clear()
        self.has_silent_addresses = False
        super().heal()

    def _serve_names(self, server: str, listener: socket.socket) -> None:
        while True:
            query, asker = listener.recvfrom(512)
            self.queries[asker[0]] += 1
            if server not in self.silent_servers:
                listener.sendto(self._response(query), asker)

    def _response(self, query: bytes) -> bytes:
        question = query[12 : query.index(0, 12) + 5]
        name = re.match(rb"\x05node(\d)\x07example\x04test\0", question)
        hosts = [int(name[1])] if name and int(name[1]) not in self.unknown_nodes else []
        status = FOUND if hosts else NO_SUCH_NAME
        if question[-4:-2] != TYPE_A:
            hosts = []
        elif hosts and self.has_silent_addresses:
            hosts.insert(0, SILENT_HOST)
        records = [b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 5, 4) + socket.inet_aton(ip_address(host)) for host in hosts]
        return query[:2] + struct.pack(">5H", status, 1, len(records), 0, 0) + question + b"".join(records)
