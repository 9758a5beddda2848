"""Draws mutants at random, and builds a copy of the checkout that has each behind a switch."""

import json
import os
import random
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from switches import Place, switchable_bodies, with_switches

CARGO_MUTANTS = "27.1.0"
CRATES = ["storage", "replication", "coordinator", "controller", "transactions", "tiering", "mirroring", "tables"]
# Of the controller, only the partition logic is drawn from.
PARTITION_LOGIC = re.compile(
    r"/src/(partition_change|fencing|handovers|commands/(alter_partition|assign_replicas_to_dirs|controlled_shutdown|elect_\w+|\w*fence_brokers?"
    r"|full_log_dirs|hand_over|log_dirs_offline|move_replicas|reassign_partitions|register_broker|restored_broker|undelete_topic))\.rs"
)
# Test doubles, metrics, and the tools for a stopped node.
NOT_SERVING = re.compile(r"/(sim_fs|stopped_dir|collector|counters|monitoring|load_times)[./]|/storage/src/fault\.rs")

ROOT = Path(__file__).resolve().parents[3]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
TREE = TARGET / "mutants"


@dataclass(frozen=True)
class Mutant:
    number: int
    crate: str
    place: Place
    # The file and the change, without a line number.
    description: str
    line: int
    body: str

    @property
    def switch(self) -> str:
        return f"mutant-{self.number}"

    def __str__(self) -> str:
        return f"{self.switch} (line {self.line}) {self.description}"


def list_all() -> list[dict[str, Any]]:
    """Returns what cargo-mutants would try. It depends only on the committed crates, and takes a while, so it is cached."""
    trees = subprocess.check_output(["git", "rev-parse", "HEAD:crates/engine", "HEAD:crates/broker"], cwd=ROOT, text=True).split()
    cache = TARGET / f"mutants-{trees[0][:12]}-{trees[1][:12]}.json"
    if not cache.exists():
        tools = TARGET / "tools"
        subprocess.run(["cargo", "install", "--quiet", "--debug", "--locked", "--root", tools, f"cargo-mutants@{CARGO_MUTANTS}"], check=True)
        packages = [f"--package={crate}" for crate in CRATES]
        cache.write_bytes(subprocess.check_output([tools / "bin/cargo-mutants", "mutants", "--list", "--json", *packages], cwd=ROOT))
    listed = [it for it in json.loads(cache.read_bytes()) if not NOT_SERVING.search(it["file"])]
    return [it for it in listed if it["package"] != "controller" or PARTITION_LOGIC.search(it["file"])]


def mutated(source: str, listed: dict[str, Any]) -> str:
    lines = source.splitlines(keepends=True)
    start, end = (sum(map(len, lines[: at["line"] - 1])) + at["column"] - 1 for at in (listed["span"]["start"], listed["span"]["end"]))
    rest = source[end:]
    if listed["genre"] in ("StructField", "MatchArm"):
        rest = rest.removeprefix(",")
    return str(source[:start] + listed["replacement"] + rest)


def draw(seed: int, count: int) -> list[Mutant]:
    """Returns mutants in random order, at most one in each function."""
    listing = list_all()
    random.Random(seed).shuffle(listing)
    drawn: dict[Place, Mutant] = {}
    for listed in listing:
        file = Path(listed["file"])
        source = (ROOT / file).read_text()
        description = f"{file}: {listed['diff'].splitlines()[1].removeprefix('+++ ')}"
        for start, body in switchable_bodies(source, mutated(source, listed)).items():
            drawn.setdefault((file, start), Mutant(len(drawn), listed["package"], (file, start), description, listed["span"]["start"]["line"], body))
        if len(drawn) == count:
            break
    return list(drawn.values())


def write_tree(mutants: list[Mutant]) -> None:
    """Copies the checkout. A file that would not change keeps its time, so that Cargo does not compile it again."""
    variants = {mutant.place: [(mutant.switch, mutant.body)] for mutant in mutants}
    switched = {file for file, _ in variants}
    for file in map(Path, subprocess.check_output(["git", "ls-files", "-z", "-co", "--exclude-standard"], cwd=ROOT, text=True).split("\0")):
        if (ROOT / file).is_file():
            content, copy = (ROOT / file).read_bytes(), TREE / file
            if file in switched:
                content = with_switches(content.decode(), file, variants).encode()
            if not copy.exists() or copy.read_bytes() != content:
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(content)


def switch_at(span: dict[str, Any]) -> str:
    """Returns the last switch that begins before a compiler error, or an empty string."""
    while span.get("expansion"):
        span = span["expansion"]["span"]
    before = "".join((TREE / span["file_name"]).read_text().splitlines()[: span["line_start"]])
    return str(["", *re.findall(r'"(mutant-\d+)"', before)][-1])


def build(mutants: list[Mutant], arguments: list[str]) -> tuple[list[Mutant], dict[str, Path]]:
    """Builds unit tests, without the mutants that do not compile. Returns the others, and the test program of each crate."""
    rejects = TARGET / "mutants-that-do-not-compile.txt"
    rejects.touch()
    while True:
        known = rejects.read_text().splitlines()
        mutants = [mutant for mutant in mutants if str(mutant) not in known]
        write_tree(mutants)
        command = ["cargo", "test", "--locked", "--lib", "--no-run", "--message-format=json", *arguments]
        built = subprocess.run(command, cwd=TREE, env=os.environ | {"CARGO_TARGET_DIR": str(TARGET)}, stdout=subprocess.PIPE, text=True, check=False)
        events = [json.loads(line) for line in built.stdout.splitlines()]
        if built.returncode == 0:
            return mutants, {event["target"]["name"]: Path(event["executable"]) for event in events if event.get("executable")}
        errors = [event["message"] for event in events if event["reason"] == "compiler-message" and event["message"]["level"] == "error"]
        switches = {switch_at(span) for error in errors for span in error["spans"] if span["is_primary"]}
        rejected = [str(mutant) for mutant in mutants if mutant.switch in switches]
        if not rejected:
            sys.exit("".join(error["rendered"] for error in errors) + "the build fails, and no mutant is the cause")
        rejects.write_text("\n".join(known + rejected))
