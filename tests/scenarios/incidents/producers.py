"""Incidents of producers, and of clients' credentials."""

import json
import socket
import ssl
import time
from contextlib import suppress
from functools import partial
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer

from tests.support.nodes import until

from .clusters import SecuredCluster
from .stage import TIMEOUT_S, Stage, repeating


def secured(stage: Stage) -> SecuredCluster:
    assert isinstance(stage.cluster, SecuredCluster)
    return stage.cluster


def password(stage: Stage, user: str, secret: str) -> dict[str, Any]:
    address = f"127.0.0.1:{secured(stage).ports[0]}"
    return {"bootstrap_servers": address, "security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "PLAIN", "sasl_username": user, "sasl_password": secret}


def tls(stage: Stage) -> dict[str, Any]:
    return {"bootstrap_servers": f"127.0.0.1:{secured(stage).ports[3]}", "security_protocol": "SSL", "ssl_ca_location": str(stage.cluster.dir / "ca.pem")}


def records_too_large(stage: Stage) -> None:
    stage.create("photos", "max.message.bytes=10000")
    with stage.producing("uploader", "photos", lambda: {"value": "x" * 20_000}, batch_num_messages=1):
        stage.shell(stage.expect("Topic photos refused", r"\d batches from client uploader", "19.6 KiB, and max.message.bytes is 9.8 KiB").commands[0])
        stage.expect_gone("photos")


def invalid_records(stage: Stage) -> None:
    stage.create("profiles", "cleanup.policy=compact")
    stage.create("readings")
    with stage.producing("gateway", "readings", lambda: {"timestamp": time.time_ns() // 1000}):
        with stage.producing("crm-sync", "profiles"):
            stage.expect("Topic profiles refused", r"\d batches from client crm-sync", "without key")
        stage.shell(stage.expect("Topic readings refused", r"\d batches from client gateway", "(?i)timestamp").commands[0])
        with stage.producing("crm-sync", "profiles", lambda: {"key": "k"}):
            stage.expect_gone("profiles|readings")


def timestamps_in_seconds(stage: Stage) -> None:
    stage.create("trips")
    with stage.producing("fleet", "trips", lambda: {"timestamp": int(time.time())}):
        stage.shell(stage.expect("Topic trips may delete", "fleet", "in seconds").commands[0])
        stage.expect_gone("trips")


def wrong_password(stage: Stage) -> None:
    stage.create("salaries")
    with stage.producing("salary-job", "salaries", **password(stage, "payroll", "old")):
        stage.expect("salary-job .* of user payroll failed to authenticate", "password", severity="warning")
    with stage.producing("salary-job", "salaries", **password(stage, "payroll", "new")):
        stage.expect_gone("salary-job")


def tls_mismatch(stage: Stage) -> None:
    stage.create("receipts")
    with stage.producing("till", "receipts", bootstrap_servers=tls(stage)["bootstrap_servers"]):
        stage.expect("needs security.protocol=SSL", "till", severity="warning")
    with stage.producing("till", "receipts", **tls(stage)):
        stage.expect_gone("needs security.protocol")


def missing_acl(stage: Stage) -> None:
    stage.create("drafts")
    with stage.producing("editor", "drafts", topic_metadata_refresh_interval_ms=3000, **password(stage, "intern", "new")):
        found = stage.expect("editor .* of user intern was denied access to topic:drafts")
        settings = password(stage, "intern", "new")
        (stage.cluster.dir / "intern.properties").write_text("".join(f"{key.replace('_', '.')}={value}\n" for key, value in settings.items()))
        visible = stage.shell(f"ottla client list -o json --config intern.properties -b {settings['bootstrap_servers']}")
        assert {item["user"] for item in json.loads(visible)["items"]} == {"intern"}
        stage.shell(found.commands[0])
        stage.expect_gone("editor")
        assert "x" in stage.shell("ottla consume drafts")


def revoked_permission(stage: Stage) -> None:
    """The consumer stops at its first denial, as Spring's listener container does."""
    stage.create("trail")
    grant = "--principal User:intern --operation Read --resource"
    stage.shell(f"ottla acl create {grant} topic:trail --resource group:review; ottla config set group:review ottla.group.expected.delay.ms=1000")
    settings = password(stage, "intern", "new")
    with stage.producing("clerk", "trail"):
        consumer = Consumer(stage.settings("reviewer", group_id="review", auto_offset_reset="earliest", fetch_error_backoff_ms=30_000, **settings))
        consumer.subscribe(["trail"])
        stage.staged.append("reviewer .* was denied")
        until(lambda: (record := consumer.poll(1)) is not None and not record.error(), TIMEOUT_S, "a record")
        consumer.commit(asynchronous=False)
        stage.shell(f"ottla acl delete {grant} topic:trail --yes")
        until(lambda: (record := consumer.poll(1)) is not None and record.error(), TIMEOUT_S, "the denial")
        consumer.close()
        denial = stage.expect("reviewer .* was denied access to topic:trail", severity="warning")
        stopped = stage.expect("Group review .* has no members", "reviewer .* left .* was a denial of access to topic:trail")
        assert "trail" in stopped.caused_by
        stage.shell(denial.commands[0].replace("Write", "Read"))
        with stage.consuming("reviewer", "review", "trail", **settings):
            stage.expect_gone("reviewer|Group review ")


def expiring_certificates(stage: Stage) -> None:
    """First a client's, and then the brokers', on a listener that the doctor does not use."""
    stage.create("meters")
    file = str(secured(stage).issue("meter", 5))
    meter = partial(stage.producing, "meter", "meters", ssl_key_location=file, ssl_certificate_location=file, **tls(stage))
    # Every broker sees the old certificate, and the producer shows the new one only to those that it needs.
    context = ssl.create_default_context(cafile=stage.cluster.dir / "ca.pem")
    context.load_cert_chain(file)
    for port in secured(stage).ports[3:6]:
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port)), server_hostname="127.0.0.1") as connection:
            connection.unwrap()
    with meter():
        stage.expect("certificate of client .* CN=meter expires in 4d")
    secured(stage).issue("meter", 400)
    with meter():
        stage.expect_gone("CN=meter")
    secured(stage).issue("broker", 5)
    stage.expect("certificate of broker . expires in 4d", "DEVICES")
    secured(stage).issue("broker", 400)
    stage.expect_gone("certificate of broker")


def forgotten_quota(stage: Stage) -> None:
    stage.create("exports")
    stage.shell("ottla quota set --client-id exporter producer_byte_rate=1000")
    with stage.producing("exporter", "exports", lambda: {"value": "x" * 5000}):
        assert "exporter" in stage.shell(stage.expect("Client exporter .* producer_byte_rate quota").commands[0])
        stage.shell("ottla quota delete --client-id exporter producer_byte_rate --yes")
        stage.expect_gone("exporter")


def misspelled_topic(stage: Stage) -> None:
    stage.create("payments")
    with stage.consuming("cashier", "cashiers", "payments"):
        with stage.producing("checkout", "paymnets"):
            found = stage.expect("checkout .* auto-created topic paymnets, and may mean payments")
        stage.shell(f"{found.commands[0]} paymnets payments; ottla topic delete paymnets --yes")
        stage.expect_gone("paymnets")


def producer_per_request(stage: Stage) -> None:
    stage.create("requests")
    with stage.java("requests"):
        stage.expect(r"Client producer-\* .* producers a minute")
    stage.expect_gone("producers a minute")


def shared_transactional_id(stage: Stage) -> None:
    stage.create("bookings")

    def transact(client_id: str, transactional_id: str) -> None:
        with suppress(KafkaException):
            producer = Producer(stage.settings(client_id, transactional_id=transactional_id))
            producer.init_transactions(30)
            for _ in range(5):
                producer.begin_transaction()
                producer.produce("bookings", "x")
                producer.commit_transaction(30)
                time.sleep(2)

    with repeating(partial(transact, "booker-a", "booker"), 2):
        with repeating(partial(transact, "booker-b", "booker"), 3):
            stage.expect("Transactional id booker has fenced", "booker-a", "booker-b", severity="warning")
        with repeating(partial(transact, "booker-b", "booker-b"), 3):
            stage.expect_gone("booker")


INCIDENTS = [
    records_too_large,
    invalid_records,
    timestamps_in_seconds,
    wrong_password,
    tls_mismatch,
    missing_acl,
    revoked_permission,
    expiring_certificates,
    forgotten_quota,
    misspelled_topic,
    producer_per_request,
    shared_transactional_id,
]
