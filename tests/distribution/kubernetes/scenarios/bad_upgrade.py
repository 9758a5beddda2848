"""An upgrade to a configuration with which no node starts. The other pods still restart, and stay ready without a quorum."""

import time

from tests.distribution.kubernetes.release import CHART, NAME, Release
from tests.distribution.kubernetes.support import until

# More than the three failed probes that make a pod unready.
PROBES_SECONDS = 40


def run(release: Release) -> None:
    release.install({"shutdown": {"safeToStopSeconds": 5}})
    release.wait_for_nodes(3)

    # The hook cannot check a reference.
    values = release.directory / "bad.json"
    values.write_text('{"config": {"num.partitions": "${env:POD_NAME}"}}')
    assert release.helm("upgrade", NAME, CHART, "--reuse-values", f"--values={values}", "--wait=hookOnly").returncode == 0
    until("ottla-2 fails to start", lambda: any("ottla-2" in incident for incident in release.take_incidents()))

    release.kubectl("cordon", "--selector", "kubernetes.io/hostname")
    release.kubectl("delete", "pod", "ottla-0")
    time.sleep(PROBES_SECONDS)
    assert release.ready() == {"ottla-1"}, "the last broker left the bootstrap Service"

    release.kubectl("uncordon", "--selector", "kubernetes.io/hostname")
    until("ottla-0 is back with the old configuration", lambda: release.ready() == {"ottla-0", "ottla-1"})

    assert release.helm("rollback", NAME, "--wait=hookOnly").returncode == 0
    release.kubectl("delete", "pod", "ottla-2", "--ignore-not-found")
    release.wait_for_nodes(3)
    release.take_incidents()
