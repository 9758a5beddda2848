"""Two of three controllers lose their volumes. The procedure in docs/kubernetes.md brings back every acknowledged record."""

import re
import signal

from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import SHORT_STOP, Release
from tests.distribution.kubernetes.support import ROOT, say, until

LOST = ["ottla-0", "ottla-2"]


def run(release: Release) -> None:
    release.install(SHORT_STOP)
    release.wait_for_nodes(3)
    load = Load(release.bootstrap)
    load.wait_for_full_isr()
    load.finish()
    cluster_id = load.metadata().cluster_id

    lose_volumes(release)
    recover(release)
    assert release.voters() == {0, 1, 2}
    assert load.metadata().cluster_id == cluster_id
    load.wait_for_full_isr()
    load.verify()
    assert release.pod("ottla-0").log.read_text().count("founding a new cluster") == 1


def lose_volumes(release: Release) -> None:
    say(f"  {' and '.join(LOST)} lose their volumes")
    release.kubectl("delete", "pvc", *(f"data-{pod}" for pod in LOST), "--wait=false")
    for container in [release.pod(pod).container for pod in LOST]:
        assert container
        container.send(signal.SIGKILL)
    release.kubectl("delete", "pod", *LOST, "--grace-period=1")
    until("ottla-0 decides to join", lambda: "a cluster exists; joining it" in release.pod("ottla-0").log.read_text())
    assert all(incident.startswith(tuple(LOST)) for incident in release.take_incidents())


def recover(release: Release) -> None:
    say("  the quorum is recovered from ottla-1")
    image = release.nodes()["ottla-1"]["spec"]["containers"][0]["image"]
    release.scale_to_zero()
    (manifest,) = re.findall(r"```yaml\n(# recover\.yaml\n.*?)```", (ROOT / "docs/kubernetes.md").read_text(), re.DOTALL)
    for option, expected in (("--dry-run", "What may be lost"), ("--yes", "Recovered")):
        (release.directory / "recover.yaml").write_text(manifest.replace("REGISTRY/ottla:VERSION", image).replace("--dry-run", option))
        release.kubectl("apply", f"--filename={release.directory}/recover.yaml")
        until("the command ends", lambda: release.get("pod", "recover")["status"]["phase"] in ("Succeeded", "Failed"))
        assert expected in release.pod("recover").log.read_text(), release.pod("recover").log.read_text()
        release.kubectl("delete", "pod", "recover")
    release.kubectl("delete", "pvc", *(f"data-{pod}" for pod in LOST))
    release.kubectl("scale", "statefulset/ottla", "--replicas=3")
    release.wait_for_nodes(3)
