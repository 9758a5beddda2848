"""While one pod is down, the disruption budget refuses an eviction, and the preStop hook holds back a deletion."""

from tests.distribution.kubernetes.cluster.api import ApiError
from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import Release
from tests.distribution.kubernetes.support import say, until

TOO_MANY_REQUESTS = 429


def run(release: Release) -> None:
    release.install()
    release.wait_for_nodes(3)
    load = Load(release.bootstrap)
    # Proves that a load notices NOT_ENOUGH_REPLICAS, on which the other scenarios rely.
    strict = Load(release.bootstrap, "strict", topic_config={"min.insync.replicas": "3"})

    say("  ottla-2 is evicted, and has nowhere to go")
    release.kubectl("cordon", "--selector=kubernetes.io/os")
    until("the budget allows an eviction", lambda: evict(release, "ottla-2"))
    assert not evict(release, "ottla-1")
    until("writes to the strict topic fail", strict.lacked_replicas)
    assert not evict(release, "ottla-1")

    say("  ottla-1 is deleted, which no budget prevents")
    held = release.pod("ottla-1")
    release.kubectl("delete", "pod", "ottla-1", "--wait=false")
    for _ in range(5):
        load.progress()
    assert held.container and not held.container.exited.is_set(), "ottla-1 stopped while ottla-2 was down"

    release.kubectl("uncordon", "--selector=kubernetes.io/os")
    until("ottla-1 is replaced", lambda: release.pod("ottla-1") is not held)
    release.wait_for_nodes(3)

    say("  the node of ottla-0 is drained")
    drained, node = release.pod("ottla-0"), release.node_of("ottla-0")["metadata"]["name"]
    release.kubectl("drain", node, "--delete-emptydir-data")
    until("ottla-0 is replaced", lambda: release.pod("ottla-0") is not drained)
    release.wait_for_nodes(3)
    release.kubectl("uncordon", node)
    load.finish()
    strict.finish(allow_lack_of_replicas=True)


def evict(release: Release, pod: str) -> bool:
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
    try:
        release.objects.api.call("POST", f"/api/v1/namespaces/{release.namespace}/pods/{pod}/eviction", eviction)
    except ApiError as error:
        if error.status != TOO_MANY_REQUESTS:
            raise
        return False
    return True
