"""Stands in for CoreDNS: A records of services, and of the pods behind headless services, through a cache."""

import socket
import struct
import time
from collections.abc import Callable

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.cluster.api import Objects
from tests.distribution.kubernetes.support import background

HEADER_BYTES = 12
TYPE_A = 1
AUTHORITATIVE_RESPONSE = 0x8580
NXDOMAIN = 3
# As in CoreDNS's usual configuration, an old address or a missing name is served for this long.
CACHE_SECONDS = 30


def start(objects: Objects) -> None:
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind((addresses.NAME_SERVER, 53))
    cache: dict[str, tuple[float, list[str]]] = {}

    def resolve(name: str) -> list[str]:
        if name not in cache or time.monotonic() >= cache[name][0]:
            cache[name] = (time.monotonic() + CACHE_SECONDS, _records(objects).get(name, []))
        return cache[name][1]

    def serve() -> None:
        while True:
            query, client = server.recvfrom(512)
            server.sendto(_respond(query, resolve), client)

    background(serve)


def _records(objects: Objects) -> dict[str, list[str]]:
    records: dict[str, list[str]] = {}
    for service in objects.services.all():
        name = f"{service['metadata']['name']}.{service['metadata']['namespace']}.svc.{addresses.DOMAIN}"
        if service["spec"]["clusterIP"] != "None":
            records[name] = [service["spec"]["clusterIP"]]
            continue
        for endpoint in (e for s in objects.slices_of(service) for e in s["endpoints"] or [] if e["conditions"]["ready"]):
            records.setdefault(name, []).extend(endpoint["addresses"])
            if "hostname" in endpoint:
                records.setdefault(f"{endpoint['hostname']}.{name}", []).extend(endpoint["addresses"])
    return records


def _respond(query: bytes, resolve: Callable[[str], list[str]]) -> bytes:
    labels, at = [], HEADER_BYTES
    while length := query[at]:
        labels.append(query[at + 1 : at + 1 + length].decode().lower())
        at += 1 + length
    (kind,) = struct.unpack_from("!H", query, at + 1)
    found = resolve(".".join(labels))
    # Each answer starts with a pointer to the name in the question.
    answers = [struct.pack("!HHHIH", 0xC000 | HEADER_BYTES, TYPE_A, 1, 5, 4) + socket.inet_aton(ip) for ip in found if kind == TYPE_A]
    header = query[:2] + struct.pack("!5H", AUTHORITATIVE_RESPONSE | (0 if found else NXDOMAIN), 1, len(answers), 0, 0)
    return header + query[HEADER_BYTES : at + 5] + b"".join(answers)
