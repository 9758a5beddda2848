"""The manual's procedure for larger volumes restarts no pod. The disks themselves are stand-ins, and do not grow."""

import json

from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import CHART, NAME, Release

SIZE = "100Gi"
SETTING = f"brokers.storage.size={SIZE}"


def run(release: Release) -> None:
    release.install()
    release.wait_for_nodes(3)
    load = Load(release.bootstrap)
    before = release.uids()

    # The user has tried the obvious first.
    refused = release.helm("upgrade", NAME, CHART, "--reuse-values", f"--set={SETTING}")
    assert refused.returncode != 0 and "Forbidden" in refused.stdout, refused.stdout

    patch = json.dumps({"spec": {"resources": {"requests": {"storage": SIZE}}}})
    for number in range(3):
        release.kubectl("patch", "pvc", f"data-{NAME}-{number}", "-p", patch)
    release.kubectl("delete", "statefulset", NAME, "--cascade=orphan")
    release.upgrade(SETTING)
    load.progress()
    assert release.uids() == before, "a pod was restarted"
    assert all(pod["metadata"].get("ownerReferences") for pod in release.nodes().values()), "a pod was not adopted"

    release.upgrade("brokers.replicas=4")
    release.wait_for_nodes(4)
    sizes = [release.get("pvc", f"data-{NAME}-{number}")["spec"]["resources"]["requests"]["storage"] for number in range(4)]
    assert sizes == [SIZE] * 4, sizes
    load.finish()
