"""A small client of the Kubernetes API."""

import json
import ssl
import urllib.error
import urllib.request
from http.client import HTTPResponse

from tests.distribution.kubernetes.support import Json, background

CONTENT_TYPES = {"PATCH": "application/strategic-merge-patch+json"}


class ApiError(Exception):
    def __init__(self, request: str, status: int, body: str) -> None:
        super().__init__(f"{request}: {status} {body}")
        self.status = status


class Api:
    def __init__(self, url: str, authority_pem: str, token: str) -> None:
        self._url, self._token = url, token
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cadata=authority_pem))
        self._opener = urllib.request.build_opener(tls)

    def open(self, method: str, path: str, body: Json | None = None) -> HTTPResponse:
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": CONTENT_TYPES.get(method, "application/json")}
        data = None if body is None else json.dumps(body).encode()
        try:
            return self._opener.open(urllib.request.Request(self._url + path, data, headers, method=method))
        except urllib.error.HTTPError as error:
            raise ApiError(f"{method} {path}", error.code, error.read().decode()) from None

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        with self.open(method, path, body) as response:
            return json.load(response)

    def try_call(self, method: str, path: str, body: Json | None = None) -> Json | None:
        """Returns None if the object is gone, or if another writer was first."""
        try:
            return self.call(method, path, body)
        except ApiError as error:
            if error.status in (404, 409):
                return None
            raise

    def items(self, path: str) -> list[Json]:
        return self.call("GET", path)["items"]


class Informer:
    """A copy of a collection that a watch keeps up to date."""

    def __init__(self, api: Api, path: str) -> None:
        self._api, self._path = api, path
        self._objects: dict[str, Json] = {}
        background(self._follow)

    def all(self) -> list[Json]:
        return list(self._objects.values())

    def by_uid(self, uid: str) -> Json | None:
        return self._objects.get(uid)

    def named(self, namespace: str | None, name: str) -> Json | None:
        return next((o for o in self.all() if (o["metadata"].get("namespace"), o["metadata"]["name"]) == (namespace, name)), None)

    def _follow(self) -> None:
        while True:
            listing = self._api.call("GET", self._path)
            self._objects = {o["metadata"]["uid"]: o for o in listing["items"]}
            with self._api.open("GET", f"{self._path}?watch=1&resourceVersion={listing['metadata']['resourceVersion']}") as events:
                for event in map(json.loads, events):
                    if event["type"] == "ERROR":
                        break
                    if event["type"] == "DELETED":
                        self._objects.pop(event["object"]["metadata"]["uid"], None)
                    else:
                        self._objects[event["object"]["metadata"]["uid"]] = event["object"]


class Objects:
    """The collections that the stand-ins follow."""

    def __init__(self, api: Api) -> None:
        self.api = api
        self.nodes = Informer(api, "/api/v1/nodes")
        self.pods = Informer(api, "/api/v1/pods")
        self.services = Informer(api, "/api/v1/services")
        self.slices = Informer(api, "/apis/discovery.k8s.io/v1/endpointslices")
        self.secrets = Informer(api, "/api/v1/secrets")
        self.config_maps = Informer(api, "/api/v1/configmaps")
        self.claims = Informer(api, "/api/v1/persistentvolumeclaims")
        self.volumes = Informer(api, "/api/v1/persistentvolumes")

    def slices_of(self, service: Json) -> list[Json]:
        owner = (service["metadata"]["namespace"], service["metadata"]["name"])
        return [s for s in self.slices.all() if (s["metadata"]["namespace"], s["metadata"]["labels"]["kubernetes.io/service-name"]) == owner]


def path_of(resource: str, item: Json) -> str:
    """Returns the path of a namespaced object of the core API group."""
    return f"/api/v1/namespaces/{item['metadata']['namespace']}/{resource}/{item['metadata']['name']}"
