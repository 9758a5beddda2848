"""A pod's volumes, as directories on the host."""

import os
import shutil
import tempfile
from pathlib import Path

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.cluster.api import Objects
from tests.distribution.kubernetes.kubelet.environment import Missing, contents, field
from tests.distribution.kubernetes.support import Json

# The contents and the mode of each file.
Files = dict[str, tuple[bytes, int]]


class Volumes:
    def __init__(self, objects: Objects, pod: Json, directory: Path) -> None:
        self._objects, self._pod, self._directory = objects, pod, directory
        self._security = pod["spec"]["securityContext"]
        self._paths: dict[str, Path] = {}
        self._written: dict[str, Files] = {}
        self._tokens: dict[str, bytes] = {}
        directory.mkdir(parents=True)
        self._write_name_resolution()

    def sync(self) -> None:
        """Creates the volumes, and updates those whose Secret or ConfigMap has changed."""
        for volume in self._pod["spec"].get("volumes", []):
            name = volume["name"]
            if "persistentVolumeClaim" not in volume and "emptyDir" not in volume:
                self._paths[name] = self._directory / name
                if (files := self._files(volume)) != self._written.get(name):
                    self._publish(self._paths[name], files)
                    self._written[name] = files
            elif name not in self._paths:
                self._paths[name] = self._writable(volume)

    def mounts(self, container: Json) -> list[str]:
        """Returns the container's mounts in Docker's notation."""
        mounts = [f"{self._directory}/{name}:/etc/{name}:ro" for name in ("hosts", "resolv.conf")]
        for mount in container.get("volumeMounts", []):
            read_only = mount.get("readOnly") or mount["name"] in self._written
            mounts.append(f"{self._paths[mount['name']]}:{mount['mountPath']}:{'ro' if read_only else 'rw'}")
        return mounts

    def remove(self) -> None:
        shutil.rmtree(self._directory)

    def _write_name_resolution(self) -> None:
        spec, domain = self._pod["spec"], f"{self._pod['metadata']['namespace']}.svc.{addresses.DOMAIN}"
        host = hostname(self._pod)
        names = f"{host}.{spec['subdomain']}.{domain} {host}" if "subdomain" in spec else host
        (self._directory / "hosts").write_text(f"127.0.0.1 localhost\n{self._pod['status']['podIP']} {names}\n")
        search = f"{domain} svc.{addresses.DOMAIN} {addresses.DOMAIN}"
        (self._directory / "resolv.conf").write_text(f"search {search}\nnameserver {addresses.NAME_SERVER}\noptions ndots:5\n")

    def _writable(self, volume: Json) -> Path:
        if "emptyDir" in volume:
            path = self._directory / volume["name"]
            path.mkdir()
            path.chmod(0o777)
        else:
            name = volume["persistentVolumeClaim"]["claimName"]
            claim = self._objects.claims.named(self._pod["metadata"]["namespace"], name)
            bound = claim and self._objects.volumes.named(None, claim["spec"].get("volumeName", ""))
            if not bound:
                raise Missing(f"the volume of claim {name}")
            path = Path(bound["spec"]["local"]["path"])
        group = self._security.get("fsGroup")
        if group is not None and (self._security.get("fsGroupChangePolicy") != "OnRootMismatch" or path.stat().st_gid != group):
            for entry in [path, *path.rglob("*")]:
                os.chown(entry, -1, group)
                entry.chmod(entry.stat().st_mode | (0o2770 if entry.is_dir() else 0o660))
        return path

    def _files(self, volume: Json) -> Files:
        ((kind, options),) = ((kind, options) for kind, options in volume.items() if kind != "name")
        sources = options["sources"] if kind == "projected" else [{kind: {"name": options.get("secretName")} | options}]
        files: Files = {}
        for source in sources:
            ((kind, reference),) = source.items()
            files |= self._project(kind, reference, options["defaultMode"])
        return files

    def _project(self, kind: str, reference: Json, mode: int) -> Files:
        if kind == "serviceAccountToken":
            return {reference["path"]: (self._token(reference), 0o600 if "fsGroup" in self._security else mode)}
        if kind == "downwardAPI":
            return {item["path"]: (field(self._pod, item["fieldRef"]["fieldPath"]).encode(), mode) for item in reference["items"]}
        data = contents(self._objects, self._pod, kind, reference)
        items = reference.get("items") or [{"key": key, "path": key} for key in data]
        if (absent := [item["key"] for item in items if item["key"] not in data]) and not reference.get("optional"):
            raise Missing(f"key {absent[0]} of {reference['name']}")
        return {item["path"]: (data[item["key"]], item.get("mode", mode)) for item in items if item["key"] in data}

    def _token(self, reference: Json) -> bytes:
        if reference["path"] not in self._tokens:
            metadata = self._pod["metadata"]
            path = f"/api/v1/namespaces/{metadata['namespace']}/serviceaccounts/{self._pod['spec']['serviceAccountName']}/token"
            bound = {"apiVersion": "v1", "kind": "Pod", "name": metadata["name"], "uid": metadata["uid"]}
            request = {"spec": {"expirationSeconds": reference["expirationSeconds"], "boundObjectRef": bound}}
            if not (response := self._objects.api.try_call("POST", path, request)):
                raise Missing(f"service account {self._pod['spec']['serviceAccountName']}")
            self._tokens[reference["path"]] = response["status"]["token"].encode()
        return self._tokens[reference["path"]]

    def _publish(self, path: Path, files: Files) -> None:
        """Replaces all files at once, as the kubelet does: each is a link through `..data`, which is a link to a directory."""
        path.mkdir(exist_ok=True)
        version = Path(tempfile.mkdtemp(prefix="..", dir=path))
        version.chmod(0o755)
        for name, (data, mode) in files.items():
            (version / name).parent.mkdir(parents=True, exist_ok=True)
            (version / name).write_bytes(data)
            os.chown(version / name, 0, self._security.get("fsGroup", 0))
            (version / name).chmod(mode | (0o440 if "fsGroup" in self._security else 0))
        (path / "..data_tmp").symlink_to(version.name)
        (path / "..data_tmp").replace(path / "..data")
        for entry in version.iterdir():
            if not (path / entry.name).is_symlink():
                (path / entry.name).symlink_to(f"..data/{entry.name}")


def hostname(pod: Json) -> str:
    return pod["spec"].get("hostname", pod["metadata"]["name"])
