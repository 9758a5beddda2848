"""Mounts the model of a cloud volume, `benches/volume`. Needs root, FUSE and a C compiler."""

import contextlib
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from .nodes import ROOT


@contextlib.contextmanager
def mounted_volume(gib: float, latency_ms: float, mb_per_s: float, requests_per_s: float) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as work:
        program = Path(work, "volume")
        subprocess.run(["cc", "-O2", "-o", program, ROOT / "benches/volume/device.c"], check=True)
        command = [ROOT / "benches/volume/mount.sh", program, gib, 1000 * latency_ms, mb_per_s, requests_per_s]
        with subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as script:
            assert script.stdout
            mount_point = script.stdout.readline().strip()
            assert mount_point, "failed to mount a volume"
            yield Path(mount_point)
