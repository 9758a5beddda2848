"""The status of a pod, from which the real controllers drive rollouts, endpoints and Jobs."""

import time

from tests.distribution.kubernetes.cluster.api import Api, ApiError, path_of
from tests.distribution.kubernetes.support import Json


class Status:
    def __init__(self, api: Api, pod: Json) -> None:
        self._api, self._pod = api, pod
        self._phase = "Pending"
        self._start_time = _now()
        self._conditions: dict[str, Json] = {}
        self._containers = {
            spec["name"]: {"name": spec["name"], "image": spec["image"], "imageID": "", "ready": False, "restartCount": 0, "state": {"waiting": {}}}
            for spec in pod["spec"].get("initContainers", []) + pod["spec"]["containers"]
        }
        self._main = self._containers[pod["spec"]["containers"][0]["name"]]
        self._publish()

    def started(self, name: str) -> None:
        container = self._containers[name]
        if "terminated" in container["state"]:
            container["restartCount"] += 1
        container["state"] = {"running": {"startedAt": _now()}}
        if container is self._main:
            self._phase = "Running"
        self._publish()

    def set_ready(self, ready: bool) -> bool:
        """Returns whether the readiness has changed."""
        if changed := ready != self._main["ready"]:
            self._main["ready"] = ready
            self._publish()
        return changed

    def exited(self, name: str, code: int) -> None:
        state = {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed", "finishedAt": _now()}}
        self._containers[name] |= {"ready": False, "state": state}
        self._publish()

    def finish(self, succeeded: bool) -> None:
        self._phase = "Succeeded" if succeeded else "Failed"
        self._publish()

    def _publish(self) -> None:
        ready = self._main["ready"]
        for kind, holds in {"Initialized": self._phase != "Pending", "ContainersReady": ready, "Ready": ready}.items():
            if self._conditions.get(kind, {}).get("status") != str(holds):
                self._conditions[kind] = {"type": kind, "status": str(holds), "lastTransitionTime": _now()}
        status = {
            "phase": self._phase,
            "startTime": self._start_time,
            "hostIP": self._pod["status"]["hostIP"],
            "conditions": list(self._conditions.values()),
            "initContainerStatuses": [container for container in self._containers.values() if container is not self._main],
            "containerStatuses": [self._main],
        }
        # The kubelet reports the address after it has started the first container, so the pod runs before it is in DNS.
        if any("waiting" not in container["state"] for container in self._containers.values()):
            status["podIP"] = self._pod["status"]["podIP"]
        try:
            # The uid keeps the patch from reaching a newer pod of the same name.
            self._api.try_call("PATCH", path_of("pods", self._pod) + "/status", {"metadata": {"uid": self._pod["metadata"]["uid"]}, "status": status})
        except ApiError as error:
            if "metadata.uid" not in str(error):
                raise


def _now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
