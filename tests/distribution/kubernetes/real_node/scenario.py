"""The life of one release under load, through `helm` and `kubectl` only. Started by run.sh."""

import json
import sys
from pathlib import Path

from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.real_node.pod_logs import PodLogs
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
SETTINGS = [
    "image.tag=first",
    "image.pullPolicy=Never",
    "brokers.resources.requests.cpu=100m",
    "brokers.resources.requests.memory=256Mi",
    # Longer than any wait of the test, so a preStop hook that waits in vain fails it.
    f"shutdown.safeToStopSeconds={2 * TIMEOUT_SECONDS}",
]


def main(logs: PodLogs) -> None:
    helm("install", *SETTINGS)
    wait_for_pods(3)
    load = Load("ottla.default.svc.cluster.local:9092")
    cluster_id = load.metadata().cluster_id
    for step in (upgrade, scale, lose_volume, delete_while_another_is_down, stop_and_start):
        # Only the last step may make the cluster refuse a write.
        assert not load.lacked_replicas(), load.retried
        step(load)
        load.wait_for_full_isr()
        load.progress()
        assert load.metadata().cluster_id == cluster_id
        assert {member["node"] for member in ottla("cluster", "quorum")["items"] if member["role"] != "observer"} == {0, 1, 2}
    load.finish(allow_lack_of_replicas=True)

    say("helm uninstall")
    run("helm", "uninstall", "ottla")
    wait_for_pods(0)
    assert not json.loads(run("kubectl", "get", "events", "--field-selector=reason=FailedPreStopHook", "--output=json"))["items"]
    texts = logs.read()
    assert sum(text.count("founding a new cluster") for text in texts.values()) == 1
    for name, text in texts.items():
        assert '"message":"stopped"' in text, f"{name} did not stop gracefully"
        for unwanted in ("add-controller", "timed out waiting for requests", "internal error"):
            assert unwanted not in text, f"{name} logged '{unwanted}'"
    say("passed")


def upgrade(_: Load) -> None:
    before = uids()
    helm("upgrade", "image.tag=next", r"config.log\.retention\.hours=72")
    until("every pod is replaced", lambda: not uids() & before)
    wait_for_pods(3)


def scale(load: Load) -> None:
    def holders() -> set[int]:
        return {replica for partition in load.partitions() for replica in partition.replicas}

    before = uids()
    helm("upgrade", "brokers.replicas=4")
    wait_for_pods(4)
    ottla("partition", "balance", "--yes")
    until("the new broker has replicas", lambda: 3 in holders())
    load.wait_for_full_isr()
    helm("upgrade", "brokers.replicas=3")
    wait_for_pods(3)
    assert holders() == {0, 1, 2}
    assert uids() == before, "scaling restarted a pod"


def lose_volume(_: Load) -> None:
    def volume() -> str:
        return run("kubectl", "get", "pvc", "data-ottla-0", "--output=jsonpath={.spec.volumeName}")

    before = volume()
    kubectl("delete", "pvc", "data-ottla-0", "--wait=false")
    kubectl("delete", "pod", "ottla-0", "--wait=false")
    wait_for_pods(3)
    assert volume() != before


def delete_while_another_is_down(load: Load) -> None:
    """The preStop hook must not mistake this for a stop of the whole cluster."""
    kubectl("cordon", "node-1")
    kubectl("delete", "pod", "ottla-2", f"--timeout={TIMEOUT_SECONDS}s")
    until("ottla-2 has no address", lambda: attempt("getent", "hosts", "ottla-2.ottla-nodes.default.svc.cluster.local").returncode != 0)
    kubectl("delete", "pod", "ottla-1", "--wait=false")
    # These writes need ottla-1.
    for _ in range(5):
        load.progress()
    kubectl("uncordon", "node-1")
    wait_for_pods(3)


def stop_and_start(_: Load) -> None:
    """Stops all pods at once, and then again with one pod down, which makes it unsafe for the others to stop."""
    for has_pod_down in (False, True):
        kubectl("cordon", "node-1")
        if has_pod_down:
            kubectl("delete", "pod", "ottla-2", f"--timeout={TIMEOUT_SECONDS}s")
        kubectl("scale", "statefulset/ottla", "--replicas=0")
        wait_for_pods(0)
        kubectl("uncordon", "node-1")
        kubectl("scale", "statefulset/ottla", "--replicas=3")
        wait_for_pods(3)


def helm(verb: str, *settings: str) -> None:
    say(f"helm {verb} {' '.join(settings)}")
    options = [f"--set={setting}" for setting in settings] + (["--reuse-values"] if verb == "upgrade" else [])
    run("helm", verb, "ottla", CHART, "--wait", f"--timeout={TIMEOUT_SECONDS}s", *options)


def kubectl(*arguments: str) -> None:
    say(f"kubectl {' '.join(arguments)}")
    run("kubectl", *arguments)


def ottla(*arguments: str) -> Json:
    output = run("kubectl", "exec", "ottla-0", "--", "ottla", *arguments, "-o", "json")
    return json.loads(next(line for line in output.splitlines() if line.startswith("{")))


def pods() -> list[Json]:
    return json.loads(run("kubectl", "get", "pods", "--selector=statefulset.kubernetes.io/pod-name", "--output=json"))["items"]


def uids() -> set[str]:
    return {pod["metadata"]["uid"] for pod in pods()}


def wait_for_pods(count: int) -> None:
    def is_ready(pod: Json) -> bool:
        containers = pod["status"].get("containerStatuses", [])
        assert not any(container["restartCount"] for container in containers), f"{pod['metadata']['name']} has crashed"
        return any(container["ready"] for container in containers) and "deletionTimestamp" not in pod["metadata"]

    until(f"exactly {count} pods exist and are ready", lambda: [is_ready(pod) for pod in pods()] == [True] * count, pause_seconds=2)


if __name__ == "__main__":
    directory = Path(sys.argv[1]) / "logs"
    try:
        main(PodLogs(Path(sys.argv[1]) / "var/log/pods", directory))
    except Exception:
        (directory / "objects.txt").write_text(attempt("kubectl", "describe", "nodes,all,pvc").stdout)
        raise
