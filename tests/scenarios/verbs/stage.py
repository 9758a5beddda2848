"""The clusters of the test, and the scene in which one scenario plays."""

import contextlib
import hashlib
import itertools
import re
import shlex
import subprocess
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from kafka.admin import (
    ACL,
    ACLOperation,
    ACLPermissionType,
    ACLResourcePatternType,
    ResourcePattern,
    ResourceType,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from kafka.errors import KafkaError

from tests.distribution.docs.production import client_settings, start_production_cluster
from tests.distribution.docs.session import READY, Failure, Session, Terminal, wait_for
from tests.scenarios.verbs.witness import Witness

ADMIN = "admin"
SOURCE = "host-9:9092"
SOURCE_SETTINGS = {
    "KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "KAFKA_SUPER_USERS": "User:ANONYMOUS",
    "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
}
DECIMAL = '{"type": "record", "name": "R", "fields": [{"name": "n", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}}]}'
FILES = {
    "three.json": '{"n": 1}\n{"n": 2}\n{"n": 3}\n',
    "int.avsc": '"int"',
    "long.avsc": '"long"',
    "string.avsc": '"string"',
    "referrer.avsc": '{"type": "array", "items": "R"}',
    "scale-2.avsc": DECIMAL,
    "scale-4.avsc": DECIMAL.replace("2", "4"),
}

type Step = str | Callable[[Scene], object]


@dataclass(frozen=True)
class Run:
    line: str
    code: int
    output: str

    @property
    def asks(self) -> bool:
        return self.code == 2 and "pass --yes" in self.output

    def __str__(self) -> str:
        return "\n".join([f"  $ ottla {self.line}  # exit {self.code}", *(f"    {line}" for line in self.output.splitlines()[:8])])


class Stage:
    """Three nodes with the production settings, and a single node from which to mirror and import."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.numbers = itertools.count(10)
        self.broker_ids = itertools.count(4)
        for name, text in FILES.items():
            (session.directory / name).write_text(text, encoding="utf-8")
        source = session.start("ottla serve --data-dir source", environment=SOURCE_SETTINGS | {"KAFKA_LISTENERS": session.localize(f"PLAINTEXT://{SOURCE}")})
        tiers = ["remote.log.storage.system.enable=true", f"ottla.remote.storage=file://{session.home('remote')}"]
        # Leaders stay where a scenario has put them, and the scrubber finds damage at once.
        start_production_cluster(session, *tiers, "auto.leader.rebalance.enable=false", "group.initial.rebalance.delay.ms=0", "ottla.scrub.interval.ms=5000")
        source.expect(READY)
        self.witness = Witness(client_settings(session), f"http://{session.address('localhost:8081')}")


class Scene:
    """The resources of one scenario. In commands and facts, `@` stands for the scene's name, and `words` for what its steps have made."""

    def __init__(self, stage: Stage, is_alone: bool) -> None:
        self.stage = stage
        self.session = stage.session
        self.witness = stage.witness
        self.is_alone = is_alone
        self.name = f"scene{next(stage.numbers)}x"
        self.words = {"SOURCE": self.session.address(SOURCE), "CONTROLLER": self.session.address("localhost:39093")}
        self.brokers: list[Terminal] = []
        # Sources of the facts that Kafka's protocol does not show.
        self.probes: list[Callable[[], Iterable[str]]] = []
        self.cleanup = contextlib.ExitStack()
        if is_alone:
            # The next scene moves and counts only its own partitions.
            self.cleanup.callback(self.ottla, "topic delete @ --yes")

    def expand(self, text: str) -> str:
        return re.sub("|".join(self.words), lambda found: self.words[found[0]], re.sub(r"@(?!\d)", self.name, text))

    def settings(self, user: str = ADMIN) -> dict[str, str]:
        return client_settings(self.session, self.expand(user))

    def ottla(self, line: str, user: str = ADMIN) -> Run:
        """Runs a command without a terminal. One that starts with `source` runs in the other cluster."""
        command = self.expand(line.removeprefix("source "))
        settings = {"bootstrap.servers": self.words["SOURCE"]} if line.startswith("source ") else self.settings(user)
        options = [word for setting in settings.items() for word in ("-X", "=".join(setting))]
        directory = self.session.directory
        done = subprocess.run(
            [directory / "bin/ottla", *shlex.split(command), *options],
            cwd=directory,
            env={"XDG_CONFIG_HOME": str(directory / "no-profiles")},
            input="new-secret\n",
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=180,
            check=False,
        )
        return Run(f"{command}  # as {user}", done.returncode, done.stdout)

    def play(self, steps: Iterable[Step]) -> None:
        """Runs commands as the administrator, calls functions, and waits for the facts that start with `+` or `-`."""
        for step in steps:
            if callable(step):
                step(self)
            elif step[0] in "+-":
                self.expect(step)
            elif (run := self.ottla(f"{step} --yes")).code != 0:
                raise Failure(f"a step of the preparation failed\n{run}")
            self.witness.settle()

    def add_user(self, name: str, permissions: Iterable[str]) -> str:
        """Creates a user with permissions such as `Read topic:@`."""
        user = self.expand(name)
        salt = hashlib.sha256(user.encode()).digest()
        self.witness.admin.alter_user_scram_credentials([UserScramCredentialUpsertion(user, ScramMechanism.SCRAM_SHA_512, f"{user}-secret", 4096, salt)])
        acls = []
        for permission in permissions:
            operation, resource = self.expand(permission).split()
            kind, _, on = resource.partition(":")
            pattern = ResourcePattern(ResourceType[kind.upper().replace("-", "_")], on or "kafka-cluster", ACLResourcePatternType.LITERAL)
            acls.append(ACL(f"User:{user}", "*", ACLOperation[re.sub(r"\B([A-Z])", r"_\1", operation).upper()], ACLPermissionType.ALLOW, pattern))
        assert not acls or not self.witness.admin.create_acls(acls)["failed"]
        return user

    def facts(self) -> set[str]:
        """Returns the state of the scene's resources, and that of the nodes if no other scene can change it."""
        witness = self.witness
        found: set[str] = set()
        errors = []

        def read() -> bool:
            try:
                parts = [part(self.name) for part in (witness.topics, witness.settings_of, witness.groups, witness.access, witness.schemas)]
                found.update([*itertools.chain(*parts, witness.nodes() if self.is_alone else [], *(probe() for probe in self.probes))])
            except KafkaError as error:
                errors.append(error)
                return False
            return True

        witness.settle()
        wait_for(read, lambda: f"the state of the cluster: {errors[-1]}")
        return {fact.replace(self.name, "@") for fact in found}

    def expect(self, claims: str) -> None:
        """Waits until a fact matches each `+PATTERN`, and none matches a `-PATTERN`. Semicolons separate them."""

        def holds(claim: str, facts: set[str]) -> bool:
            pattern = self.expand(claim[1:]).replace(self.name, "@")
            return any(re.fullmatch(pattern, fact) for fact in facts) == (claim[0] == "+")

        def all_hold() -> bool:
            facts = self.facts()
            return all(holds(claim, facts) for claim in claims.split("; "))

        wait_for(all_hold, lambda: f"{claims}, among {sorted(self.facts())}")
