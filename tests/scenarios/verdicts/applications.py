"""Generates applications from a seed. Whether each is healthy, and what is wrong with it, is known by construction."""

import random
from collections.abc import Callable
from dataclasses import asdict, dataclass, field, replace
from itertools import pairwise

LIBRARIES = ["java", "librdkafka", "kafkajs", "franz-go", "kafka-python"]
HAS_CONSUMER_PROTOCOL = {"java", "librdkafka", "franz-go"}
# These let an application choose max.poll.interval.ms, and assign partitions while it commits to a group.
HAS_JAVA_API = {"java", "librdkafka", "kafka-python"}
NEVER_MS = 86_400_000
# When a fault begins, unless the application has it from the start.
ONSET_S = 60


@dataclass(frozen=True)
class Member:
    """One consumer. The programs read it as a line of `key=value` pairs."""

    group: str
    topic: str
    client: str
    protocol: str
    # auto, record, poll, interval or never.
    commit: str
    interval_ms: int = 30_000
    commits_until_ms: int = NEVER_MS
    # Records per poll, and the time that each takes.
    batch: int = 50
    work_ms: int = 0
    poll_interval_ms: int = 300_000
    # It pauses a partition until the next record has this age.
    delay_ms: int = 0
    # What it does with a value that starts with `poison`: retry, restart, pause or hang.
    on_poison: str = "none"
    assigns: int = 0
    start_ms: int = 0
    stop_ms: int = NEVER_MS

    def line(self) -> str:
        return " ".join(f"{key}={value}" for key, value in asdict(self).items())


@dataclass
class Application:
    name: str
    library: str
    behaviour: str
    members: list[Member]
    partitions: int
    replicas: int
    # plain, compacted or transactional.
    topic_kind: str
    # The age of each record's timestamp when it is written.
    event_age_s: int
    duration_s: int
    is_faulty: bool = False
    backlog: int = 0
    # The producer writes one record at this interval, to each partition in turn.
    period_s: int = 1
    topic_settings: list[str] = field(default_factory=list)
    # From this second on, the producer writes one poison record, only poison, only aborted transactions, or a single transaction.
    poison_at_s: int | None = None
    outage_from_s: int | None = None
    aborts_from_s: int | None = None
    long_transaction_from_s: int | None = None
    killed_at_s: int | None = None
    # The claims of judge.py that are true of it.
    true_claims: list[str] = field(default_factory=list)
    # The partition and offset of the poison record, once it is written.
    poison: tuple[int, int] | None = None

    def change(self, **changes: object) -> None:
        self.members = [replace(member, **changes) for member in self.members]  # type: ignore[arg-type]

    def __str__(self) -> str:
        first = self.members[0]
        shape = f"{self.partitions} partitions, {self.topic_kind}, event age {self.event_age_s} s"
        return f"{self.name}: {self.behaviour}, {self.library}, {first.protocol}, commit {first.commit}, {shape}"


Behaviour = Callable[[Application, random.Random], None]


def steady(app: Application, rng: random.Random) -> None:
    app.period_s = rng.choice([1, 1, 45])


def backlog(app: Application, rng: random.Random) -> None:
    app.change(work_ms=rng.choice([100, 300]))
    app.backlog = app.duration_s * rng.choice([600, 1200]) // app.members[0].work_ms


def long_polls(app: Application, rng: random.Random) -> None:
    """Takes over two minutes for each poll of a backlog."""
    app.change(batch=100, work_ms=rng.choice([1300, 2000]), commit=rng.choice(["auto", "poll"]))
    app.backlog = app.duration_s
    app.period_s = 10


def rare_commits(app: Application, rng: random.Random) -> None:
    """A sink that commits every 15 minutes. An earlier run has left its offsets."""
    first = replace(app.members[0], commit="poll", stop_ms=20_000)
    app.members = [first, replace(app.members[0], commit="interval", interval_ms=900_000, start_ms=25_000)]
    app.period_s = rng.choice([1, 100])


def never_commits(app: Application, rng: random.Random) -> None:
    app.change(commit="never")
    app.period_s = rng.choice([1, 100])


def retry_topic(app: Application, rng: random.Random) -> None:
    app.change(delay_ms=(app.event_age_s + rng.choice([150, 700])) * 1000, commit=rng.choice(["record", "poll"]))
    app.period_s = rng.choice([1, 45])
    app.backlog = 4


def batch_job(app: Application, rng: random.Random) -> None:
    app.change(stop_ms=rng.choice([20_000, 60_000]))
    app.backlog = 100


def leftover(app: Application, rng: random.Random) -> None:
    """Somebody has looked at a few records of a topic whose retention will soon delete the others."""
    app.change(stop_ms=20_000, work_ms=500, batch=5, commit="record")
    app.backlog = 500
    app.topic_settings = [f"retention.ms={rng.choice([1500, 2400]) * 1000}"]


def deployments(app: Application, rng: random.Random) -> None:
    """Three members are replaced twice, one after the other."""
    ends = [[0, 60_000 + 15_000 * number, 170_000 + 15_000 * number, NEVER_MS] for number in range(3)]
    shared = rng.random() < 0.5
    first = app.members[0]
    app.members = [
        replace(first, client=first.client if shared else f"{first.client}-{number}", start_ms=start + 2000, stop_ms=stop)
        for number, times in enumerate(ends)
        for start, stop in pairwise(times)
    ]


def long_transaction(app: Application, rng: random.Random) -> None:
    app.topic_kind = "transactional"
    app.long_transaction_from_s = rng.choice([30, ONSET_S])


def aborted_tail(app: Application, rng: random.Random) -> None:
    app.topic_kind = "transactional"
    app.aborts_from_s = rng.choice([30, ONSET_S])


def assigns(app: Application, rng: random.Random) -> None:
    """Like Flink, it assigns its partitions itself, and commits at checkpoints."""
    app.library = rng.choice(sorted(HAS_JAVA_API))
    app.change(assigns=1, protocol="classic", commit="interval", interval_ms=rng.choice([60_000, 200_000]))


def poisoned(app: Application, rng: random.Random, reaction: str) -> None:
    app.change(on_poison=reaction)
    app.poison_at_s = rng.choice([0, ONSET_S, ONSET_S])
    # The other partitions of an application that retries in place may starve.
    app.true_claims = ["fails", "repeats", "left out", "stopped processing", "behind"]


def poison_retried(app: Application, rng: random.Random) -> None:
    poisoned(app, rng, "retry")
    if app.library == "kafkajs":
        app.true_claims += ["rebalances", "no members"]


def poison_crashes(app: Application, rng: random.Random) -> None:
    poisoned(app, rng, "restart")
    app.true_claims += ["rebalances", "no members"]


def poison_paused(app: Application, rng: random.Random) -> None:
    poisoned(app, rng, "pause")
    app.true_claims = ["left out"] if app.partitions > 1 else ["stopped processing"]


def hangs(app: Application, rng: random.Random) -> None:
    poisoned(app, rng, "hang")
    app.poison_at_s = ONSET_S
    app.true_claims = ["stopped processing", "no members"]


def outage(app: Application, rng: random.Random) -> None:
    """A dependency is down, so every record fails."""
    app.change(on_poison=rng.choice(["retry", "pause"]))
    app.outage_from_s = ONSET_S
    app.true_claims = ["repeats", "stopped processing"] + (["rebalances", "no members"] if app.library == "kafkajs" else [])


def killed(app: Application, rng: random.Random) -> None:
    app.killed_at_s = rng.choice([40, ONSET_S])
    app.true_claims = ["no members"]


def too_slow(app: Application, rng: random.Random) -> None:
    app.change(work_ms=rng.choice([2500, 5000]), batch=2, commit=rng.choice(["auto", "record", "poll"]))
    app.true_claims = ["behind"]


def overruns_poll_interval(app: Application, rng: random.Random) -> None:
    app.library = rng.choice(sorted(HAS_JAVA_API))
    healthy = replace(app.members[0], client=f"other-{app.name}", protocol="classic")
    app.members = [replace(healthy, client=app.members[0].client, poll_interval_ms=10_000, work_ms=14_000, batch=1), healthy]
    app.partitions = 4
    app.true_claims = ["rebalances", "repeats", "behind", "refused commits"]


def stops_committing(app: Application, rng: random.Random) -> None:
    app.change(commit=rng.choice(["record", "poll"]), commits_until_ms=ONSET_S * 1000)


HEALTHY: list[Behaviour] = [
    steady, backlog, long_polls, rare_commits, never_commits, retry_topic, batch_job, leftover, deployments, long_transaction, aborted_tail, assigns
]  # fmt: skip
FAULTY: list[Behaviour] = [poison_retried, poison_crashes, poison_paused, hangs, outage, killed, too_slow, overruns_poll_interval, stops_committing]


def generate(seed: int, count: int, duration_s: int) -> list[Application]:
    """Returns `count` applications, which take the behaviours in turn. A run of under 14 minutes has only old event times."""
    rng = random.Random(seed)
    behaviours = HEALTHY + FAULTY
    applications = []
    for number in range(count):
        behaviour = behaviours[number % len(behaviours)]
        name = f"app{number:03}"
        library = rng.choice(LIBRARIES)
        protocol = rng.choice(["classic", "consumer"]) if library in HAS_CONSUMER_PROTOCOL else "classic"
        app = Application(
            name=name,
            library=library,
            behaviour=behaviour.__name__,
            members=[Member(group=name, topic=name, client=f"worker-{name}", protocol=protocol, commit=rng.choice(["auto", "record", "poll", "interval"]))],
            partitions=rng.choice([1, 4]),
            replicas=rng.choice([1, 1, 3]),
            topic_kind=rng.choice(["plain", "plain", "compacted", "transactional"]),
            event_age_s=rng.choice([0, 1200]) if duration_s >= 840 else 1200,
            duration_s=duration_s,
            is_faulty=behaviour in FAULTY,
        )
        behaviour(app, rng)
        applications.append(app)
    return applications
