"""Topics keep their tenant's default retention and their tables through an upgrade, a replacement of their settings, and a rollback."""

import json
import warnings
from pathlib import Path

from confluent_kafka.admin import AdminClient, ConfigResource

from tests.support.nodes import Cluster

DAY_MS = 86_400_000
TABLE = {"ottla.table.mode": "append", "ottla.table.value": "string"}


def upgrade_and_roll_back(previous: Path, current: Path) -> None:
    cluster = Cluster(config={"ottla.table.listener": "none"})
    cluster.binaries = {0: previous}

    def ottla(line: str) -> str:
        done = cluster.run_ottla(*line.split())
        assert done.returncode == 0, f"ottla {line}: {done.stderr}"
        return done.stdout

    def restart(binary: Path) -> None:
        cluster.stop()
        cluster.binaries[0] = binary
        cluster.start()

    def check() -> None:
        for topic, days in (("pay.old", 30), ("pay.new", 20)):
            values = {item["key"]: item["value"] for item in json.loads(ottla(f"config get topic:{topic} -o json"))["items"]}
            assert (TABLE | {"retention.ms": str(days * DAY_MS)}).items() <= values.items(), (topic, values)

    with cluster:
        ottla("tenant create payments --prefix pay. --rule default.retention.ms=30d")
        cluster.create_topic("pay.old", [[0]], TABLE)
        ottla("tenant set payments --rule default.retention.ms=20d")
        restart(current)
        cluster.create_topic("pay.new", [[0]], TABLE)
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        with warnings.catch_warnings(action="ignore"):
            replaced = admin.alter_configs([ConfigResource("topic", topic, set_config={"segment.ms": str(DAY_MS)}) for topic in ("pay.old", "pay.new")])
        for result in replaced.values():
            result.result(60)
        for turn, binary in enumerate((previous, current), 1):
            check()
            restart(binary)
            ottla(f"config set topic:pay.new segment.jitter.ms={turn}")
        check()
