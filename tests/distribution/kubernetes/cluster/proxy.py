"""Stands in for kube-proxy and a cloud's load balancers: forwards TCP from the addresses of a service to its endpoints."""

import asyncio
import contextlib
import functools
import ipaddress
import random

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.cluster.api import Objects, path_of
from tests.distribution.kubernetes.support import Json, background, repeat

Address = tuple[str, int]


class Proxy:
    def __init__(self, objects: Objects) -> None:
        self._objects = objects
        self._routes: dict[Address, list[Address]] = {}
        self._free_addresses = iter(ipaddress.ip_network(addresses.LOAD_BALANCER_RANGE).hosts())
        background(lambda: asyncio.run(self._listen()))
        repeat(self._assign_load_balancers)

    def _assign_load_balancers(self) -> None:
        for service in self._objects.services.all():
            if service["spec"]["type"] == "LoadBalancer" and not _ingress(service):
                status = {"loadBalancer": {"ingress": [{"ip": str(next(self._free_addresses))}]}}
                patch = {"metadata": {"resourceVersion": service["metadata"]["resourceVersion"]}, "status": status}
                self._objects.api.try_call("PATCH", path_of("services", service) + "/status", patch)

    async def _listen(self) -> None:
        servers: dict[Address, asyncio.Server] = {}
        while True:
            # An address without endpoints has no listener, and so refuses connections, as with kube-proxy.
            self._routes = {address: targets for address, targets in self._current_routes().items() if targets}
            for address in servers.keys() - self._routes.keys():
                servers.pop(address).close()
            for address in self._routes.keys() - servers.keys():
                servers[address] = await asyncio.start_server(functools.partial(self._forward, address), *address)
            await asyncio.sleep(0.2)

    def _current_routes(self) -> dict[Address, list[Address]]:
        routes: dict[Address, list[Address]] = {}
        for service in self._objects.services.all():
            spec = service["spec"]
            for port in spec.get("ports", []) if spec["clusterIP"] != "None" else []:
                for ip in [spec["clusterIP"], *_ingress(service)]:
                    routes[ip, port["port"]] = self._targets(service, port, None)
                for node in self._objects.nodes.all() if "nodePort" in port else []:
                    only_on = node["metadata"]["name"] if spec["externalTrafficPolicy"] == "Local" else None
                    for address in node["status"]["addresses"]:
                        routes[address["address"], port["nodePort"]] = self._targets(service, port, only_on)
        return routes | {(addresses.API_SERVICE, 443): [addresses.API_SERVER]}

    def _targets(self, service: Json, port: Json, only_on: str | None) -> list[Address]:
        """Returns the ready endpoints or, if there are none, those that still serve while they terminate."""
        endpoints = [
            ((endpoint["addresses"][0], target["port"]), endpoint["conditions"])
            for piece in self._objects.slices_of(service)
            for target in piece["ports"] or []
            for endpoint in piece["endpoints"] or []
            if target["name"] == port.get("name", "") and only_on in (None, endpoint["nodeName"])
        ]
        targets = [target for target, state in endpoints if state["ready"]] or [target for target, state in endpoints if state["serving"]]
        # With session affinity, all clients share one endpoint.
        return sorted(targets)[:1] if service["spec"]["sessionAffinity"] == "ClientIP" else targets

    async def _forward(self, address: Address, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, KeyError):
            target_reader, target_writer = await asyncio.open_connection(*random.choice(self._routes[address]))
            await asyncio.gather(_copy(reader, target_writer), _copy(target_reader, writer))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()


def _ingress(service: Json) -> list[str]:
    return [ingress["ip"] for ingress in service["status"]["loadBalancer"].get("ingress", [])]
