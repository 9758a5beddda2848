"""One run of one container, in Docker."""

import contextlib
import re
import signal
import threading
from pathlib import Path

from docker.api import APIClient
from docker.errors import APIError

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.kubelet.environment import expand
from tests.distribution.kubernetes.kubelet.volumes import hostname
from tests.distribution.kubernetes.support import TIMEOUT_SECONDS, Json, background

UNITS = {"": 1, "m": 1e-3, "k": 1e3, "M": 1e6, "G": 1e9, "Ki": 2**10, "Mi": 2**20, "Gi": 2**30}


class Container:
    def __init__(self, pod: Json, spec: Json, variables: dict[str, str], mounts: list[str], log: Path) -> None:
        self.spec, self.ip = spec, pod["status"]["podIP"]
        self.exited = threading.Event()
        self.exit_code = -1
        self._docker = APIClient(timeout=TIMEOUT_SECONDS)
        self._id = self._create(pod, variables, mounts)
        self._docker.start(self._id)
        background(lambda: self._follow(log))

    def execute(self, command: list[str]) -> tuple[int, str, str]:
        """Returns the exit code, stdout and stderr of a command in the container."""
        try:
            execution = self._docker.exec_create(self._id, command)
            stdout, stderr = self._docker.exec_start(execution, demux=True)
            return self._docker.exec_inspect(execution)["ExitCode"], (stdout or b"").decode(), (stderr or b"").decode()
        except APIError as error:
            return 126, "", str(error)

    def send(self, number: signal.Signals) -> None:
        # The container may have exited already.
        with contextlib.suppress(APIError):
            self._docker.kill(self._id, int(number))

    def _follow(self, log: Path) -> None:
        with log.open("ab", buffering=0) as file:
            file.writelines(self._docker.logs(self._id, stream=True, follow=True))
        self.exit_code = self._docker.wait(self._id)["StatusCode"]
        self._docker.remove_container(self._id, v=True)
        self.exited.set()

    def _create(self, pod: Json, variables: dict[str, str], mounts: list[str]) -> str:
        security = pod["spec"]["securityContext"] | self.spec["securityContext"]
        limits = self.spec.get("resources", {}).get("limits", {})
        image_user, image_group = self._docker.inspect_image(self.spec["image"])["Config"]["User"].split(":")
        memory = int(quantity(limits.get("memory", "0")))
        host_config = self._docker.create_host_config(
            binds=mounts,
            network_mode=addresses.POD_NETWORK,
            read_only=security.get("readOnlyRootFilesystem", False),
            cap_drop=security["capabilities"]["drop"],
            security_opt=["no-new-privileges"],
            group_add=security.get("supplementalGroups", []) + ([security["fsGroup"]] if "fsGroup" in security else []),
            mem_limit=memory,
            memswap_limit=memory,
            nano_cpus=int(quantity(limits.get("cpu", "0")) * 1e9),
        )
        # Pod Security has checked that neither the pod nor its container asks for root.
        user = f"{security.get('runAsUser', image_user)}:{security.get('runAsGroup', image_group)}"
        endpoint = self._docker.create_endpoint_config(ipv4_address=self.ip)
        return self._docker.create_container(
            self.spec["image"],
            entrypoint=[expand(word, variables) for word in self.spec.get("command", [])] or None,
            command=[expand(word, variables) for word in self.spec.get("args", [])] or None,
            environment=variables,
            user=user,
            hostname=hostname(pod),
            working_dir=self.spec.get("workingDir"),
            healthcheck={"test": ["NONE"]},
            host_config=host_config,
            networking_config=self._docker.create_networking_config({addresses.POD_NETWORK: endpoint}),
        )["Id"]


def quantity(text: str) -> float:
    number, unit = re.split(r"(?<=\d)(?=[A-Za-z]|$)", text, maxsplit=1)
    return float(number) * UNITS[unit]
