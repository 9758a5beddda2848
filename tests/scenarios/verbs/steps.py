"""Steps that prepare a scene or check a result, and that a single command cannot express."""

import json
import re
import threading
import time
from collections.abc import Iterator

from confluent_kafka import Consumer, Producer, ShareConsumer

from tests.distribution.docs.session import READY, Failure, wait_for
from tests.scenarios.verbs.stage import Scene, Step
from tests.scenarios.verbs.witness import connect


def later(command: str) -> Step:
    """Returns a step that has a command run when the scene ends."""
    return lambda scene: scene.cleanup.callback(scene.play, [command])


def member(scene: Scene) -> None:
    """Joins group `@` as a static member that commits nothing, and does not notice that it is removed."""
    settings = {"group.id": scene.name, "group.instance.id": "one", "enable.auto.commit": False, "heartbeat.interval.ms": 290_000, "session.timeout.ms": 300_000}
    consumer = Consumer(scene.settings() | settings | {"log_level": 0})
    scene.cleanup.callback(consumer.close)
    consumer.subscribe([scene.name])
    wait_for(lambda: consumer.poll(0.1) is None and consumer.assignment(), lambda: "an assignment")


def worker(scene: Scene) -> None:
    """Joins share group `@`."""
    has_ended = threading.Event()

    def work() -> None:
        with ShareConsumer(scene.settings() | {"group.id": scene.name, "log_level": 0}) as consumer:
            consumer.subscribe([scene.name])
            while not has_ended.is_set():
                consumer.poll(0.2)

    threading.Thread(target=work, daemon=True).start()
    scene.cleanup.callback(has_ended.set)
    scene.expect("+group @ is Stable")


def open_transaction(scene: Scene) -> None:
    producer = Producer(scene.settings() | {"transactional.id": scene.name, "transaction.timeout.ms": 900_000, "log_level": 0})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce(scene.name, b"open")
    producer.flush()
    scene.cleanup.callback(producer.purge)


def find_token(scene: Scene) -> None:
    """Names the scene's token `TOKEN`."""
    scene.words["TOKEN"] = next(fact.split()[-1] for fact in scene.facts() if fact.startswith("token "))


def watch_user(scene: Scene) -> None:
    """Creates user `@`, and adds the facts `@ may OPERATION` for topic `@`."""
    scene.add_user("@", [])
    scene.witness.settle()
    client = scene.cleanup.enter_context(connect(scene.settings("@")))
    scene.probes.append(lambda: [f"@ may {each}" for each in client.describe_topics([scene.name])[0]["authorized_operations"] or []])


def has_new_password(scene: Scene) -> None:
    connect(scene.settings("@") | {"sasl.password": "new-secret"}).close()


def watch_mirror(scene: Scene) -> None:
    """Adds the fact `@ is writable`. The state of the mirror, which only Ottla's own client can read, shows what a dry run has changed."""

    def probe() -> Iterator[str]:
        if not scene.witness.admin.create_partitions({scene.name: 9}, validate_only=True, raise_errors=False).results[0].error_code:
            yield "@ is writable"
        for mirror in json.loads(scene.ottla("mirror describe @ -o json").output.splitlines()[-1])["items"]:
            yield from (f"{topic['name']} is {topic['state']}" for topic in mirror["topics"])

    scene.probes.append(probe)


def is_not_copied(scene: Scene) -> None:
    before = scene.facts()
    scene.play(["source produce @ --value late"])
    time.sleep(2)
    if scene.facts() != before:
        raise Failure("the mirror still copies")


def is_forwarded(scene: Scene) -> None:
    producer = Producer(scene.settings() | {"log_level": 0})
    producer.produce(scene.name, b"forwarded")
    producer.flush(60)
    scene.expect("+@-0 holds 0..4")


def watch_table(scene: Scene) -> None:
    """Adds the fact `table has N rows`, from the newest metadata file in the store, and whether Ottla reports it as stopped."""

    def probe() -> Iterator[str]:
        files = sorted(scene.session.home("tables").glob(f"**/{scene.name}*/**/*.metadata.json"), key=lambda file: file.stat().st_mtime_ns)
        for file in files[-1:]:
            yield f"table has {([0] + re.findall(r'total-records": ?"(\d+)', file.read_text(encoding='utf-8')))[-1]} rows"
        if ",stopped," in scene.ottla("table list -o csv").output.partition(scene.name)[2].partition("\n")[0]:
            yield "table is stopped"

    scene.probes.append(probe)


def extra_broker(scene: Scene) -> None:
    """Starts another broker, as `EXTRA`."""
    session = scene.session
    node = scene.words["EXTRA"] = str(next(scene.stage.broker_ids))
    kept = [line for line in (session.directory / "1.properties").read_text(encoding="utf-8").splitlines() if not re.match(r"node.id|log.dirs|listeners|ottla.\w+.listener", line)]
    own = ["process.roles=broker", f"node.id={node}", f"log.dirs=data-{node}", session.localize(f"listeners=CLIENTS://localhost:{9100 + int(node)}")]
    (session.directory / f"{node}.properties").write_text("\n".join([*kept, *own, ""]), encoding="utf-8")
    start_extra(scene)
    scene.cleanup.callback(scene.ottla, "broker forget EXTRA --force --yes")
    scene.cleanup.callback(stop_extra, scene)


def start_extra(scene: Scene) -> None:
    scene.brokers.append(scene.session.start(scene.expand("ottla serve -c EXTRA.properties")).expect(READY))


def stop_extra(scene: Scene) -> None:
    while scene.brokers:
        scene.brokers.pop().stop()


def is_observer(scene: Scene) -> None:
    def observers() -> list[int]:
        return [each["replica_id"] for each in scene.witness.admin.describe_metadata_quorum()["topics"][0]["partitions"][0]["observers"]]

    wait_for(lambda: 3 in observers(), lambda: "node 3 among the observers")


def watch_strays(scene: Scene) -> None:
    scene.probes.append(lambda: ["stray log" for _ in (scene.session.directory / scene.expand("data-EXTRA")).glob("*-stray")])


def damage(scene: Scene) -> None:
    """Corrupts the second of three batches in a closed segment, and adds the fact `damage` while it is on disk."""
    (scene.session.directory / "large.txt").write_text("x" * 300_000, encoding="utf-8")
    scene.play(["topic create @ --set segment.bytes=1MiB --replicas 1", *["produce @ --whole-file large.txt -z none"] * 4])
    segment = next(scene.session.directory.glob(f"data-*/{scene.name}-0/{0:020}.log"))
    with segment.open("r+b") as file:
        file.seek(450_000)
        file.write(b"damage")
    scene.probes.append(lambda: ["damage"] if b"damage" in segment.read_bytes() else [])
    wait_for(lambda: "would skip" in scene.ottla("partition skip-damaged @ --dry-run").output, lambda: "the scrubber")


def unknown_object(scene: Scene) -> None:
    """Puts a segment of a topic that the cluster has never had into tiered storage, and adds the fact `unknown object`."""
    scene.play(["topic create @-tiered --set remote.storage.enable=true", "+topic @-tiered"])
    wait_for((scene.session.home("remote") / "ottla-cluster-id").exists, lambda: "the brokers to claim the store")
    directory = scene.session.home("remote") / f"{scene.name}-{'A' * 21}Q/0"
    directory.mkdir(parents=True)
    (directory / f"{0:020}-{'B' * 21}Q.log").write_bytes(b"records")
    scene.probes.append(lambda: ["unknown object" for _ in directory.glob("*.log")])
