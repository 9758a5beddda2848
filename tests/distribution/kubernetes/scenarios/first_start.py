"""The default values give a working cluster, which survives a stop of all pods and a reinstallation."""

import re

from tests.distribution.kubernetes.cluster.control_plane import ZONE_LABEL, ZONES
from tests.distribution.kubernetes.kubelet.container import quantity
from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import Release
from tests.distribution.kubernetes.web import Browser


def run(release: Release) -> None:
    release.install()
    release.wait_for_nodes(3)
    assert release.voters() == {0, 1, 2}
    assert sorted(release.node_of(pod)["metadata"]["labels"][ZONE_LABEL] for pod in release.nodes()) == ZONES
    check_memory_budget(release)
    check_http(release)
    check_network_policy(release)

    load = Load(release.bootstrap)
    load.wait_for_full_isr()
    load.finish()
    cluster_id = load.metadata().cluster_id

    release.uninstall()
    release.install()
    release.wait_for_nodes(3)
    assert load.metadata().cluster_id == cluster_id
    load.verify()


def check_memory_budget(release: Release) -> None:
    limit = quantity(release.nodes()["ottla-0"]["spec"]["containers"][0]["resources"]["limits"]["memory"])
    metrics = Browser().get(f"http://ottla-0.ottla-nodes.{release.domain}:9644/metrics")
    (budget,) = re.findall(r"^ottla_memory_budget_bytes (\S+)", metrics, re.MULTILINE)
    assert float(budget) == limit / 4, budget


def check_network_policy(release: Release) -> None:
    """Checks which upgrades have the policy. Nothing here enforces it."""

    def has_policy(*settings: str) -> bool:
        release.upgrade(*settings)
        return "ottla" in release.kubectl("get", "networkpolicies", "--output=name")

    pods = release.uids()
    assert has_policy()
    # A release of a chart without the policy lacks this annotation.
    release.kubectl("annotate", "configmap/ottla", "ottla.io/limits-ingress-")
    assert not has_policy()
    assert has_policy("networkPolicy.enabled=true")
    assert release.uids() == pods


def check_http(release: Release) -> None:
    assert Browser().get(f"http://ottla.{release.domain}:8081/subjects") == "[]"
    assert Browser().fetch(f"http://ottla.{release.domain}:8082/records/webhooks", {"id": 1})[0] == 200
    try:
        status, _ = Browser().fetch(f"http://ottla-0.ottla-nodes.{release.domain}:9645/api/topics")
    except OSError:
        return
    assert status == 403, "the console has no login, so other pods must not be able to use it"
