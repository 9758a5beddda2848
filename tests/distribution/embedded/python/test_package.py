"""Tests the installed wheel. run.sh copies this file out of the checkout."""

import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
from importlib import metadata
from pathlib import Path

import ottla
import pytest
from confluent_kafka import Producer
from ottla import Broker, BrokerError


def fake_broker(directory, script):
    path = directory / "fake"
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    return path


@pytest.mark.ottla(topics={"orders": 3}, config={"auto.create.topics.enable": False})
def test_the_marker_configures_the_broker(ottla_broker):
    producer = Producer({"bootstrap.servers": ottla_broker.bootstrap_servers})
    assert len(producer.list_topics("orders", timeout=60).topics["orders"].partitions) == 3
    assert producer.list_topics("other", timeout=60).topics["other"].error is not None


def test_the_session_broker_is_another_one_and_has_a_registry(ottla_broker, ottla_session_broker):
    assert ottla_broker.pid != ottla_session_broker.pid
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"{ottla_session_broker.registry_url}/subjects") as response:
        assert json.load(response) == []


def test_the_http_api_lists_the_topics():
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with Broker(topics=["orders"]) as broker, opener.open(f"{broker.rest_url}/topics") as response:
        assert json.load(response) == ["orders"]


def test_the_command_and_the_type_marker_are_installed():
    assert subprocess.check_output(["ottla", "--version"], text=True).strip() == f"ottla {metadata.version('ottla')}"
    package = Path(ottla.__file__).parent
    assert package.is_relative_to(sys.prefix) and (package / "py.typed").exists()


@pytest.mark.parametrize("is_killed", [False, True])
def test_stop_deletes_the_data(is_killed):
    with Broker(topics=["orders"], config={"ottla.registry.listener": "none"}) as broker:
        directory = broker.data_dir
        assert directory.is_dir()
        with pytest.raises(BrokerError, match="disabled"):
            _ = broker.registry_url
        with pytest.raises(BrokerError, match="already running"):
            broker.start()
        if is_killed:
            os.kill(broker.pid, signal.SIGKILL)
    assert not directory.exists()
    broker.stop()
    with pytest.raises(BrokerError, match="not running"):
        _ = broker.bootstrap_servers


def test_the_broker_cleans_up_when_python_is_killed():
    program = "import os, ottla; b = ottla.Broker(); b.start(); print(b.data_dir, flush=True); os.kill(os.getpid(), 9)"
    printed = subprocess.run([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True, check=False).stdout.strip()
    assert printed
    deadline = time.monotonic() + 60
    while Path(printed).exists():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def test_a_failed_start_says_why(tmp_path):
    with pytest.raises(BrokerError, match="num.partitions = many"):
        Broker(config={"num.partitions": "many"}).start()
    with pytest.raises(BrokerError, match="missing"):
        Broker(binary=tmp_path / "missing").start()
    with pytest.raises(BrokerError, match="not ready after"):
        Broker(binary=fake_broker(tmp_path, "printf '{'; exec sleep 600"), timeout=0.05).start()
    with pytest.raises(TypeError, match="list"):
        Broker(topics="orders")


def test_a_long_log_does_not_block_the_broker(tmp_path):
    script = """yes | head -c 1000000 >&2; echo '{"kafka": "here", "data_dir": ""}'; exec cat"""
    with Broker(binary=fake_broker(tmp_path, script)) as broker:
        assert broker.bootstrap_servers == "here"
    assert len(broker.log) == 1000000
