"""A pod that loses its volume rejoins the cluster. Pod 0, which founded the cluster, does not found a second one."""

import signal

from tests.distribution.kubernetes.cluster.control_plane import ZONE_LABEL
from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import SHORT_STOP, Release
from tests.distribution.kubernetes.support import say, until


def run(release: Release) -> None:
    release.install(SHORT_STOP)
    release.wait_for_nodes(3)
    load = Load(release.bootstrap)
    cluster_id = load.metadata().cluster_id

    # With every original volume gone, the records can only have survived through replication.
    for node in (0, 1, 2):
        lose_volume(release, f"ottla-{node}", crash=node == 0)
        assert release.voters() == {0, 1, 2}
        assert load.metadata().cluster_id == cluster_id
        load.wait_for_full_isr()
        load.progress()
    load.finish()

    lose_volume_while_stopped(release)
    assert load.metadata().cluster_id == cluster_id
    load.wait_for_full_isr()
    load.verify()


def lose_volume(release: Release, pod: str, crash: bool) -> None:
    say(f"  {pod} loses its volume")
    claim, old = f"data-{pod}", release.pod(pod)
    old_volume = release.get("pvc", claim)["spec"]["volumeName"]
    release.kubectl("delete", "pvc", claim, "--wait=false")
    if crash and old.container:
        old.container.send(signal.SIGKILL)
        assert until("the crash is noticed", release.take_incidents) == [f"{pod}: ottla exited with 137"]
    release.kubectl("delete", "pod", pod)
    until(f"{pod} is replaced", lambda: release.pod(pod) is not old)
    release.wait_for_nodes(3)
    assert release.get("pvc", claim)["spec"]["volumeName"] != old_volume


def lose_volume_while_stopped(release: Release) -> None:
    say("  ottla-0 starts with an empty volume, while the other pods cannot start")
    other_zones = f"--selector={ZONE_LABEL}!={release.node_of('ottla-0')['metadata']['labels'][ZONE_LABEL]}"
    old = release.pod("ottla-0")
    release.scale_to_zero()
    release.kubectl("delete", "pvc", "data-ottla-0")
    release.kubectl("cordon", other_zones)
    logged = len(old.log.read_text())
    release.kubectl("scale", "statefulset/ottla", "--replicas=3")
    until("ottla-0 waits", lambda: "waiting for the other pods" in old.log.read_text()[logged:])
    release.kubectl("uncordon", other_zones)
    release.wait_for_nodes(3)
    assert "founding a new cluster" not in old.log.read_text()[logged:]
    assert release.voters() == {0, 1, 2}
