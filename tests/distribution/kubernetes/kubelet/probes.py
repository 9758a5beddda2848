"""Probes and lifecycle hooks."""

import http.client
import time

from tests.distribution.kubernetes.kubelet.container import Container
from tests.distribution.kubernetes.support import Json, background


class Probe:
    """The verdict of one probe, which changes after its threshold of consecutive results. It is None before the first."""

    def __init__(self, container: Container, kind: str) -> None:
        self._container, self._spec = container, container.spec.get(kind, {})
        self._due = time.monotonic() + self._spec.get("initialDelaySeconds", 0)
        self._successes = self._failures = 0
        self.passing: bool | None = None if self._spec else True
        self.last_error = ""

    def poll(self) -> bool | None:
        if self._spec and time.monotonic() >= self._due:
            self._due = time.monotonic() + self._spec["periodSeconds"]
            if error := perform(self._container, self._spec, self._spec["timeoutSeconds"]):
                self._successes, self._failures, self.last_error = 0, self._failures + 1, error
            else:
                self._successes, self._failures = self._successes + 1, 0
            if self._successes >= self._spec["successThreshold"] or self._failures >= self._spec["failureThreshold"]:
                self.passing = not error
        return self.passing


def perform(container: Container, handler: Json, timeout: float) -> str | None:
    """Runs the action of a probe or a hook, and returns its error."""
    if "exec" in handler:
        return _execute(container, handler["exec"]["command"], timeout)
    return _get(container, handler["httpGet"], timeout)


def _execute(container: Container, command: list[str], timeout: float) -> str | None:
    results: list[tuple[int, str, str]] = []
    background(lambda: results.append(container.execute(command))).join(timeout)
    if not results:
        return f"timed out after {timeout} s"
    code, stdout, stderr = results[0]
    return f"exit code {code}: {stdout}{stderr}" if code != 0 else None


def _get(container: Container, request: Json, timeout: float) -> str | None:
    named = {port.get("name"): port["containerPort"] for port in container.spec.get("ports", [])}
    connection = http.client.HTTPConnection(container.ip, named.get(request["port"], request["port"]), timeout=timeout)
    try:
        connection.request("GET", request["path"], headers={"User-Agent": "kube-probe/1.34", "Accept": "*/*", "Connection": "close"})
        response = connection.getresponse()
        return None if 200 <= response.status < 400 else f"status {response.status}: {response.read().decode()}"
    except (OSError, http.client.HTTPException) as error:
        return repr(error)
    finally:
        connection.close()
