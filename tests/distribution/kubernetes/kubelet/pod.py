"""The life of one pod: init containers, probes, restarts and graceful termination."""

import signal
import threading
import time
from pathlib import Path

from tests.distribution.kubernetes.cluster.api import Objects, path_of
from tests.distribution.kubernetes.kubelet import supported
from tests.distribution.kubernetes.kubelet.container import Container
from tests.distribution.kubernetes.kubelet.environment import Missing, environment
from tests.distribution.kubernetes.kubelet.probes import Probe, perform
from tests.distribution.kubernetes.kubelet.status import Status
from tests.distribution.kubernetes.kubelet.volumes import Volumes
from tests.distribution.kubernetes.support import Json, say

# The kubelet allows this much time after SIGTERM, even if the grace period is used up.
GRACE_SECONDS_MIN = 2
# The kubelet restarts a container at once the first time. After that, the delay doubles up to a limit.
BACK_OFF_SECONDS_MIN = 10
BACK_OFF_SECONDS_MAX = 300
# A run of this length resets the delay.
BACK_OFF_RESET_SECONDS = 600
MISSING_OBJECT_RETRY_SECONDS = 5


class Pod:
    def __init__(self, objects: Objects, pod: Json, work: Path) -> None:
        supported.check(pod)
        self._objects, self._pod = objects, pod
        self.namespace, self.name, self.uid = (pod["metadata"][key] for key in ("namespace", "name", "uid"))
        self.log = work / "logs" / f"{self.namespace}.{self.name}.log"
        self.container: Container | None = None
        # Crashes, failed hooks and kills. A scenario fails on any that it does not expect.
        self.incidents: list[str] = []
        self._deleted = threading.Event()
        self._grace_seconds = pod["spec"]["terminationGracePeriodSeconds"]
        self._volumes = Volumes(objects, pod, work / "pods" / self.uid)
        self._status = Status(objects.api, pod)

    def delete(self, grace_seconds: int) -> None:
        if not self._deleted.is_set():
            self._grace_seconds = grace_seconds
            self._deleted.set()

    def run(self) -> None:
        spec = self._pod["spec"]
        self._note(f"scheduled to {spec['nodeName']} with address {self._pod['status']['podIP']}")
        initialized = all(self._run_with_restarts(container, always=False) for container in spec.get("initContainers", []))
        self._status.finish(initialized and self._run_with_restarts(spec["containers"][0], always=spec["restartPolicy"] == "Always"))
        self._deleted.wait()
        self._volumes.remove()
        self._objects.api.try_call("DELETE", path_of("pods", self._pod), {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def _run_with_restarts(self, spec: Json, always: bool) -> bool:
        """Returns whether the last run succeeded."""
        delay = 0
        while container := self._start(spec):
            started = time.monotonic()
            self._supervise(container)
            if time.monotonic() - started >= BACK_OFF_RESET_SECONDS:
                delay = 0
            code = container.exit_code
            self._note(f"{spec['name']} exited with {code}", incident=code != 0 or (always and not self._deleted.is_set()))
            self._status.exited(spec["name"], code)
            if self._pod["spec"]["restartPolicy"] == "Never" or (code == 0 and not always) or self._deleted.wait(delay):
                return code == 0
            delay = min(max(2 * delay, BACK_OFF_SECONDS_MIN), BACK_OFF_SECONDS_MAX)
        return False

    def _start(self, spec: Json) -> Container | None:
        """Returns None if the pod is deleted first."""
        while not self._deleted.is_set():
            try:
                self._volumes.sync()
                variables = environment(self._objects, self._pod, spec)
            except Missing as missing:
                self._note(f"waiting for {missing}")
                self._deleted.wait(MISSING_OBJECT_RETRY_SECONDS)
                continue
            self.container = Container(self._pod, spec, variables, self._volumes.mounts(spec), self.log)
            self._status.started(spec["name"])
            return self.container
        return None

    def _supervise(self, container: Container) -> None:
        """Returns when the container has exited."""
        startup, liveness, readiness = (Probe(container, f"{kind}Probe") for kind in ("startup", "liveness", "readiness"))
        is_main = container.spec is self._pod["spec"]["containers"][0]
        while not container.exited.wait(0.25):
            if self._deleted.is_set():
                return self._stop(container)
            guard = liveness if startup.passing else startup
            if guard.poll() is False:
                self._note(f"the {'liveness' if guard is liveness else 'startup'} probe failed: {guard.last_error}", incident=True)
                return self._stop(container)
            if is_main and startup.passing and self._status.set_ready(bool(readiness.poll())):
                self._note("ready" if readiness.passing else f"not ready: {readiness.last_error}")
            try:
                self._volumes.sync()
            except Missing:
                pass  # A running pod keeps the files of a deleted object.

    def _stop(self, container: Container) -> None:
        self._note("stopping")
        deadline = time.monotonic() + self._grace_seconds
        hook = container.spec.get("lifecycle", {}).get("preStop")
        if hook and self._grace_seconds and (error := perform(container, hook, self._grace_seconds)):
            self._note(f"the preStop hook failed: {error}", incident=True)
        container.send(signal.SIGTERM)
        if not container.exited.wait(max(deadline - time.monotonic(), GRACE_SECONDS_MIN)):
            self._note("killed after the grace period", incident=True)
            container.send(signal.SIGKILL)
            container.exited.wait()

    def _note(self, text: str, incident: bool = False) -> None:
        say(f"    {self.name}: {text}")
        with self.log.open("a") as log:
            print(time.strftime("--- %H:%M:%S"), text, file=log)
        if incident:
            self.incidents.append(f"{self.name}: {text}")
