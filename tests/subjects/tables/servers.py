"""An S3 store, Iceberg's reference REST catalog, and a proxy that loses responses. All listen on loopback."""

import contextlib
import hashlib
import http.client
import os
import random
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from pyarrow.fs import S3FileSystem

from tests.support.ports import free_port, free_ports

from .lake import await_http

CACHE = Path(os.environ.get("OTTLA_CACHE", Path.home() / ".cache/ottla"))
HERE = Path(__file__).resolve().parent
SEAWEEDFS = "seaweedfs=4.18"
# For the brokers and the readers, which must never ask a credential provider.
os.environ.update(AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="test-secret", AWS_REGION="us-east-1", AWS_EC2_METADATA_DISABLED="true")


@contextlib.contextmanager
def running(*command: str | Path, **environment: str) -> Iterator[None]:
    log = open(os.environ.get("SERVER_LOG", os.devnull), "ab")  # noqa: SIM115
    with log, subprocess.Popen(command, env=os.environ | environment, stdout=log, stderr=log) as process:
        try:
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def s3_store(is_seaweedfs: bool) -> Iterator[int]:
    """Yields the port of a store with the bucket `lake`."""
    port, *others = free_ports(8)
    with tempfile.TemporaryDirectory() as dir:
        command: list[str | Path] = [CACHE / "moto/bin/moto_server", "--host", "127.0.0.1", "--port", str(port)]
        if is_seaweedfs:
            if not (CACHE / "seaweedfs").exists():
                subprocess.run(["micromamba", "create", "-qy", "-p", CACHE / "seaweedfs", "--override-channels", "-c", "conda-forge", SEAWEEDFS], check=True)
            names = ["s3.port", "s3.port.grpc", *(f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc"))]
            command = [CACHE / "seaweedfs/bin/weed", "server", "-s3", f"-dir={dir}", "-ip=127.0.0.1", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=256"]
            command += [f"-{name}={number}" for name, number in zip(names, [port, *others])]
        # SeaweedFS takes the environment's credentials as its only user.
        with running(*command):
            await_http(f"http://127.0.0.1:{port}")
            S3FileSystem(endpoint_override=f"http://127.0.0.1:{port}", region="us-east-1", allow_bucket_creation=True).create_dir("lake")
            yield port


def jars(name: str) -> str:
    """Returns the class path of a Maven project in this directory."""
    pom = HERE / name / "pom.xml"
    target = CACHE / f"lake-{name}-{hashlib.sha256(pom.read_bytes()).hexdigest()[:12]}"
    if not target.exists():
        subprocess.run(["mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={target}.new"], check=True)
        Path(f"{target}.new").rename(target)
    return f"{target}/*"


@contextlib.contextmanager
def rest_catalog(store: str | Path) -> Iterator[int]:
    """Yields the port of a catalog for the endpoint of an S3 store, or for a directory."""
    port = free_port()
    with tempfile.TemporaryDirectory() as dir:
        settings = {"CATALOG_REST_PORT": str(port), "CATALOG_URI": f"jdbc:sqlite:{dir}/catalog.db", "CATALOG_CLIENTS": "1", "CATALOG_WAREHOUSE": f"file://{store}"}
        if isinstance(store, str):
            settings |= {"CATALOG_WAREHOUSE": "s3://lake/other", "CATALOG_IO__IMPL": "org.apache.iceberg.aws.s3.S3FileIO"}
            settings |= {"CATALOG_S3_ENDPOINT": store, "CATALOG_S3_PATH__STYLE__ACCESS": "true"}
        with running("java", "-XX:TieredStopAtLevel=1", "-cp", jars("catalog"), "org.apache.iceberg.rest.RESTCatalogServer", **settings):
            await_http(f"http://127.0.0.1:{port}/v1/config")
            yield port


class LossyProxy(ThreadingHTTPServer):
    """Passes each request on, and answers a share of the writes with an error although they took effect."""

    daemon_threads = True

    def __init__(self, target: int) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.target, self.loss, self.lost = target, 0.0, 0
        self.authorizations: set[str] = set()
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request: object, client_address: object) -> None:
        """Killed brokers break their connections."""


class Relay(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: LossyProxy

    def relay(self) -> None:
        body = self.rfile.read(length := int(self.headers.get("content-length", 0)))
        assert len(body) == length
        self.server.authorizations.add(self.headers.get("authorization", ""))
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.target)) as connection:
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
            content = response.read()
        if self.command in ("PUT", "POST", "DELETE") and random.random() < self.server.loss:
            self.server.lost += 1
            return self.send_error(503)
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() not in ("transfer-encoding", "connection") and (self.command == "HEAD" or name.lower() != "content-length"):
                self.send_header(name, value)
        if self.command != "HEAD":
            self.send_header("content-length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay

    def log_message(self, format: str, *args: object) -> None:
        pass
