"""A cluster whose clients authenticate with tokens. Its nodes and its administrator use a plaintext listener, as a super user."""

import http.client
import json
import os
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass

from tests.support.nodes import OTTLA, Cluster, until
from tests.support.ports import free_ports

OAUTH = ["-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=OAUTHBEARER"]


class SharedCluster(Cluster):
    """Each broker serves HTTP on an address of its own, with the same ports."""

    def __init__(self, brokers: int, controllers: int, issuer: str, keys: str, config: Mapping[str, object] | None = None) -> None:
        super().__init__(brokers, controllers, config)
        self.issuer, self.keys = issuer, keys
        self.console_port, self.registry_port, self.catalog_port, *self.client_ports = free_ports(3 + len(self.nodes))

    def host(self, node: int) -> str:
        return f"127.0.0.{node + 1}"

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node) | {
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SASL_PLAINTEXT",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS;Group:platform",
            "delegation.token.secret.key": "secret",
        }
        if node in self.brokers:
            properties |= {
                "listeners": f"{properties['listeners']},CLIENTS://127.0.0.1:{self.client_ports[node]}",
                "sasl.enabled.mechanisms": "OAUTHBEARER",
                "sasl.oauthbearer.jwks.endpoint.url": self.keys,
                "sasl.oauthbearer.expected.issuer": self.issuer,
                "sasl.oauthbearer.expected.audience": "kafka",
                "ottla.oauth.groups.claim": "groups",
                "ottla.console.listener": f"{self.host(node)}:{self.console_port}",
                "ottla.registry.listener": f"{self.host(node)}:{self.registry_port}",
                "ottla.table.listener": f"{self.host(node)}:{self.catalog_port}",
            }
        return properties | self.config

    @property
    def for_clients(self) -> str:
        return ",".join(f"127.0.0.1:{self.client_ports[node]}" for node in self.brokers)

    def admin(self) -> Shell:
        return Shell(self, ["-b", self.bootstrap])

    def with_token(self, token: str) -> Shell:
        file = self.dir / f"token-{hash(token)}"
        file.write_text(token)
        return Shell(self, ["-b", self.for_clients, *OAUTH, "-X", f"sasl.oauthbearer.token.endpoint.url=file:{file}"])

    def logs(self) -> str:
        return "".join((self.dir / str(node + 1) / "server.log").read_text() for node in self.nodes)

    def settle(self) -> None:
        """Waits until every broker has applied the changes so far."""
        name = f"settled-{len(self.logs())}"
        self.admin().says(f"role add {name} User:nobody")
        for node in self.brokers:
            shell = Shell(self, ["-b", "{}:{}".format(*self.broker_address(node))])
            shell.awaits("role list", name)


@dataclass
class Shell:
    """Runs `ottla` as one user."""

    cluster: Cluster
    options: list[str]

    def start(self, line: str) -> subprocess.Popen[str]:
        environment = os.environ | {"XDG_CONFIG_HOME": str(self.cluster.dir)}
        pipe = subprocess.PIPE
        return subprocess.Popen([OTTLA, *line.split(), *self.options], env=environment, stdin=subprocess.DEVNULL, stdout=pipe, stderr=pipe, text=True)

    def run(self, line: str) -> tuple[int, str]:
        process = self.start(line)
        output = "".join(process.communicate(timeout=120))
        return process.returncode, output

    def says(self, line: str) -> str:
        code, output = self.run(line)
        assert code == 0, f"ottla {line}: {output}"
        return output

    def refuses(self, line: str, reason: str) -> None:
        code, output = self.run(line)
        assert code != 0 and reason in output, f"ottla {line}: {output}"

    def awaits(self, line: str, part: str) -> None:
        until(lambda: part in self.run(line)[1], 60, f"ottla {line} prints {part}")


@dataclass
class Response:
    status: int
    headers: list[tuple[str, str]]
    text: str

    def header(self, name: str) -> list[str]:
        return [value for key, value in self.headers if key.lower() == name]


def request(host: str, port: int, path: str, headers: Mapping[str, str], body: object = None) -> Response:
    connection = http.client.HTTPConnection(host, port, timeout=60)
    headers = {"Content-Type": "application/json", "X-Ottla-Console": "1", **headers}
    connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body), headers)
    response = connection.getresponse()
    result = Response(response.status, response.getheaders(), response.read().decode())
    connection.close()
    return result
