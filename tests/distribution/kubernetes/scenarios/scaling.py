"""The cluster grows, shrinks and grows again under load. No way of scaling down drops a broker that has replicas."""

from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import Release
from tests.distribution.kubernetes.support import attempt, until


def run(release: Release) -> None:
    release.install()
    release.wait_for_nodes(3)
    load = Load(release.bootstrap)
    original = release.uids()

    grow(release, load)
    refuse_kubectl_scale(release)
    refuse_impossible_decommission(release, load)

    release.upgrade("brokers.replicas=3")
    release.wait_for_nodes(3)
    until("only three brokers are registered", lambda: len(release.ottla("broker", "list")["items"]) == 3)
    assert holders(load) == {0, 1, 2}
    load.wait_for_full_isr()

    # Pods 3 and 4 come back, with whatever volumes the scale-down left.
    grow(release, load)
    assert original.items() <= release.uids().items(), "scaling restarted a pod"
    assert release.voters() == {0, 1, 2}
    load.finish()


def holders(load: Load) -> set[int]:
    return {replica for partition in load.partitions() for replica in partition.replicas}


def grow(release: Release, load: Load) -> None:
    release.upgrade("brokers.replicas=5")
    release.wait_for_nodes(5)
    until("five brokers are registered", lambda: len(load.metadata().brokers) == 5)
    release.ottla("partition", "balance", "--yes")
    until("the new brokers have replicas", lambda: holders(load) == set(range(5)))
    load.wait_for_full_isr()


def refuse_kubectl_scale(release: Release) -> None:
    for command in (["scale", "--replicas=3"], ["patch", '--patch={"spec":{"replicas":3}}']):
        result = attempt("kubectl", "-n", release.namespace, command[0], "statefulset/ottla", command[1])
        assert result.returncode != 0 and "helm upgrade" in result.stdout, result.stdout


def refuse_impossible_decommission(release: Release, load: Load) -> None:
    before = release.uids()
    release.ottla("topic", "create", "wide", "--replication-factor", "5")
    assert "wide" in release.refused_upgrade("brokers.replicas=3"), "the hook's log must name the topic"
    assert release.uids() == before and release.get("statefulset", "ottla")["spec"]["replicas"] == 5
    assert len(load.metadata().brokers) == 5
    release.ottla("topic", "delete", "wide", "--yes")
