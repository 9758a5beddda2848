"""Tiered storage and tables with the clients for Azure Blob Storage and Google Cloud Storage. Arguments: azure, google, or both.

Needs npm for Azure. Every endpoint and credential is explicit, so that nothing asks a metadata service.
"""

import base64
import contextlib
import json
import os
import random
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from confluent_kafka import Producer
from pyarrow import fs, parquet

from tests.support.nodes import read_all, until
from tests.support.ports import free_ports

from .lake import Lake, await_http
from .servers import CACHE, running, s3_store

AZURITE = "azurite@3.37.0"
ACCOUNT, KEY = "ottla", base64.b64encode(b"test-secret").decode()
# A store's address with a placeholder for the prefix, and another client of it.
Store = tuple[str, Any]


@contextlib.contextmanager
def azure() -> Iterator[Store]:
    (port,), program = free_ports(1), CACHE / "azurite/node_modules/.bin/azurite-blob"
    if not program.exists():
        subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--prefix", CACHE / "azurite", AZURITE], check=True)
    os.environ.update(AZURE_STORAGE_ACCOUNT_KEY=KEY, AZURE_CREDENTIAL_TYPE="access_key")
    options = ["--blobHost", "127.0.0.1", "--blobPort", str(port), "--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck", "--silent"]
    with running(program, *options, AZURITE_ACCOUNTS=f"{ACCOUNT}:{KEY}"):
        await_http(f"http://127.0.0.1:{port}/{ACCOUNT}?comp=list")
        endpoints = {f"{kind}_storage_{part}": value for kind in ("blob", "dfs") for part, value in [("authority", f"127.0.0.1:{port}"), ("scheme", "http")]}
        client = fs.AzureFileSystem(ACCOUNT, account_key=KEY, **endpoints)
        client.create_dir("lake")
        yield f"az://lake/{{}}?account={ACCOUNT}&endpoint=http://127.0.0.1:{port}/{ACCOUNT}&allow_http=true", client


@contextlib.contextmanager
def google() -> Iterator[Store]:
    """Google's emulators lack uploads through the XML API, which the client uses. It has the form of S3's, so moto stands in."""
    account = {"disable_oauth": True, "client_email": "", "private_key": "", "private_key_id": ""}
    os.environ.update(GOOGLE_SERVICE_ACCOUNT_KEY=json.dumps(account), GOOGLE_BEARER_TOKEN="test")
    with s3_store(is_seaweedfs=False) as port:
        endpoint = f"http://127.0.0.1:{port}"
        yield f"gs://lake/{{}}?endpoint={endpoint}&allow_http=true", fs.S3FileSystem(endpoint_override=endpoint, region="us-east-1")


def check(address: str, client: Any) -> None:
    def files(prefix: str) -> list[str]:
        return [it.path for it in client.get_file_info(fs.FileSelector(f"lake/{prefix}", recursive=True, allow_not_found=True)) if it.is_file]

    config: dict[str, object] = {"ottla.table.storage": address.format("tables"), "ottla.remote.storage": address.format("logs"), "remote.log.storage.system.enable": "true"}
    config |= {"remote.log.manager.task.interval.ms": 200, "log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 200, "log.segment.delete.delay.ms": 0}
    with Lake(1, config) as lake:
        lake.ottla("topic", "create", "t", "-n", "1", "--set", "remote.storage.enable=true", "--set", "segment.bytes=10000000")
        # More than one part of an upload, for the segment and for the data file.
        producer, values = Producer({"bootstrap.servers": lake.bootstrap, "log_level": 0}), [random.randbytes(100_000) for _ in range(120)]
        for value in values:
            producer.produce("t", value)
        assert producer.flush(30) == 0
        lake.ottla("config", "set", "topic:t", "local.retention.ms=1")
        until(lambda: not (lake.log_dir(0) / f"t-0/{0:020}.log").exists(), 120, "the first segment is only in the store")
        assert [value for _, (_, value) in sorted(read_all(lake.bootstrap, "t", 1).items())] == values
        lake.ottla("table", "enable", "t", "value=bytes")
        lake.ottla("table", "flush", "t", "--wait", "60s")
        found = [it for file in sorted(files("tables")) if file.endswith(".parquet") for it in parquet.read_table(file, filesystem=client)["value"].to_pylist()]
        assert found == values
        lake.ottla("table", "drop", "t", "--yes", "--wait", "60s")
        lake.ottla("topic", "delete", "t", "--yes")
        until(lambda: files("") == ["lake/logs/ottla-cluster-id"], 120, "everything but the marker is deleted")
    with Lake(1, config | {"ottla.table.storage": address.format("tables").replace("://lake", "://missing")}) as lake:
        lake.ottla("topic", "create", "t", "-n", "1", "--set", "remote.storage.enable=true", "--set", "ottla.table.mode=append")
        until(lambda: "belongs to cluster" in (lake.dir / "1/server.log").read_text(), 60, "another cluster refuses the prefix")
        until(lambda: "check the bucket" in str(lake.report("t")["error"]), 60, "the missing bucket is reported")


def main() -> None:
    for name in sys.argv[1:] or ["azure", "google"]:
        with {"azure": azure, "google": google}[name]() as store:
            check(*store)


if __name__ == "__main__":
    main()
