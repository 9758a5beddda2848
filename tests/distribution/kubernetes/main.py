"""Starts the cluster and runs scenarios, each in a Kubernetes namespace of its own. Started by run.sh."""

import importlib
import re
import sys
from pathlib import Path

from tests.distribution.kubernetes.cluster import control_plane, dns, sandbox
from tests.distribution.kubernetes.cluster.api import Objects
from tests.distribution.kubernetes.cluster.provisioner import Provisioner
from tests.distribution.kubernetes.cluster.proxy import Proxy
from tests.distribution.kubernetes.kubelet.pods import Kubelet
from tests.distribution.kubernetes.release import CHART, NEXT_TAG, Release
from tests.distribution.kubernetes.support import attempt, run, say


def main(work: Path, cgroup: str, scenarios: list[str]) -> None:
    logs = work / "logs"
    logs.mkdir()
    sandbox.isolate(work)
    say("starting the control plane and Docker")
    objects = Objects(control_plane.start(work / "control-plane", logs))
    (version,) = re.findall(r"^appVersion: (\S+)", run("helm", "show", "chart", CHART), re.MULTILINE)
    sandbox.start_docker(work, cgroup, [f"ottla/ottla:{tag}" for tag in (version, NEXT_TAG)])
    dns.start(objects)
    Proxy(objects)
    Provisioner(objects, work / "volumes")
    kubelet = Kubelet(objects, work)

    for name in scenarios:
        say(f"== {name}")
        release = Release(objects, kubelet, name.replace("_", "-"), work / name)
        try:
            importlib.import_module(f"tests.distribution.kubernetes.scenarios.{name}").run(release)
            release.uninstall()
        except Exception:
            (logs / "objects.txt").write_text(attempt("kubectl", "describe", "all,pvc,pdb,configmaps", "-n", release.namespace).stdout)
            say(f"FAILED: {name}")
            raise
    say(f"passed: {' '.join(scenarios)}")


if __name__ == "__main__":
    everything = sorted(path.stem for path in Path(__file__).with_name("scenarios").glob("*.py"))
    main(Path(sys.argv[1]), sys.argv[2], sys.argv[3:] or everything)
