"""Stands in for the kubelets of all nodes: runs each scheduled pod in a thread of its own."""

import copy
import ipaddress
import itertools
from pathlib import Path

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.cluster.api import Objects
from tests.distribution.kubernetes.kubelet.pod import Pod
from tests.distribution.kubernetes.support import Json, background, repeat


class Kubelet:
    def __init__(self, objects: Objects, work: Path) -> None:
        self._objects, self._work = objects, work
        self._pods: dict[str, Pod] = {}
        # The first address is the gateway's. None is reused, so a recreated pod has a new one, as in most clusters.
        self._free_addresses = itertools.islice(ipaddress.ip_network(addresses.POD_RANGE).hosts(), 1, None)
        repeat(self._reconcile)

    def history(self, namespace: str) -> list[Pod]:
        """Returns every pod that has run in a namespace, oldest first."""
        return [pod for pod in list(self._pods.values()) if pod.namespace == namespace]

    def _reconcile(self) -> None:
        for pod in self._objects.pods.all():
            if "nodeName" in pod["spec"] and pod["metadata"]["uid"] not in self._pods:
                self._admit(copy.deepcopy(pod))
        for uid, running in self._pods.items():
            current = self._objects.pods.by_uid(uid)
            if current is None:
                running.delete(0)
            elif "deletionTimestamp" in current["metadata"]:
                running.delete(current["metadata"]["deletionGracePeriodSeconds"])

    def _admit(self, pod: Json) -> None:
        node = self._objects.api.call("GET", f"/api/v1/nodes/{pod['spec']['nodeName']}")
        pod["status"] |= {"podIP": str(next(self._free_addresses)), "hostIP": node["status"]["addresses"][0]["address"]}
        running = self._pods[pod["metadata"]["uid"]] = Pod(self._objects, pod, self._work)
        background(running.run)
