"""A new image, a changed key and a rollback each replace the pods one at a time, and no write lacks replicas."""

from collections.abc import Callable

from confluent_kafka.admin import ConfigResource  # type: ignore[attr-defined]

from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import NEXT_TAG, Release


def run(release: Release) -> None:
    release.install()
    release.wait_for_nodes(3)
    load = Load(release.bootstrap)

    before = release.uids()
    release.upgrade()
    assert release.uids() == before, "an upgrade that changes nothing restarted a pod"
    assert "cannot be changed" in release.refused_upgrade("controllers.dedicated=true")
    assert "log.retention.hours" in release.refused_upgrade(r"config.log\.retention\.hours=3d", hook="check-config")
    assert release.uids() == before

    roll(release, load, lambda: release.upgrade(f"image.tag={NEXT_TAG}"))
    roll(release, load, lambda: release.upgrade(r"config.message\.max\.bytes=2000000"))
    assert message_max_bytes(load) == "2000000"
    roll(release, load, release.rollback)
    assert message_max_bytes(load) != "2000000"
    load.finish()


def roll(release: Release, load: Load, change: Callable[[], None]) -> None:
    before = release.uids()
    change()
    assert not before.items() & release.uids().items(), "helm --wait returned before every pod was replaced"
    release.wait_for_nodes(3)
    load.progress()
    assert not load.lacked_replicas(), load.retried


def message_max_bytes(load: Load) -> str:
    # The client forgets a broker that was missing from its last metadata.
    load.metadata()
    (description,) = load.admin.describe_configs([ConfigResource(ConfigResource.Type.BROKER, "0")]).values()
    return description.result()["message.max.bytes"].value
