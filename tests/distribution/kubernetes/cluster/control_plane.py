"""The real parts: etcd, the API server, the controller manager and the scheduler. The nodes exist only as objects."""

import json
import os
import secrets
from pathlib import Path

from tests.distribution.kubernetes.certificates import Authority
from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.cluster.api import Api, ApiError
from tests.distribution.kubernetes.support import daemon, until

ZONES = ["zone-a", "zone-b", "zone-c"]
NODES = 6
ZONE_LABEL = "topology.kubernetes.io/zone"
ETCD = "http://127.0.0.1:2379"
# The node lifecycle controller is absent, because no node sends heartbeats.
CONTROLLERS = [
    "clusterrole-aggregation", "deployment", "disruption", "endpointslice", "garbagecollector", "job", "namespace",
    "persistentvolume-binder", "pv-protection", "pvc-protection", "replicaset", "root-ca-cert-publisher", "serviceaccount",
    "statefulset", "ttl-after-finished",
]  # fmt: skip
POD_SECURITY = {
    "apiVersion": "pod-security.admission.config.k8s.io/v1",
    "kind": "PodSecurityConfiguration",
    "defaults": {"enforce": "restricted", "warn": "restricted"},
}


def start(directory: Path, logs: Path) -> Api:
    """Starts the control plane, and points `kubectl` and `helm` at it."""
    url, token, authority = "https://{}:{}".format(*addresses.API_SERVER), secrets.token_hex(), Authority()
    _write_files(directory, url, token, authority)
    os.environ["KUBECONFIG"] = str(directory / "kubeconfig")

    daemon(
        logs / "etcd.log", "etcd", f"--data-dir={directory}/etcd", f"--listen-client-urls={ETCD}", f"--advertise-client-urls={ETCD}",
        "--listen-peer-urls=http://127.0.0.1:2380", "--unsafe-no-fsync",
    )  # fmt: skip
    daemon(
        logs / "kube-apiserver.log", "kube-apiserver", f"--etcd-servers={ETCD}",
        f"--bind-address={addresses.API_SERVER[0]}", f"--secure-port={addresses.API_SERVER[1]}",
        f"--advertise-address={addresses.API_SERVICE}", "--endpoint-reconciler-type=none",
        f"--service-cluster-ip-range={addresses.SERVICE_RANGE}",
        f"--tls-cert-file={directory}/tls.crt", f"--tls-private-key-file={directory}/tls.key",
        f"--token-auth-file={directory}/tokens", "--authorization-mode=RBAC",
        f"--service-account-key-file={directory}/tls.key", f"--service-account-signing-key-file={directory}/tls.key",
        f"--service-account-issuer=https://kubernetes.default.svc.{addresses.DOMAIN}",
        f"--admission-control-config-file={directory}/admission.json", "--disable-admission-plugins=TaintNodesByCondition",
        "--feature-gates=SizeBasedListCostEstimate=false",  # It needs a newer etcd than conda-forge has.
    )  # fmt: skip
    api = Api(url, authority.pem, token)
    until("the API server is ready", lambda: _is_ready(api))

    common = [f"--kubeconfig={directory}/kubeconfig", "--leader-elect=false", "--secure-port=0"]
    daemon(
        logs / "kube-controller-manager.log", "kube-controller-manager", *common, f"--controllers={','.join(CONTROLLERS)}",
        f"--root-ca-file={directory}/ca.crt", f"--flex-volume-plugin-dir={directory}/plugins",
    )  # fmt: skip
    daemon(logs / "kube-scheduler.log", "kube-scheduler", *common)
    for number in range(1, NODES + 1):
        _add_node(api, number)
    return api


def _write_files(directory: Path, url: str, token: str, authority: Authority) -> None:
    kubeconfig = {
        "clusters": [{"name": "test", "cluster": {"server": url, "certificate-authority": str(directory / "ca.crt")}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    admission = {
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "AdmissionConfiguration",
        "plugins": [{"name": "PodSecurity", "configuration": POD_SECURITY}],
    }
    files = authority.issue([addresses.API_SERVER[0], addresses.API_SERVICE, "kubernetes.default.svc", f"kubernetes.default.svc.{addresses.DOMAIN}"])
    files |= {"kubeconfig": json.dumps(kubeconfig), "admission.json": json.dumps(admission), "tokens": f"{token},admin,admin,system:masters\n"}
    directory.mkdir()
    for name, text in files.items():
        (directory / name).touch(0o600)
        (directory / name).write_text(text)


def _is_ready(api: Api) -> bool:
    try:
        api.open("GET", "/readyz").close()
    except (OSError, ApiError):
        return False
    return True


def _add_node(api: Api, number: int) -> None:
    name, capacity = f"node-{number}", {"cpu": "64", "memory": "256Gi", "pods": "110"}
    labels = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux", ZONE_LABEL: ZONES[number % len(ZONES)]}
    status = {
        "capacity": capacity,
        "allocatable": capacity,
        "conditions": [{"type": "Ready", "status": "True"}],
        "addresses": [
            {"type": "InternalIP", "address": f"{addresses.NODE_INTERNAL_PREFIX}{number}"},
            {"type": "ExternalIP", "address": f"{addresses.NODE_EXTERNAL_PREFIX}{number}"},
        ],
    }
    api.call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})
