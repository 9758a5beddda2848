"""Generates the manual's list of the commands that need Ottla from verbs.txt, and checks that file against Apache Kafka."""

import os
import re
from pathlib import Path

from tests.distribution.docs.pages import ROOT
from tests.distribution.docs.session import Failure, Session
from tests.distribution.docs.usage import Command
from tests.support.nodes import kafka_home

PAGE = ROOT / "docs/commands.md"
KAFKA = """process.roles=broker,controller
node.id=1
log.dirs=data
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=localhost:9093
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
"""


def entries() -> list[tuple[str, str, str]]:
    """Returns the kind, the command and the expected message of each line of verbs.txt."""
    text = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8")
    return [(kind, f"ottla {line}", message) for kind, line, message in re.findall(r"^(any|ottla|local) +(.*?)(?: +=> (.*))?$", text, re.MULTILINE)]


def check_list(root: Command) -> list[str]:
    """Reports verbs that verbs.txt omits, and a stale list in the manual. With `UPDATE` set, rewrites the list instead."""
    lines = entries()

    def kinds(command: Command) -> set[str]:
        return {kind for kind, line, _ in lines if f"{line} ".startswith(f"{command.name} ")}

    def needing_ottla(command: Command) -> list[str]:
        if kinds(command) == {"ottla"}:
            return [command.name.removeprefix("ottla ")]
        return [name for each in command.subcommands.values() for name in needing_ottla(each)]

    problems = [f"add `{command.name}` to tests/distribution/docs/verbs.txt" for command in root.walk() if not kinds(command)]
    listing = ", ".join(f"`{name}`" for name in sorted(needing_ottla(root)))
    before, marker, rest = re.split(r"(<!-- Generated .*\n)", PAGE.read_text(encoding="utf-8"))
    shown, after = rest.split("\n", 1)
    if os.environ.get("UPDATE"):
        PAGE.write_text(f"{before}{marker}{listing}\n{after}", encoding="utf-8")
    elif shown != listing:
        problems.append("docs/commands.md differs from tests/distribution/docs/verbs.txt; run `UPDATE=1 bash tests/run.sh manual`")
    return problems


def verbs_on_kafka(s: Session) -> None:
    (s.directory / "kafka").symlink_to(kafka_home())
    (s.directory / "kafka.properties").write_text(s.localize(KAFKA), encoding="utf-8")
    s.run('kafka/bin/kafka-storage.sh format --standalone -c kafka.properties --cluster-id="$(ottla storage random-uuid)"')
    s.start("kafka/bin/kafka-server-start.sh kafka.properties")
    s.start("ottla serve --data-dir source", environment={"KAFKA_LISTENERS": s.localize("PLAINTEXT://host-2:9092")})
    s.retry("ottla cluster health; ottla cluster health -b host-2:9092")
    s.run("""ottla topic create old -b host-2:9092; ottla produce old --value 1 -b host-2:9092; echo '"int"' > s.avsc""")
    problems = []
    for kind, line, message in entries():
        if kind != "local":
            output = s.run(f"{line} && echo succeeded")
            if not re.search(message or ("succeeded" if kind == "any" else "Ottla"), output):
                problems.append(f"$ {line}\n{output}")
    if problems:
        raise Failure("\n".join(problems))
