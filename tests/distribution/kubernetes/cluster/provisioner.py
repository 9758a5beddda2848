"""Stands in for a cloud's disks: each claim gets a directory, which is tied to the zone of its first pod."""

import shutil
from pathlib import Path

from tests.distribution.kubernetes.cluster.api import Objects
from tests.distribution.kubernetes.cluster.control_plane import ZONE_LABEL
from tests.distribution.kubernetes.support import Json, repeat

PROVISIONER = "ottla.test/directory"
STORAGE_CLASS = {
    "metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    "provisioner": PROVISIONER,
    "volumeBindingMode": "WaitForFirstConsumer",
    "allowVolumeExpansion": True,
}


class Provisioner:
    def __init__(self, objects: Objects, directory: Path) -> None:
        self._objects, self._directory = objects, directory
        self._provisioned: set[str] = set()
        objects.api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", STORAGE_CLASS)
        repeat(self._reconcile)

    def _reconcile(self) -> None:
        for claim in self._objects.claims.all():
            node = self._objects.nodes.named(None, claim["metadata"].get("annotations", {}).get("volume.kubernetes.io/selected-node", ""))
            if node and claim["metadata"]["uid"] not in self._provisioned:
                self._provision(claim, node["metadata"]["labels"][ZONE_LABEL])
        for volume in self._objects.volumes.all():
            if volume["status"]["phase"] == "Released":
                self._objects.api.try_call("DELETE", f"/api/v1/persistentvolumes/{volume['metadata']['name']}")
                shutil.rmtree(volume["spec"]["local"]["path"], ignore_errors=True)

    def _provision(self, claim: Json, zone: str) -> None:
        self._provisioned.add(claim["metadata"]["uid"])
        name = f"pvc-{claim['metadata']['uid']}"
        # As on a new ext4 file system, root owns everything and there is a lost+found.
        (self._directory / name / "lost+found").mkdir(0o700, parents=True)
        spec = {
            "capacity": claim["spec"]["resources"]["requests"],
            "accessModes": claim["spec"]["accessModes"],
            "storageClassName": claim["spec"]["storageClassName"],
            "claimRef": {key: claim["metadata"][key] for key in ("namespace", "name", "uid")},
            "local": {"path": str(self._directory / name)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE_LABEL, "operator": "In", "values": [zone]}]}]}},
        }
        self._objects.api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": spec})
