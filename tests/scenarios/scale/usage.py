"""Measures the resource usage of the nodes, across their restarts."""

import os
import re
import subprocess
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

MIB = 1 << 20
RUSAGE_BLOCK_BYTES = 512


@dataclass
class Usage:
    cpu_seconds: float = 0
    # Bytes written to storage, as the kernel counts them: in whole pages, and none on tmpfs.
    written_bytes: int = 0
    # Highest resident memory of each node, in bytes.
    peaks: dict[int, int] = field(default_factory=dict)

    def add_peak(self, node: int, size: int) -> None:
        self.peaks[node] = max(self.peaks.get(node, 0), size)

    def costs(self) -> dict[str, float]:
        return {"CPU": self.cpu_seconds, "peak memory": sum(self.peaks.values()), "written bytes": self.written_bytes}

    def __str__(self) -> str:
        return f"CPU {self.cpu_seconds:,.1f} s, peak memory {sum(self.peaks.values()) / MIB:,.0f} MiB, written {self.written_bytes / MIB:,.1f} MiB"


def total(phases: Collection[Usage]) -> Usage:
    result = Usage(sum(phase.cpu_seconds for phase in phases), sum(phase.written_bytes for phase in phases))
    for phase in phases:
        for node, size in phase.peaks.items():
            result.add_peak(node, size)
    return result


def proc_field(pid: int, file: str, name: str) -> int:
    """Returns a number from `/proc/PID/FILE`, or 0 if it is absent. An exiting process has no memory fields."""
    match = re.search(rf"^{name}:\s*(\d+)", Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)
    return int(match[1]) if match else 0


class Meter:
    def __init__(self, processes: Mapping[int, subprocess.Popen[bytes]]) -> None:
        self.processes = processes
        self.phase = Usage()
        # CPU seconds and written bytes of each process that are already part of a phase.
        self.counted: dict[subprocess.Popen[bytes], tuple[float, int]] = {}

    def sample_memory(self, node: int) -> None:
        # `ru_maxrss` would include the memory of this program, from before the child's exec.
        self.phase.add_peak(node, proc_field(self.processes[node].pid, "status", "VmHWM") * 1024)

    def count(self, process: subprocess.Popen[bytes], cpu_seconds: float, written_bytes: int) -> None:
        counted_seconds, counted_bytes = self.counted.get(process, (0, 0))
        self.phase.cpu_seconds += cpu_seconds - counted_seconds
        self.phase.written_bytes += written_bytes - counted_bytes
        self.counted[process] = cpu_seconds, written_bytes

    def try_reap(self, node: int) -> bool:
        """Returns whether the node has exited. Unlike `Popen.poll`, this counts its usage up to the exit."""
        process = self.processes[node]
        if process.returncode is None:
            self.sample_memory(node)
            pid, status, usage = os.wait4(process.pid, os.WNOHANG)
            if pid:
                process.returncode = os.waitstatus_to_exitcode(status)
                self.count(process, usage.ru_utime + usage.ru_stime, usage.ru_oublock * RUSAGE_BLOCK_BYTES)
        return process.returncode is not None

    def end_phase(self) -> Usage:
        """Returns the usage since the previous call."""
        for node, process in self.processes.items():
            if not self.try_reap(node):
                user, system = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()[11:13]
                self.count(process, (int(user) + int(system)) / os.sysconf("SC_CLK_TCK"), proc_field(process.pid, "io", "write_bytes"))
                Path(f"/proc/{process.pid}/clear_refs").write_text("5")  # resets VmHWM
        ended, self.phase = self.phase, Usage()
        return ended
