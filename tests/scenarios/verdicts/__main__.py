"""Runs generated applications with real clients, and scores what `ottla doctor` says about them. See docs/development/testing.md."""

import argparse
import json
import os
import re
import subprocess
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import zstandard
from confluent_kafka import Producer

from tests.support.nodes import Cluster, kafka_home, run_and_exit

from . import judge
from .applications import Application, generate
from .judge import Finding
from .producers import TIMEOUT_S, Source

PROGRAMS = Path(__file__).with_name("programs")
CACHE = Path(os.environ.get("OTTLA_CACHE", Path.home() / ".cache/ottla"))
EXAMINATION_S = 20
# A faulty application counts as named if one of this many final examinations names its client.
FINAL_EXAMINATIONS = 3
WARNED_SHARE_MAX = 0.02
NAMED_SHARE_MIN = 0.85

Examination = dict[str, set[Finding]]


def start_program(cluster: Cluster, name: str, applications: list[Application], running: ExitStack) -> subprocess.Popen[bytes]:
    """Starts the members of applications that use one library, in one process."""
    members = cluster.dir / f"{name}.members"
    members.write_text("".join(f"{member.line()}\n" for app in applications for member in app.members))
    library = applications[0].library
    commands: dict[str, list[str | Path]] = {
        "java": ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{kafka_home()}/lib/*", PROGRAMS / "Consumers.java"],
        "kafkajs": ["node", PROGRAMS / "consumers.js"],
        "franz-go": [CACHE / "go/bin/verdicts"],
    }
    command = commands.get(library, [sys.executable, PROGRAMS / "consumers.py", library])
    environment = os.environ | {"NODE_PATH": str(CACHE / "node/node_modules")}
    with open(cluster.dir / f"{name}.log", "wb") as log:
        process = subprocess.Popen([*command, cluster.bootstrap, members], env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    running.callback(process.wait)
    running.callback(process.kill)
    return process


def create_topic(cluster: Cluster, app: Application) -> None:
    compaction = ["cleanup.policy=compact", "segment.ms=30000", "min.cleanable.dirty.ratio=0.1"] if app.topic_kind == "compacted" else []
    settings = [f"--set={it}" for it in compaction + app.topic_settings]
    done = cluster.run_ottla("topic", "create", app.name, "--partitions", str(app.partitions), "--replicas", str(app.replicas), *settings)
    assert done.returncode == 0, done.stderr


def examine(cluster: Cluster) -> Examination:
    """Returns the findings by the application that they name. The others are under the empty name."""
    findings: Examination = defaultdict(set)
    for item in json.loads(cluster.run_ottla("doctor", "-o", "json").stdout)["items"]:
        name = re.search(r"app\d{3}", item["finding"])
        findings[name[0] if name else ""].add(Finding(item["severity"], item["finding"], item["remedy"]))
    return findings


def play(cluster: Cluster, applications: list[Application], duration_s: int) -> list[Examination]:
    shared = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": "source", "log_level": 0, "linger.ms": 50})
    with ThreadPoolExecutor(len(applications) + 2) as pool, ExitStack() as running:
        for app in applications:
            create_topic(cluster, app)
        sources = list(pool.map(lambda app: Source(app, cluster.bootstrap, shared), applications))
        for source in sources:
            source.write_backlog()
        assert shared.flush(TIMEOUT_S) == 0
        by_process = defaultdict(list)
        for app in applications:
            by_process[app.name if app.killed_at_s else app.library].append(app)
        processes = {name: start_program(cluster, name, together, running) for name, together in by_process.items()}
        started = time.monotonic()

        def sleep_until(second: int) -> None:
            time.sleep(max(0, started + second - time.monotonic()))

        def produce(source: Source) -> None:
            for second in range(duration_s + EXAMINATION_S):
                sleep_until(second)
                source.tick(second)
                if second == source.app.killed_at_s:
                    processes[source.app.name].kill()

        producing = [pool.submit(produce, source) for source in sources]
        examinations = []
        for second in range(EXAMINATION_S, duration_s + 1, EXAMINATION_S):
            sleep_until(second)
            examinations.append(examine(cluster))
        for future in producing:
            future.result()
        exits = {name: process.returncode for name, process in processes.items() if process.poll() and not by_process[name][0].killed_at_s}
        assert not exits, f"programs have failed: {exits}"
    failures = [line for name in by_process for line in (cluster.dir / f"{name}.log").read_text().splitlines() if line.startswith("failed ")]
    assert not failures, f"applications have failed by accident: {failures}"
    return examinations


def score(applications: list[Application], examinations: list[Examination]) -> bool:
    """Prints each application's last findings and the totals. Returns whether they meet the aims."""
    counts: dict[str, int] = defaultdict(int)
    for app in applications:
        ever = [finding for examination in examinations for finding in examination[app.name]]
        final = {finding for examination in examinations[-FINAL_EXAMINATIONS:] for finding in examination[app.name]}
        warnings = [finding for finding in ever if finding.severity != "note"]
        faults = {
            "harmful remedy": [finding for finding in ever if judge.is_harmful(finding)],
            "wrong cause": [finding for finding in ever if judge.is_wrong(app, finding)],
            "false warning": [] if app.is_faulty else warnings,
        }
        outcomes = {
            "healthy": not app.is_faulty,
            "healthy with a note": not app.is_faulty and bool(ever) and not warnings,
            "faulty": app.is_faulty,
            "named": app.is_faulty and judge.names_client(app, final),
            "named in a warning": app.is_faulty and judge.names_client(app, final & set(warnings)),
        }
        for outcome, holds in [*outcomes.items(), *faults.items()]:
            counts[outcome] += bool(holds)
        print(app, "(NOT NAMED)" if app.is_faulty and not outcomes["named"] else "")
        for finding in examinations[-1][app.name]:
            print(f"    {finding}")
        for fault, findings in faults.items():
            if findings:
                print(f"    {fault.upper()} in {len(findings)} findings, such as {findings[0]}")
    print(*{f"other {finding}" for finding in examinations[-1][""]}, sep="\n")
    print(", ".join(f"{outcome}: {count}" for outcome, count in counts.items()))
    is_safe = not counts["harmful remedy"] and not counts["wrong cause"]
    return is_safe and counts["false warning"] <= WARNED_SHARE_MAX * counts["healthy"] and counts["named"] >= NAMED_SHARE_MIN * counts["faulty"]


def record(cluster: Cluster, applications: list[Application], file: Path) -> None:
    """Writes one line per application: the truth, and the samples that its coordinator has judged."""
    samples = defaultdict(list)
    for node in cluster.nodes:
        for line in cluster.server_log(node).splitlines():
            if "sampled a group" in line:
                sample = json.loads(json.loads(line)["sample"])
                samples[sample["id"]].append(sample)
    truths = [
        {
            "description": str(app),
            "is_faulty": app.is_faulty,
            "client": app.members[0].client,
            "false_claims": judge.false_claims(app),
            "samples": samples[app.name],
        }
        for app in applications
    ]
    file.write_bytes(zstandard.compress("".join(f"{json.dumps(truth)}\n" for truth in truths).encode(), 19))


def test() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--applications", type=int, default=105)
    parser.add_argument("--seconds", type=int, default=900, help="from 840 on, half of the applications have current timestamps")
    parser.add_argument("--record", type=Path, help="write the evidence to this file, for `cargo test -p health replay`; needs a debug build")
    options = parser.parse_args()
    print(f"seed {options.seed}")
    applications = generate(options.seed, options.applications, options.seconds)
    if options.record:
        os.environ["OTTLA_LOG"] = "info,groups::progress=trace"
    with Cluster(3, config={"min.insync.replicas": 1}) as cluster:
        assert cluster.run_ottla("cluster", "health", "--wait", "2m").returncode == 0
        examinations = play(cluster, applications, options.seconds)
        if options.record:
            record(cluster, applications, options.record)
        return score(applications, examinations)


if __name__ == "__main__":
    run_and_exit(test)
