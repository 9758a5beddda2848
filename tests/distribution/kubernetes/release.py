"""One installation of the chart, as an operator sees it through `helm` and `kubectl`."""

import json
import subprocess
from pathlib import Path

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.cluster.api import Objects
from tests.distribution.kubernetes.kubelet.pod import Pod
from tests.distribution.kubernetes.kubelet.pods import Kubelet
from tests.distribution.kubernetes.support import (
    ROOT,
    TIMEOUT_SECONDS,
    Json,
    attempt,
    run,
    say,
    until,
)

CHART = ROOT / "docker/helm/ottla"
NAME = "ottla"
# A second tag of the same image, to upgrade to.
NEXT_TAG = "next"
# For scenarios that scale to 0, which may wait this long. It exceeds the DNS cache's time, which an uninstallation may wait.
SHORT_STOP: Json = {"shutdown": {"safeToStopSeconds": 50}}


class Release:
    def __init__(self, objects: Objects, kubelet: Kubelet, namespace: str, directory: Path) -> None:
        self.objects, self._kubelet, self.namespace, self.directory = objects, kubelet, namespace, directory
        self.domain = f"{namespace}.svc.{addresses.DOMAIN}"
        self.bootstrap = f"{NAME}.{self.domain}:9092"
        directory.mkdir()
        run("kubectl", "create", "namespace", namespace)

    def install(self, values: Json | None = None) -> None:
        say(f"  helm install {json.dumps(values or {})}")
        (self.directory / "values.json").write_text(json.dumps(values or {}))
        self._succeed(self.helm("install", NAME, CHART, f"--values={self.directory}/values.json"))

    def upgrade(self, *settings: str) -> None:
        self._succeed(self._upgrade(*settings))

    def refused_upgrade(self, *settings: str, hook: str = "resize") -> str:
        """Expects a hook to fail an upgrade at its only attempt, and returns the hook's log."""
        assert self._upgrade(*settings).returncode != 0, "the upgrade was not refused"
        incidents = self.take_incidents()
        assert len(incidents) == 1 and incidents[0].startswith(f"{NAME}-{hook}"), incidents
        return self.pod(f"{NAME}-{hook}").log.read_text()

    def rollback(self) -> None:
        say("  helm rollback")
        self._succeed(self.helm("rollback", NAME))

    def uninstall(self) -> None:
        """Fails if a container has crashed or was killed, or a preStop hook has timed out, at any time."""
        say("  helm uninstall")
        self._succeed(self.helm("uninstall", NAME))
        until("the nodes are gone", lambda: not self.nodes())
        incidents = self.take_incidents()
        assert not incidents, incidents

    def scale_to_zero(self) -> None:
        """A preStop hook may time out if the other pods are too new for the DNS cache."""
        incidents = self.take_incidents()
        assert not incidents, incidents
        self.kubectl("scale", f"statefulset/{NAME}", "--replicas=0")
        until("the nodes are gone", lambda: not self.nodes())
        incidents = [incident for incident in self.take_incidents() if "the preStop hook failed" not in incident]
        assert not incidents, incidents

    def helm(self, verb: str, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
        return attempt("helm", verb, "--namespace", self.namespace, "--wait", f"--timeout={TIMEOUT_SECONDS}s", *arguments)

    def kubectl(self, *arguments: str) -> str:
        return run("kubectl", "--namespace", self.namespace, *arguments)

    def get(self, kind: str, name: str) -> Json:
        return json.loads(self.kubectl("get", kind, name, "--output=json"))

    def put_secret(self, name: str, data: dict[str, str], kind: str = "Opaque") -> None:
        path, secret = f"/api/v1/namespaces/{self.namespace}/secrets", {"metadata": {"name": name}, "type": kind, "stringData": data}
        self.objects.api.try_call("POST", path, secret) or self.objects.api.call("PUT", f"{path}/{name}", secret)

    def nodes(self) -> dict[str, Json]:
        """Returns the pods of the StatefulSets by name."""
        pods = (pod for pod in self.objects.pods.all() if pod["metadata"]["namespace"] == self.namespace)
        return {pod["metadata"]["name"]: pod for pod in pods if "statefulset.kubernetes.io/pod-name" in pod["metadata"]["labels"]}

    def uids(self) -> dict[str, str]:
        return {name: pod["metadata"]["uid"] for name, pod in self.nodes().items()}

    def ready(self) -> set[str]:
        return {name for name, pod in self.nodes().items() if _is_ready(pod)}

    def wait_for_nodes(self, count: int) -> None:
        until(f"exactly {count} nodes exist and are ready", lambda: len(self.nodes()) == len(self.ready()) == count)

    def node_of(self, pod: str) -> Json:
        return self.get("node", self.nodes()[pod]["spec"]["nodeName"])

    def pod(self, prefix: str) -> Pod:
        """Returns the newest pod whose name starts with `prefix`, even if it is gone."""
        return [pod for pod in self._kubelet.history(self.namespace) if pod.name.startswith(prefix)][-1]

    def take_incidents(self) -> list[str]:
        incidents = []
        for pod in self._kubelet.history(self.namespace):
            incidents += pod.incidents
            pod.incidents = []
        return incidents

    def ottla(self, *arguments: str) -> Json:
        """Runs a command in pod 0, as `kubectl exec` would."""
        container = self.pod(f"{NAME}-0").container
        assert container
        code, stdout, stderr = container.execute(["ottla", *arguments, "-o", "json"])
        assert code == 0, f"ottla {' '.join(arguments)} exited with {code}: {stdout}{stderr}"
        return json.loads(stdout)

    def voters(self) -> set[int]:
        return {member["node"] for member in self.ottla("cluster", "quorum")["items"] if member["role"] != "observer"}

    def _upgrade(self, *settings: str) -> subprocess.CompletedProcess[str]:
        say(f"  helm upgrade {' '.join(settings)}")
        return self.helm("upgrade", NAME, CHART, "--reuse-values", *(f"--set={setting}" for setting in settings))

    @staticmethod
    def _succeed(result: subprocess.CompletedProcess[str]) -> None:
        assert result.returncode == 0, result.stdout
        assert "PodSecurity" not in result.stdout, result.stdout


def _is_ready(pod: Json) -> bool:
    conditions = {condition["type"]: condition["status"] for condition in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]
