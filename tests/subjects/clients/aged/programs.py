"""Runs reader programs and collects their output.

A reader program takes `BOOTSTRAP CONSUMER...`, where a consumer is `NAME,ISOLATION,TOPIC:OFFSET,...` and offset -2 is the log start. It runs
all consumers at once, with default settings, until it is killed. It exits on any error that its client reports, and prints:

    record NAME TOPIC OFFSET KEY VALUE      a tombstone has the value NULL
    position NAME TOPIC OFFSET              if the client has a position
"""

import os
import subprocess
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from .writer import Record

CACHE = Path(os.environ.get("OTTLA_CACHE", Path.home() / ".cache/ottla"))


@dataclass(frozen=True)
class Consumer:
    name: str
    isolation: str
    offsets: dict[str, int]

    def __str__(self) -> str:
        return ",".join([self.name, self.isolation, *(f"{topic}:{offset}" for topic, offset in self.offsets.items())])


@dataclass(frozen=True)
class Command:
    words: Sequence[str | Path]
    # Converts a line of a third-party tool to the format of a reader program.
    translate: Callable[[str], str] = str


class Programs:
    """Running commands, which are killed when `stack` closes. Records and positions are keyed by consumer name and topic."""

    def __init__(self, commands: list[Command], directory: Path, stack: ExitStack) -> None:
        self.records: defaultdict[tuple[str, str], list[Record]] = defaultdict(list)
        self.positions: dict[tuple[str, str], int] = {}
        self.other_lines: list[str] = []
        self._running = []
        environment = os.environ | {"NODE_PATH": str(CACHE / "node/node_modules"), "KAFKA_OPTS": f"-Djava.io.tmpdir={directory}"}
        for number, command in enumerate(commands):
            path = directory / f"reader-{number}.log"
            with path.open("ab") as output:
                process = subprocess.Popen(command.words, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment)
            stack.callback(process.wait)
            stack.callback(process.kill)
            self._running.append((command, process, stack.enter_context(path.open("rb"))))

    def collect(self) -> None:
        """Reads the new complete lines, and fails if a program has exited."""
        for command, process, output in self._running:
            code = process.poll()
            *lines, incomplete = output.read().split(b"\n")
            output.seek(-len(incomplete), os.SEEK_CUR)
            for line in lines:
                self._parse(command.translate(line.decode(errors="replace")))
            assert code is None, "\n".join([f"the program exited with {code}:", *self.other_lines[-20:]])

    def _parse(self, line: str) -> None:
        match line.split(" "):
            case ["record", name, topic, offset, key, value]:
                self.records[name, topic].append(Record(int(offset), key, value))
            case ["position", name, topic, offset]:
                self.positions[name, topic] = int(offset)
            case _:
                self.other_lines.append(line)
