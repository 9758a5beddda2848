"""Keeps hard links to the containers' logs, which the kubelet deletes with their pods."""

import contextlib
from pathlib import Path

from tests.distribution.kubernetes.support import repeat


class PodLogs:
    def __init__(self, source: Path, target: Path) -> None:
        self._source, self._target = source, target
        repeat(self._link)

    def read(self) -> dict[str, str]:
        """Returns the logs of all nodes that have run, by file name."""
        return {path.name: path.read_text() for path in self._target.glob("default_ottla-[0-9]*")}

    def _link(self) -> None:
        with contextlib.suppress(FileNotFoundError):
            for log in self._source.glob("*/*/*.log"):
                link = self._target / f"{log.parents[1].name}.{log.name}"
                if not link.exists():
                    link.hardlink_to(log)
