"""A cluster whose nodes each have a network namespace, with a router between them that injects faults. Needs root, ip, nft and nsenter.

    this process (CLIENT) ─┐
    node 0 ────────────────┼── router: drops, rejects or delays packets
    node 1 … ──────────────┘

Creating the cluster moves the calling thread into a namespace whose only route leads to the nodes, so create it before any client or thread. The
namespaces have no names and end with this process. The machine's own network is neither changed nor reachable.
"""

import ctypes
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

from tests.support import wire
from tests.support.nodes import Cluster

CLIENT = 249
BROKER_PORT, CONTROLLER_PORT, METRICS_PORT, REGISTRY_PORT = 9092, 9093, 9644, 8081
NODE_PORTS = (BROKER_PORT, CONTROLLER_PORT)
ROUTER = "10.77.0.254"
# As in a cloud network. Smaller packets would make the delay line the bottleneck.
MTU = 9000

Hosts = int | list[int]


def ip_address(host: int) -> str:
    return f"10.77.0.{host + 1}"


def nft_set(items: Iterable[object]) -> str:
    return "{ " + ", ".join(map(str, items)) + " }"


class Namespace:
    """A network namespace that lasts until it is closed or this process ends."""

    def __init__(self) -> None:
        self.holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo ready; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if not self.holder.stdout or self.holder.stdout.readline() != b"ready\n":
            raise RuntimeError("failed to create a network namespace; run this as root")
        self.prefix = ["nsenter", "-t", str(self.holder.pid), "-n"]

    def run(self, *command: str, stdin: str | None = None) -> str:
        done = subprocess.run([*self.prefix, *command], input=stdin, capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"{command} {stdin}: {done.stderr}")
        return done.stdout

    def ip(self, *commands: str) -> None:
        self.run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")

    def enter(self) -> None:
        """Moves the calling thread into the namespace."""
        with open(f"/proc/{self.holder.pid}/ns/net") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                raise OSError(ctypes.get_errno(), "setns")

    def close(self) -> None:
        self.holder.kill()
        self.holder.wait()


class RoutedCluster(Cluster):
    """Faults add up until `heal`. The router drops packets silently, so TCP backs off as it does in a real network."""

    def __init__(self, brokers: int, controllers: int, config: Mapping[str, object]) -> None:
        super().__init__(brokers, controllers, config)
        self._rules: list[str] = []
        self._repairs: list[Callable[[], object]] = []
        self._delay_line: subprocess.Popen[bytes] | None = None
        self._distance_ms = 0.0
        self._router = Namespace()
        settings = ("ip_forward=1", "conf.all.rp_filter=0", "conf.default.rp_filter=0", "icmp_ratelimit=0")
        self._router.run("sysctl", "-qw", *(f"net.ipv4.{setting}" for setting in settings))
        self._namespaces = {host: self._add_host(host) for host in [CLIENT, *self.nodes]}
        self.enter_client_network()

    def enter_client_network(self) -> None:
        self._namespaces[CLIENT].enter()

    def _add_host(self, host: int) -> Namespace:
        namespace, link = Namespace(), f"to-{host}"
        self._router.ip(
            f"link add {link} type veth peer name eth0 netns {namespace.holder.pid}",
            f"addr add {ROUTER}/32 dev {link}",
            f"link set {link} mtu {MTU} up",
            f"route add {ip_address(host)} dev {link}",
        )
        namespace.ip(
            "link set lo up",
            f"addr add {ip_address(host)}/32 dev eth0",
            f"link set eth0 mtu {MTU} up",
            f"route add {ROUTER} dev eth0",
            f"route add 10.77.0.0/24 via {ROUTER}",
        )
        return namespace

    def broker_address(self, node: int) -> wire.Address:
        return ip_address(node), BROKER_PORT

    def controller_address(self, node: int) -> wire.Address:
        return ip_address(node), CONTROLLER_PORT

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {
            "ottla.metrics.listener": f"{ip_address(node)}:{METRICS_PORT}",
            "ottla.registry.listener": f"{ip_address(node)}:{REGISTRY_PORT}" if node in self.brokers else "none",
        }

    def command_prefix(self, node: int) -> list[str]:
        return self._namespaces[node].prefix

    def close(self) -> None:
        self.heal()
        super().close()
        if self._delay_line:
            self._delay_line.communicate()
        for namespace in [self._router, *self._namespaces.values()]:
            namespace.close()

    def others(self, *nodes: int) -> list[int]:
        return [node for node in self.nodes if node not in nodes]

    def drop(self, sources: Hosts, targets: Hosts, match: str = "", action: str = "drop") -> None:
        """Drops packets in one direction. That stops TCP in both, because acknowledgements are lost too."""
        source, target = (nft_set(map(ip_address, hosts if isinstance(hosts, list) else [hosts])) for hosts in (sources, targets))
        self._rules.append(f"ip saddr {source} ip daddr {target} {match} {action}")
        self._apply_rules()

    def cut(self, these: Hosts, those: Hosts, match: str = "") -> None:
        self.drop(these, those, match)
        self.drop(those, these, match)

    def firewall(self, sources: Hosts, targets: Hosts, ports: Iterable[int] = NODE_PORTS, action: str = "drop") -> None:
        """Blocks old and new connections to these ports. Connections that the targets open still work."""
        self.drop(sources, targets, f"tcp dport {nft_set(ports)}", action)

    def silence(self, node: int) -> None:
        """Drops the packets of the node's open connections to other nodes, like a NAT that has lost its table. New connections work."""
        sockets = self._namespaces[node].run("ss", "-Htn", "state", "established").replace("[::ffff:", "").replace("]", "")
        ends = [line.split()[2:4] for line in sockets.splitlines()]
        for target in self.others(node):
            remotes = [f"{ip_address(target)}:{port}" for port in NODE_PORTS]
            if ports := {local.rsplit(":", 1)[1] for local, remote in ends if remote in remotes}:
                self.drop(node, target, f"tcp sport {nft_set(ports)}")
                self.drop(target, node, f"tcp dport {nft_set(ports)}")

    def lose(self, percent: int) -> None:
        hosts = [CLIENT, *self.nodes]
        self.drop(hosts, hosts, f"numgen random mod 100 < {percent}")

    def set_distance(self, milliseconds: float) -> None:
        """Delays every packet between two nodes, also after `heal`."""
        self._distance_ms = milliseconds
        self._set_delay(milliseconds)

    def delay(self, milliseconds: float) -> None:
        """Delays every packet between two nodes."""
        self._set_delay(milliseconds)
        self._repairs.append(lambda: self._set_delay(self._distance_ms))

    def _set_delay(self, milliseconds: float) -> None:
        self._delay_line = self._delay_line or self._start_delay_line()
        assert self._delay_line.stdin
        self._delay_line.stdin.write(f"{milliseconds}\n".encode())

    def _start_delay_line(self) -> subprocess.Popen[bytes]:
        command = [*self._router.prefix, sys.executable, str(Path(__file__).with_name("delay_line.py"))]
        line = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        if not line.stdout or line.stdout.readline() != b"ready\n":
            raise RuntimeError("failed to start the delay line; it needs /dev/net/tun")
        rules = [f"rule add iif to-{source} to {ip_address(target)} lookup 100" for source in self.nodes for target in self.others(source)]
        self._router.ip(f"link set slow mtu {MTU} txqueuelen 10000 up", "route add default dev slow table 100", *rules)
        return line

    def limit_bandwidth(self, node: int, megabits: int) -> None:
        """Limits what the node receives per second. Packets queue for up to 20 ms."""
        queue = ["dev", f"to-{node}", "root"]
        self._router.run("tc", "qdisc", "add", *queue, "tbf", "rate", f"{megabits}mbit", "burst", "32kb", "latency", "20ms")
        self._repairs.append(lambda: self._router.run("tc", "qdisc", "del", *queue))

    def pause(self, node: int) -> None:
        process = self.processes[node]
        process.send_signal(signal.SIGSTOP)
        self._repairs.append(lambda: process.send_signal(signal.SIGCONT))

    def heal(self) -> None:
        self._rules.clear()
        self._apply_rules()
        while self._repairs:
            self._repairs.pop()()

    def _apply_rules(self) -> None:
        chain = "\n".join(["type filter hook forward priority 0;", *self._rules])
        self._router.run("nft", "-f", "-", stdin=f"table ip faults\ndelete table ip faults\ntable ip faults {{\nchain faults {{\n{chain}\n}}\n}}\n")
