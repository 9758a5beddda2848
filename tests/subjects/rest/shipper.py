"""Ships numbered lines with syslog-ng, in Confluent's v2 format, through a round-robin proxy while each node is killed in turn.

syslog-ng drops a line once it gets status 200 for it, so every line must be stored.

    python -m tests.subjects.rest.shipper
"""

import itertools
import json
import socket
import time

from tests.support.nodes import read_all, run_and_exit, until
from tests.support.ports import free_port

from .cluster import TIMEOUT_S, V2_JSON, HttpCluster, is_listening, running
from .failover import SETTINGS

CONFIG = """@version: 3.38
log {{
  source {{ network(ip("127.0.0.1") port({input_port}) flags(no-parse)); }};
  destination {{
    http(url("http://127.0.0.1:{port}/topics/logs") headers("Content-Type: {media_type}")
      body-prefix('{{"records":[') delimiter(",") body-suffix("]}}") body('$(format-json value.line=$MESSAGE)')
      batch-lines(20) batch-timeout(50) time-reopen(1) retries(1000));
  }};
  flags(flow-control);
}};
"""


def main() -> None:
    with HttpCluster(3, SETTINGS) as cluster, cluster.proxy() as port:
        cluster.create_topic("logs", [[0, 1, 2], [1, 2, 0], [2, 0, 1]])
        input_port = free_port()
        (cluster.dir / "syslog-ng.conf").write_text(CONFIG.format(input_port=input_port, port=port, media_type=V2_JSON))
        files = [f"--{option}={cluster.dir}/syslog-ng.{end}" for option, end in {"cfgfile": "conf", "persist-file": "persist", "pidfile": "pid", "control": "ctl"}.items()]
        with running("syslog-ng", "--foreground", "--stderr", "--no-caps", *files, log=cluster.dir / "syslog-ng.log"):
            until(lambda: is_listening(input_port), TIMEOUT_S, "syslog-ng listens")
            with socket.create_connection(("127.0.0.1", input_port)) as source:
                ship(cluster, source)


def ship(cluster: HttpCluster, source: socket.socket) -> None:
    numbers = itertools.count()
    sent: set[str] = set()

    def send(count: int) -> None:
        for number in itertools.islice(numbers, count):
            line = f'line {number}: "grüße" \\'
            source.sendall(f"{line}\n".encode())
            sent.add(line)
            time.sleep(0.002)

    def stored() -> set[str]:
        return {json.loads(value or b"")["line"] for _, value in read_all(cluster.bootstrap, "logs", 3).values()}

    for node in cluster.nodes:
        send(200)
        cluster.kill(node)
        send(100)
        until(lambda: stored() == sent, TIMEOUT_S, f"all lines are stored after the kill of node {node + 1}")
        cluster.start(node)
        until(cluster.is_in_sync, TIMEOUT_S, f"node {node + 1} is in sync")
    print(f"all {len(sent)} lines are stored")


if __name__ == "__main__":
    run_and_exit(main)
