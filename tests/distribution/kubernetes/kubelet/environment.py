"""A container's environment: references to fields, Secrets and ConfigMaps, and `$(VAR)` expansion."""

import base64
import re

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.cluster.api import Objects
from tests.distribution.kubernetes.support import Json


class Missing(Exception):
    """An object or a key that the pod needs does not exist. The pod waits for it."""


def environment(objects: Objects, pod: Json, container: Json) -> dict[str, str]:
    variables = {"KUBERNETES_SERVICE_HOST": addresses.API_SERVICE, "KUBERNETES_SERVICE_PORT": "443"}
    for source in container.get("envFrom", []):
        ((kind, reference),) = source.items()
        variables |= {key: value.decode() for key, value in contents(objects, pod, kind.removesuffix("Ref"), reference).items()}
    for variable in container.get("env", []):
        if "valueFrom" not in variable:
            variables[variable["name"]] = expand(variable.get("value", ""), variables)
            continue
        ((kind, reference),) = variable["valueFrom"].items()
        if kind == "fieldRef":
            variables[variable["name"]] = field(pod, reference["fieldPath"])
        elif reference["key"] in (data := contents(objects, pod, kind.removesuffix("KeyRef"), reference)):
            variables[variable["name"]] = data[reference["key"]].decode()
        elif not reference.get("optional"):
            raise Missing(f"key {reference['key']} of {reference['name']}")
    return variables


def expand(text: str, variables: dict[str, str]) -> str:
    """Replaces `$(NAME)` if the variable exists, and `$$` with `$`."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda match: "$" if match[0] == "$$" else variables.get(match[1], match[0]), text)


def field(pod: Json, path: str) -> str:
    if match := re.fullmatch(r"metadata\.(labels|annotations)\['(.*)'\]", path):
        return pod["metadata"].get(match[1], {}).get(match[2], "")
    section, name = path.split(".")
    if not isinstance(value := pod[section].get(name), str):
        raise NotImplementedError(f"the kubelet stand-in does not implement the field reference {path}")
    return value


def contents(objects: Objects, pod: Json, kind: str, reference: Json) -> dict[str, bytes]:
    """Returns the data of a `secret` or a `configMap`."""
    found = {"secret": objects.secrets, "configMap": objects.config_maps}[kind].named(pod["metadata"]["namespace"], reference["name"])
    if found is None:
        if reference.get("optional"):
            return {}
        raise Missing(f"{kind} {reference['name']}")
    return {key: base64.b64decode(value) if kind == "secret" else value.encode() for key, value in found.get("data", {}).items()}
