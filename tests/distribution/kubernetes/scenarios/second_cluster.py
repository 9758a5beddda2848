"""An empty pod 0 founds no second cluster, even if the chart's values omit the pods that have the data."""

from tests.distribution.kubernetes.release import CHART, NAME, Release
from tests.distribution.kubernetes.support import say, until

FOUNDED = "founding a new cluster"


def run(release: Release) -> None:
    release.install({"brokers": {"replicas": 1}})
    release.wait_for_nodes(1)

    say("  pod 0 loses its volume, while a pod from kubectl scale has data")
    release.kubectl("scale", "statefulset/ottla", "--replicas=2")
    release.wait_for_nodes(2)
    old = release.pod("ottla-0")
    release.kubectl("delete", "pvc", "data-ottla-0", "--wait=false")
    release.kubectl("delete", "pod", "ottla-0")
    until("ottla-0 refuses to start", lambda: "the only controller has no metadata log" in old.log.read_text())
    uninstall(release)

    say("  the chart is installed with one pod, beside the volume of pod 1")
    assert release.helm("install", NAME, CHART, "--set=brokers.replicas=1", "--wait=hookOnly").returncode == 0
    until("ottla-0 waits for ottla-1", lambda: f"whether a cluster exists: ottla-1.ottla-nodes.{release.domain}" in old.log.read_text())
    uninstall(release)
    release.kubectl("delete", "pvc", "data-ottla-0")
    assert "data-ottla-1" in release.helm("install", NAME, CHART, "--set=brokers.replicas=1").stdout
    assert old.log.read_text().count(FOUNDED) == 1

    release.kubectl("delete", "pvc", "data-ottla-1")
    release.install({"brokers": {"replicas": 1}})
    assert old.log.read_text().count(FOUNDED) == 2


def uninstall(release: Release) -> None:
    """Expects pod 0 to fail. Its container may exit just before the preStop hook starts."""
    assert release.helm("uninstall", NAME).returncode == 0
    until("the nodes are gone", lambda: not release.nodes())
    incidents = {incident for incident in release.take_incidents() if not incident.startswith("ottla-0: the preStop hook")}
    assert incidents == {"ottla-0: ottla exited with 1"}, incidents
