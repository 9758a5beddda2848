"""Nodes that serve the HTTP API, a round-robin proxy in front of them, and single requests."""

import contextlib
import http.client
import json
import socket
import subprocess
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.support.nodes import Cluster, until
from tests.support.ports import free_port

# The limit of every wait. Only a failure reaches it.
TIMEOUT_S = 240
V2_JSON = "application/vnd.kafka.json.v2+json"
NGINX_CONFIG = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  upstream brokers {{ {servers} }}
  server {{
    listen 127.0.0.1:{port};
    location / {{ proxy_pass http://brokers; proxy_set_header Host $host; proxy_next_upstream off; }}
  }}
}}
"""


@dataclass
class Response:
    status: int
    body: bytes

    def json(self) -> Any:
        assert self.status == 200, self
        return json.loads(self.body)


def call(port: int, path: str, body: object = None, headers: Mapping[str, str] | None = None) -> Response:
    """Posts `body` as JSON, or sends a GET without one. A broken connection gives the status 0."""
    method = "GET" if body is None else "POST"
    data = None if body is None else json.dumps(body)
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)) as connection:
        try:
            connection.request(method, path, data, {"Content-Type": "application/json", **(headers or {})})
            response = connection.getresponse()
            return Response(response.status, response.read())
        except (ConnectionError, http.client.HTTPException) as error:
            return Response(0, repr(error).encode())


@contextlib.contextmanager
def running(*command: str | Path, log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("ab") as output, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output) as process:
        try:
            yield process
        finally:
            process.kill()


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class HttpCluster(Cluster):
    def __init__(self, brokers: int = 1, config: Mapping[str, object] | None = None) -> None:
        super().__init__(brokers, config=config)
        self.http_ports = [free_port() for _ in self.nodes]

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {"ottla.rest.listener": f"127.0.0.1:{self.http_ports[node]}"}

    def ottla(self, *arguments: str) -> str:
        done = self.run_ottla(*arguments)
        assert done.returncode == 0, f"ottla {' '.join(arguments)}: {done.stdout}{done.stderr}"
        return done.stdout

    @contextlib.contextmanager
    def proxy(self) -> Iterator[int]:
        """Runs nginx, and yields its port. It sends each request to the next node, dead or alive, and never repeats one."""
        port = free_port()
        servers = " ".join(f"server 127.0.0.1:{each} max_fails=0;" for each in self.http_ports)
        (self.dir / "nginx.conf").write_text(NGINX_CONFIG.format(servers=servers, port=port))
        with running("nginx", "-p", self.dir, "-c", "nginx.conf", "-e", "stderr", log=self.dir / "nginx.log"):
            until(lambda: is_listening(port), TIMEOUT_S, "nginx listens")
            yield port
