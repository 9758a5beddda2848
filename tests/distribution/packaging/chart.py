"""Lints the Helm chart, renders its main variants, and checks the result with the binary. Needs no Kubernetes.

    bash tests/run.sh chart

tests/distribution/kubernetes runs the chart's pods.
"""

import json
import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[3]
CHART = ROOT / "docker/helm/ottla"
BINARY = Path(os.environ.get("OTTLA_BIN", ROOT / "target/debug/ottla")).resolve()
HELM = os.environ.get("HELM", "helm")

Values = dict[str, Any]
# Rendered objects by `KIND/NAME`.
Objects = dict[str, Any]

SECURED: Values = {
    "controllers": {"dedicated": True},
    "listeners": {
        "internal": {"tls": True, "authentication": "scram"},
        "external": {"enabled": True, "annotations": {"example.com/host": "kafka-{id}.example.com"}},
    },
    "tls": {"secretName": "certificate"},
    "users": [{"name": "alice", "secretName": "alice"}],
    "authorization": {"enabled": True, "superUsers": ["User:admin"]},
    "rack": {"enabled": True},
    "console": {"remote": True, "hostNames": ["kafka.example.com"]},
    "tieredStorage": {"url": "s3://bucket/prefix?region=eu-central-1", "secretName": "aws"},
    "metrics": {"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}},
    "scaleDown": {"throttle": "50MB"},
}
NODE_PORTS: Values = {
    "listeners": {
        "internal": {"tls": True, "authentication": "mtls"},
        "external": {"enabled": True, "type": "NodePort", "firstNodePort": 31000, "authentication": "mtls"},
    },
    "tls": {"secretName": "certificate", "externalSecretName": "public", "interNode": {"secretName": "nodes"}},
    "authorization": {"enabled": True},
    "console": {"enabled": False},
    "config": {
        "log.retention.ms": 604800000,
        "log.flush.interval.ms": 2**63 - 1,
        "log.retention.bytes": 10**18,
        "log.cleaner.min.cleanable.ratio": 0.25,
        "log.cleanup.policy": ["compact", "delete"],
        "ssl.principal.mapping.rules": r"RULE:^CN=(\w+)$/$1/,DEFAULT",
        "min.insync.replicas": 3,
        "broker.rack": "${env:PATH}",
        "ottla.metrics.bearer.token": "${env:PATH}",
    },
}
SIGN_ON: Values = SECURED | {
    "config": {
        "listener.name.internal.sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER",
        "sasl.oauthbearer.jwks.endpoint.url": "https://id.example.com/keys",
        "sasl.oauthbearer.expected.issuer": "https://id.example.com",
        "sasl.oauthbearer.expected.audience": "kafka",
        "ottla.oauth.groups.claim": "groups",
        "ottla.console.oidc.client.id": "console",
        "ottla.console.oidc.redirect.uri": "https://kafka.example.com/sso/callback",
    }
}
SINGLE: Values = {"brokers": {"replicas": 1}, "tls": {"interNode": {"enabled": False}}, "registry": {"enabled": False}, "rest": {"enabled": False}}
CLEAR_PASSWORDS: Values = {"listeners": {"internal": {"authentication": "scram"}}}

# Invalid values, and a part of the message.
REJECTED = [
    ("replicas=5", "replicas"),
    ("brokers.replicas=0", "minimum"),
    ("controllers.replicas=2", "controllers/replicas"),
    ("listeners.external.enabled=true", "set tls.secretName"),
    ("listeners.internal.authentication=mtls", "needs listeners.internal.tls=true"),
    ("authorization.enabled=true,tls.interNode.enabled=false", "needs tls.interNode.enabled"),
    ("authorization.superUsers={User:admin}", "set authorization.enabled=true"),
    (r"config.log\.dirs=/data", "see brokers.storage"),
    (r"config.ottla\.registry\.listener=:8082", "only to :8081"),
    (r"config.ottla\.rest\.listener=:8081", "only to :8082"),
    (r"rest.enabled=false,config.ottla\.rest\.listener=:8082", "only with rest.enabled"),
    ("config.log.retention.hours=1", "escape its dots"),
    (r"config.min\.insync\.replicas=4", "brokers.replicas is only 3"),
    ("fullnameOverride=Kafka", "set fullnameOverride"),
    ("brokers.replicas=null", "replicas"),
    ("tls.interNode.enabled=null", "enabled"),
    ("shutdown.graceSeconds=null", "graceSeconds"),
    ("brokers.storage.size=0Gi", "storage/size"),
    ("scaleDown.throttle=50M", "scaleDown/throttle"),
    ("console.hostNames={kafka.example.com}", "needs console.remote=true"),
    ("console.remote=true,console.hostNames={kafka.example.com:443}", "console/hostNames"),
    (r"commonLabels.app\.kubernetes\.io/name=kafka", "commonLabels must not set"),
    ("extraEnv[0].name=KAFKA_CONTROLLER_QUORUM_VOTERS", "extraEnv must not set"),
    (r"rack.enabled=true,config.broker\.rack=a", "see rack"),
    ("listeners.external.enabled=true,tls.secretName=a,listeners.external.firstNodePort=31000", "type=NodePort"),
    ("listeners.external.enabled=true,tls.secretName=a,listeners.external.type=NodePort,listeners.external.firstNodePort=65533", "too high"),
]


def run(*command: str | Path, stdin: str = "", succeeds: bool = True, variables: dict[str, str] | None = None) -> str:
    # Without a home directory, neither program finds a configuration that names a cluster.
    environment = {"PATH": os.environ["PATH"], "HOME": "/nonexistent", **(variables or {})}
    result = subprocess.run(command, input=stdin, env=environment, capture_output=True, text=True, check=False)
    assert (result.returncode == 0) == succeeds, f"{command}\n{result.stdout}{result.stderr}"
    return result.stdout if succeeds else result.stderr


def render(values: Values, *options: str) -> Objects:
    text = run(HELM, "template", "ottla", CHART, "--namespace=shop", "--values=-", *options, stdin=json.dumps(values))
    return {f"{each['kind']}/{each['metadata']['name']}": each for each in yaml.load_all(text, yaml.CSafeLoader) if each}


def pod_templates(objects: Objects, *kinds: str) -> list[Any]:
    return [each["spec"]["template"] for each in objects.values() if each["kind"] in kinds]


def properties(template: Any) -> list[str]:
    return template["metadata"]["annotations"]["ottla.io/config"].splitlines()


def size_variables(objects: Objects, template: Any) -> dict[str, str]:
    """Returns the variables that a pod gets from the ConfigMap."""
    references = {each["name"]: each.get("valueFrom", {}).get("configMapKeyRef") for each in template["spec"]["containers"][0]["env"]}
    return {name: objects[f"ConfigMap/{each['name']}"]["data"][each["key"]] for name, each in references.items() if each}


def shared_inputs(objects: Objects, template: Any) -> dict[str, str]:
    """Returns the variables and files that a pod gets from ConfigMaps."""
    (volume,) = (each for each in template["spec"]["volumes"] if each["name"] == "config")
    sources = [each["configMap"] for each in volume["projected"]["sources"] if "configMap" in each]
    files = {item["path"]: objects[f"ConfigMap/{each['name']}"]["data"][item["key"]] for each in sources for item in each["items"]}
    return size_variables(objects, template) | files


def broker(objects: Objects) -> Any:
    return objects["StatefulSet/ottla"]["spec"]["template"]


def write_secrets(directory: Path) -> None:
    """Lays out the TLS Secrets as a pod sees them in /etc/tls."""
    run(BINARY, "tls", "dev-certs", directory)
    key, marker, certificate = (directory / "node.pem").read_text().partition("-----BEGIN CERTIFICATE")
    files = {"tls.key": key, "tls.crt": marker + certificate, "ca.crt": (directory / "ca.pem").read_text()}
    for secret in ("inter-node", "internal", "external"):
        (directory / secret).mkdir()
        for name, text in files.items():
            (directory / secret / name).write_text(text)


def check_variant(objects: Objects, directory: Path) -> None:
    """Checks that the binary accepts each configuration and command line, and that each pod mounts what it needs."""
    for template in pod_templates(objects, "StatefulSet"):
        (container,) = template["spec"]["containers"]
        text = "\n".join(properties(template))
        mounts = {mount["mountPath"] for mount in container["volumeMounts"]}
        assert {line.split("=")[1] for line in text.splitlines() if "keystore.location" in line} <= mounts
        (directory / "server.properties").write_text(text.replace("/etc/tls", str(directory)))
        # The node would look up the controllers' names.
        servers = "controller.quorum.bootstrap.servers=127.0.0.1:1"
        run(BINARY, "config", "check", "--config", directory / "server.properties", "--override", servers, variables=size_variables(objects, template))
        hook_help = run(BINARY, *container["lifecycle"]["preStop"]["exec"]["command"][1:], "--help")
        # The hook finds the other pods through its defaults.
        (port,) = (port["containerPort"] for port in container["ports"] if port["name"] == "terminating")
        (hosts,) = (argument.removeprefix("--hosts=") for argument in container["args"] if argument.startswith("--hosts="))
        assert f"{port}]" in hook_help and f"{hosts}]" in hook_help, hook_help
        assert "POD_NAME" in hook_help and any(variable["name"] == "POD_NAME" for variable in container["env"])
    for template in pod_templates(objects, "StatefulSet", "Job"):
        (container,) = template["spec"]["containers"]
        # An unknown option before --help is an error.
        run(BINARY, *container["args"], "--help")
        assert template["spec"]["securityContext"]["runAsNonRoot"] and container["securityContext"]["readOnlyRootFilesystem"]
    assert all(each["spec"]["backoffLimit"] == 0 for each in objects.values() if each["kind"] == "Job"), "a hook must run only once"


def check_defaults(objects: Objects) -> None:
    assert objects == render({}), "rendering must be repeatable"
    assert not any(name.startswith(("Secret/", "ClusterRole/")) for name in objects)
    assert not objects["StatefulSet/ottla"]["spec"]["template"]["spec"]["automountServiceAccountToken"]
    assert "listener.name.controller.ssl.client.auth=required" in properties(broker(objects))
    variables = size_variables(objects, broker(objects))
    assert (variables["KAFKA_DEFAULT_REPLICATION_FACTOR"], variables["KAFKA_MIN_INSYNC_REPLICAS"]) == ("3", "2")
    assert variables["KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"].count(":9093") == 3


def check_restarts(default: Objects, secured: Objects) -> None:
    """Checks that a change of the configuration restarts the pods, and a change of their number does not."""
    before = pod_templates(default, "StatefulSet")
    assert pod_templates(render({}, "--set=brokers.replicas=1"), "StatefulSet") == before
    changed = render({"config": {"num.partitions": 6, "min.insync.replicas": 1}})
    assert pod_templates(changed, "StatefulSet") != before
    assert shared_inputs(changed, broker(default)) == shared_inputs(default, broker(default)), "pods of the old revision must not see the change"
    grown = render(SECURED, "--set=brokers.replicas=6,controllers.replicas=5")
    assert pod_templates(grown, "StatefulSet") == pod_templates(secured, "StatefulSet")
    assert len(grown["ConfigMap/ottla"]["data"]["hosts"].split()) == 11
    assert grown["Role/ottla"]["rules"][0]["resourceNames"][-1] == "ottla-external-5"


def check_other_chart_versions(secured: Objects) -> None:
    """Checks that pods can restart during an upgrade from, or a rollback to, a chart whose one ConfigMap has the configuration."""
    for role, name in (("broker", "ottla"), ("controller", "ottla-controller")):
        template = secured[f"StatefulSet/{name}"]["spec"]["template"]
        variables = size_variables(secured, template)
        sizes = [f"{name.removeprefix('KAFKA_').lower().replace('_', '.')}={value}" for name, value in variables.items()]
        assert secured["ConfigMap/ottla"]["data"][f"{role}.properties"].splitlines() == sizes + properties(template)
        kept = {name: each for name, each in secured.items() if each["metadata"].get("annotations", {}).get("helm.sh/resource-policy") == "keep"}
        older = {"ConfigMap/ottla": {"data": {key: secured["ConfigMap/ottla"]["data"][key] for key in ("hosts", "profile.properties")}}}
        assert shared_inputs(kept | older, template) == shared_inputs(secured, template)


def check_details(secured: Objects, node_ports: Objects) -> None:
    alerts = yaml.safe_load((CHART / "files/alerts.yml").read_text())
    (absent,) = (rule for group in alerts["groups"] for rule in group["rules"] if rule["alert"] == "KafkaClusterAbsent")
    relabelings = secured["ServiceMonitor/ottla"]["spec"]["endpoints"][0]["relabelings"]
    labels = ", ".join(f'{each["targetLabel"]}="{each["replacement"]}"' for each in relabelings if "replacement" in each)
    absent["expr"] += f" or group by (kafka_cluster) (absent(up{{{labels}}}))"
    assert secured["PrometheusRule/ottla"]["spec"] == alerts
    assert secured["Service/ottla-external-2"]["metadata"]["annotations"] == {"example.com/host": "kafka-2.example.com"}
    ports = [node_ports[f"Service/ottla-external-{each}"]["spec"]["ports"][0]["nodePort"] for each in ("bootstrap", 0, 2)]
    assert ports == [31000, 31001, 31003]
    lines = properties(broker(node_ports))
    assert {"log.retention.ms=604800000", r"ssl.principal.mapping.rules=RULE:^CN=(\\w+)$/$1/,DEFAULT"} <= set(lines)
    assert {f"log.flush.interval.ms={2**63 - 1}", f"log.retention.bytes={10**18}"} <= set(lines)
    rounded = json.dumps({"config": {"log.retention.bytes": 2**53 + 1}})
    assert "in quotes" in run(HELM, "template", CHART, "--values=-", stdin=rounded, succeeds=False)
    assert "KAFKA_MIN_INSYNC_REPLICAS" not in size_variables(node_ports, broker(node_ports))
    assert not any("secrets" in rule["resources"] for rule in node_ports["Role/ottla-hook"]["rules"])
    names = "ottla,ottla.shop,ottla.shop.svc,ottla.shop.svc.cluster.local,kafka.example.com"
    assert f"ottla.console.host.names={names}" in properties(broker(secured))


def check_node_subject(node_ports: Objects) -> None:
    """Checks that the first mapping rule of each client listener renames whoever could become the nodes' super user."""

    def renamed(objects: Objects, listener: str, rest: str) -> list[str]:
        prefix = f"listener.name.{listener}.ssl.principal.mapping.rules=RULE:"
        (line,) = (line for line in properties(broker(objects)) if line.startswith(prefix))
        pattern, others = line.removeprefix(prefix).replace("\\\\", "\\").split("/client:$0/,")
        assert others == rest
        subjects = ["CN=ottla-node", "CN=ottla-node,O=shop", r"CN=CN\=ottla-node", "CN=ottla-node-exporter", "CN=alice"]
        return [subject for subject in subjects if re.fullmatch(pattern, subject)]

    for listener in ("internal", "external"):
        assert renamed(render(NODE_PORTS | {"config": {}}), listener, "DEFAULT") == ["CN=ottla-node"]
        assert len(renamed(node_ports, listener, NODE_PORTS["config"]["ssl.principal.mapping.rules"])) == 3
    from_environment = NODE_PORTS | {"extraEnv": [{"name": "KAFKA_SSL_PRINCIPAL_MAPPING_RULES", "value": "DEFAULT"}]}
    assert "set it in config" in run(HELM, "template", CHART, "--values=-", stdin=json.dumps(from_environment), succeeds=False)


def check_config_hook(node_ports: Objects) -> None:
    def arguments(objects: Objects) -> list[str]:
        (container,) = objects["Job/ottla-check-config"]["spec"]["template"]["spec"]["containers"]
        return [word.replace("$$", "$") for word in container["args"]]

    assert "log.retention.ms=604800000" in arguments(node_ports)
    run(BINARY, *arguments(node_ports))
    assert "log.retention.hours" in run(BINARY, *arguments(render({"config": {"log.retention.hours": "3d"}})), succeeds=False)


def check_metrics_token(secured: Objects, node_ports: Objects) -> None:
    """Checks that the hook, the nodes and the ServiceMonitor agree on the token, and that the values can replace it."""
    reference = {"name": "ottla-metrics", "key": "token"}
    assert "--secret=ottla-metrics" in secured["Job/ottla-create-token"]["spec"]["template"]["spec"]["containers"][0]["args"]
    assert secured["ServiceMonitor/ottla"]["spec"]["endpoints"][0]["authorization"] == {"credentials": reference}
    for template in pod_templates(secured, "StatefulSet"):
        assert {"name": "KAFKA_OTTLA_METRICS_BEARER_TOKEN", "valueFrom": {"secretKeyRef": reference}} in template["spec"]["containers"][0]["env"]
        assert "ottla.metrics.access=principal" in properties(template)
    assert "ottla-metrics" not in json.dumps(node_ports) and "ottla.metrics.access" not in json.dumps(node_ports)
    opened = properties(broker(render({"config": {"ottla.metrics.access": "open"}})))
    assert [line for line in opened if line.startswith("ottla.metrics.access")] == ["ottla.metrics.access=open"]


def exposure(objects: Objects, name: str) -> tuple[str, int | None]:
    """Returns the address of an HTTP endpoint, and the container's port to which the Service forwards it."""
    (line,) = (line for line in properties(broker(objects)) if line.startswith(f"ottla.{name}.listener="))
    ports = {port["name"]: port["containerPort"] for port in broker(objects)["spec"]["containers"][0]["ports"]}
    published = {port["name"]: ports[port["targetPort"]] for port in objects["Service/ottla"]["spec"]["ports"]}
    return line.split("=")[1], published.get(name)


def check_http_addresses(default: Objects, secured: Objects) -> None:
    for name, port in {"registry": 8081, "rest": 8082}.items():
        assert exposure(default, name) == exposure(secured, name) == (f":{port}", port)
        assert exposure(render(CLEAR_PASSWORDS), name) == (f"localhost:{port}", None)
        assert exposure(render(CLEAR_PASSWORDS | {"config": {f"ottla.{name}.listener": f":{port}"}}), name) == (f":{port}", port)
        assert exposure(render(SINGLE), name) == ("none", None)
    assert exposure(render(NODE_PORTS), "rest") == ("none", None), "the HTTP API cannot pass on a client certificate"
    # The values of an older chart, with --reuse-values.
    assert exposure(render({"rest": None}), "rest") == ("none", None)


def check_network_policy(default: Objects, secured: Objects) -> None:
    def rules(objects: Objects) -> list[tuple[Any, list[int]]]:
        """Returns the peers and ports of each rule. None and the empty list stand for all."""
        policy = objects["NetworkPolicy/ottla"]["spec"]
        assert policy["podSelector"]["matchLabels"].items() <= broker(objects)["metadata"]["labels"].items()
        return [(rule.get("from"), [port["port"] for port in rule.get("ports", [])]) for rule in policy["ingress"]]

    namespace: tuple[Any, list[int]] = ([{"podSelector": {}}], [])
    assert rules(default) == [namespace, (None, [9644])]
    peers = [{"namespaceSelector": {"matchLabels": {"team": "shop"}}}]
    shared = {"networkPolicy": {"from": peers}, "listeners": {"external": {"enabled": True}}, "tls": {"secretName": "certificate"}}
    assert rules(render(shared)) == [namespace, (None, [9644, 9094]), (peers, [9092, 8081, 8082])]
    assert rules(render(CLEAR_PASSWORDS, "--set=tls.interNode.enabled=false")) == [namespace, (None, [9644, 9092])]
    assert "NetworkPolicy/ottla" not in secured | render({"networkPolicy": {"enabled": False}})
    # The values of an older chart, with --reuse-values.
    assert rules(render({"networkPolicy": None})) == rules(default)


def main() -> None:
    run(HELM, "lint", "--strict", CHART)
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == run(BINARY, "version").split()[1], "update Chart.yaml"
    default, secured, node_ports, single = (render(values) for values in ({}, SECURED, NODE_PORTS, SINGLE))
    with tempfile.TemporaryDirectory() as directory:
        write_secrets(Path(directory))
        for objects in (default, secured, node_ports, single, render(SIGN_ON), render(CLEAR_PASSWORDS)):
            check_variant(objects, Path(directory))
    check_defaults(default)
    check_restarts(default, secured)
    check_other_chart_versions(secured)
    check_details(secured, node_ports)
    check_node_subject(node_ports)
    check_config_hook(node_ports)
    check_metrics_token(secured, node_ports)
    check_http_addresses(default, secured)
    check_network_policy(default, secured)
    for setting, message in REJECTED:
        error = run(HELM, "template", CHART, f"--set={setting}", succeeds=False)
        assert message in error, f"{setting}: {error}"


if __name__ == "__main__":
    main()
