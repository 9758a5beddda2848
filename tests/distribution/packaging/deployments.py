"""Starts each way of deploying Ottla with nothing optional set.

The commands, variables and files come from what we ship: the Dockerfile, the Compose files, the chart and the systemd unit. `hosts.py`
stands in for Docker, the kubelet and systemd; `docker.sh`, `systemd.sh` and `tests/distribution/kubernetes` use the real ones.
"""

import json
import os
import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from tests.support.nodes import ROOT

from .chart import render
from .hosts import BINARY, Host, Network

PASSWORD = "sesame"
IMAGE_DATA_DIR = "/var/lib/kafka/data"


@dataclass
class Deployment:
    nodes: list[Host]
    data_dir: str
    # What an administrator on the first node passes to `ottla`.
    client_options: list[str] = field(default_factory=lambda: ["--brokers=localhost:9092"])


def alone(network: Network) -> Deployment:
    host = network.add_host("laptop")
    host.working_dir = "/home/me"
    host.make_dir(host.working_dir)
    host.start(BINARY)
    return Deployment([host], "/home/me/ottla-data")


def three_nodes(network: Network) -> Deployment:
    hosts = [network.add_host(f"host-{node_id}") for node_id in (1, 2, 3)]
    for node_id, host in enumerate(hosts, 1):
        settings = [
            f"node.id={node_id}",
            "controller.quorum.voters=1@host-1:9093,2@host-2:9093,3@host-3:9093",
            "listeners=PLAINTEXT://:9092,CONTROLLER://:9093",
        ]
        host.working_dir = "/srv"
        host.make_dir(host.working_dir)
        host.write("/srv/server.properties", "\n".join(settings))
        host.start(BINARY, "serve", "--config", "server.properties")
    return Deployment(hosts, "/srv/ottla-data")


def package(network: Network) -> Deployment:
    unit = dict(re.findall(r"^(\w+)=(.*)$", (ROOT / "docker/packaging/ottla.service").read_text(), re.MULTILINE))
    state_dir = f"/var/lib/{unit['StateDirectory']}"
    assert state_dir in unit["RequiresMountsFor"].split()
    host = network.add_host("server")
    host.working_dir = unit["WorkingDirectory"]
    host.umask = unit["UMask"]
    host.make_dir(state_dir, int(unit["StateDirectoryMode"], 8))
    host.write("/etc/ottla/ottla.toml", (ROOT / "docker/packaging/ottla.toml").read_text())
    host.start(BINARY, *unit["ExecStart"].split()[1:])
    return Deployment([host], state_dir)


def start_entry_point(host: Host) -> None:
    """Runs the Dockerfile's ENTRYPOINT and CMD, which `docker/pack.sh` links to the binary."""
    instructions = dict(re.findall(r"^(ENTRYPOINT|CMD) (.*)$", (ROOT / "docker/Dockerfile").read_text(), re.MULTILINE))
    (entry_point,) = json.loads(instructions["ENTRYPOINT"])
    (command,) = json.loads(instructions["CMD"])
    # The host's /usr is the machine's.
    entry_point = entry_point.removeprefix("/usr")
    for link in (entry_point, command):
        host.path(link).parent.mkdir(parents=True)
        host.path(link).symlink_to(BINARY)
    host.start(entry_point, command)


def image(network: Network) -> Deployment:
    host = network.add_container("kafka", {}, {})
    start_entry_point(host)
    return Deployment([host], IMAGE_DATA_DIR)


def interpolate(text: object) -> str:
    """Substitutes variables as Compose does. Those without a default are passwords."""
    return re.sub(r"\$\$|\$\{\w+:([-?])([^}]*)\}", lambda match: {None: "$", "-": match[2], "?": PASSWORD}[match[1]], str(text))


def start_services(network: Network, file: str) -> list[Host]:
    """Runs the services that have a command to their end, and starts the others."""
    nodes = []
    for name, service in yaml.safe_load((ROOT / "docker" / file).read_text())["services"].items():
        assert all(port.startswith("127.0.0.1:") for port in service.get("ports", [])), f"{name} publishes a port beyond loopback"
        environment = {name: interpolate(value) for name, value in service.get("environment", {}).items() if value is not None}
        volumes = {point: network.volume(volume) for volume, point, *_ in (mount.split(":") for mount in service["volumes"])}
        host = network.add_container(name, environment, volumes)
        if "command" in service:
            host.ottla(*service["command"][1:])
        else:
            nodes.append(host)
    for host in nodes:
        start_entry_point(host)
    return nodes


def compose(network: Network) -> Deployment:
    return Deployment(start_services(network, "compose.yaml"), IMAGE_DATA_DIR)


def secure_compose(network: Network) -> Deployment:
    settings = ["security.protocol=SASL_SSL", "ssl.ca.location=/etc/kafka/secrets/ca.pem", "sasl.mechanism=SCRAM-SHA-512"]
    settings += ["sasl.username=admin", f"sasl.password={PASSWORD}"]
    options = ["--brokers=broker-1:9092", *(f"-X{setting}" for setting in settings)]
    return Deployment(start_services(network, "compose-secure.yaml"), IMAGE_DATA_DIR, options)


def write_node_certificate(directory: Path, domain: str) -> None:
    """Stands in for the hook that creates the nodes' Secret."""
    extensions = [f"subjectAltName=DNS:*.{domain}", "basicConstraints=critical,CA:FALSE"]
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=ottla-node"]
    command += ["-keyout", "tls.key", "-out", "tls.crt", *(word for extension in extensions for word in ("-addext", extension))]
    subprocess.run(command, cwd=directory, check=True, capture_output=True)
    (directory / "ca.crt").write_text((directory / "tls.crt").read_text())
    (directory / "tls.key").chmod(0o644)


def pod_variable(objects: dict[str, Any], pod: str, variable: dict[str, Any]) -> str:
    source = variable.get("valueFrom", {})
    if reference := source.get("configMapKeyRef"):
        return objects[f"ConfigMap/{reference['name']}"]["data"][reference["key"]]
    return PASSWORD if "secretKeyRef" in source else pod if "fieldRef" in source else variable["value"]


def chart(network: Network) -> Deployment:
    objects = render({})
    assert "NetworkPolicy/ottla" in objects, "an unsecured release must not admit every pod"
    stateful_set = objects["StatefulSet/ottla"]["spec"]
    (container,) = stateful_set["template"]["spec"]["containers"]
    domain = f"{stateful_set['serviceName']}.shop.svc.cluster.local"
    certificate = network.volume("certificate")
    write_node_certificate(certificate, domain)
    names = [f"ottla-{ordinal}" for ordinal in range(stateful_set["replicas"])]
    pods = [network.add_host(name, f"{name}.{domain}", f"{domain}.") for name in names]
    for pod in pods:
        pod.environment = {variable["name"]: pod_variable(objects, pod.name, variable) for variable in container["env"]}
        pod.volumes = {IMAGE_DATA_DIR: network.volume(pod.name), "/etc/tls/inter-node": certificate}
        # As the kubelet applies fsGroup.
        os.chown(pod.path(IMAGE_DATA_DIR), 0, stateful_set["template"]["spec"]["securityContext"]["fsGroup"])
        pod.path(IMAGE_DATA_DIR).chmod(0o2775)
        pod.write("/etc/ottla/server.properties", stateful_set["template"]["metadata"]["annotations"]["ottla.io/config"])
        pod.write("/etc/ottla/hosts", objects["ConfigMap/ottla"]["data"]["hosts"])
        pod.write("/etc/ottla/profiles/node.properties", objects["ConfigMap/ottla"]["data"]["profile.properties"])
        pod.start(*container["command"], *(re.sub(r"\$\(\w+_NAME\)", pod.name, argument) for argument in container["args"]))
    return Deployment(pods, f"{IMAGE_DATA_DIR}/log", [])
