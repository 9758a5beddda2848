"""Runs the steps of the release check that have not yet passed on this code."""

import argparse
import contextlib
import hashlib
import os
import re
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

# Git pathspecs.
NOT_CODE = [":!*.md"]
PASSED = "passed"


@dataclass(frozen=True)
class Step:
    name: str
    command: str
    """A Bash script. Its environment has CODE_HASH."""
    success: str = ""
    """A pattern that the output must have, for a command that can succeed without testing anything."""
    needs: Step | None = None
    """An earlier step that must have passed. Choosing this step chooses that one too."""

    def is_named(self, name: str) -> bool:
        return f"{self.name}-".startswith(f"{name}-")

    def outcome(self, exit_code: int, output: str) -> str:
        if exit_code != 0:
            return "failed"
        is_complete = re.search(self.success, output, re.MULTILINE) and not re.search("^SKIPPED: ", output, re.MULTILINE)
        return PASSED if is_complete else "skipped"


@dataclass(frozen=True)
class Check:
    root: Path
    results: Path
    """Has the log of each attempt, as CODE_HASH/STEP.TIME.OUTCOME.log. These names are the only state."""
    steps: list[Step]

    def code_hash(self) -> str:
        """Hashes the files as they are on disk, so that a commit changes nothing."""
        listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *NOT_CODE], cwd=self.root)
        digest = hashlib.sha256()
        for name in sorted(set(listing.split(b"\0"))):
            path = self.root / os.fsdecode(name)
            if path.is_file():
                digest.update(name + bytes([0, os.access(path, os.X_OK)]) + hashlib.sha256(path.read_bytes()).digest())
        return digest.hexdigest()[:16]

    def outcomes(self, step: Step, code: str) -> list[str]:
        return [log.name.split(".")[-2] for log in sorted((self.results / code).glob(f"{step.name}.*.*.log"))]

    def execute(self, step: Step, code: str, log: Path) -> int:
        command, environment = ["bash", "-euc", step.command], os.environ | {"CODE_HASH": code}
        with (
            log.open("wb") as file,
            subprocess.Popen(command, cwd=self.root, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True) as child,
        ):
            try:
                return child.wait()
            except SystemExit:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(child.pid, signal.SIGTERM)
                raise

    def run(self, step: Step, code: str) -> None:
        started, attempt = time.monotonic(), f"{step.name}.{time.time_ns()}"
        log = self.results / code / f"{attempt}.unfinished.log"
        log.parent.mkdir(parents=True, exist_ok=True)
        print(f"== {step.name}: {log}", flush=True)
        exit_code = self.execute(step, code, log)
        output = log.read_text(errors="replace")
        outcome = step.outcome(exit_code, output)
        if outcome != PASSED:
            print(*output.splitlines()[-30:], sep="\n")
        print(f"{step.name} {outcome} after {time.monotonic() - started:.0f} s", flush=True)
        if self.code_hash() != code:
            sys.exit(f"the code changed during {step.name}, so that result does not count; see `git status`, and run the check again")
        log.rename(log.with_name(f"{attempt}.{outcome}.log"))

    def main(self, arguments: list[str]) -> int:
        """Returns 0 if all chosen steps have passed."""
        parser = argparse.ArgumentParser(prog="python3 -m tests.release", description=__doc__)
        parser.add_argument("names", nargs="*", metavar="STEP", help="a step such as wide-upgrade, or a group such as wide; default: all")
        parser.add_argument("--status", action="store_true", help="list the steps with the outcome of each attempt, and run nothing")
        options = parser.parse_args(arguments)
        for name in options.names:
            if not any(step.is_named(name) for step in self.steps):
                parser.error(f"there is no step {name}; --status lists them")
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            # Under nohup, SIGHUP must stay ignored.
            if signal.getsignal(number) != signal.SIG_IGN:
                signal.signal(number, lambda *_: sys.exit("interrupted; run the same command to continue"))

        code = self.code_hash()
        named = [step for step in self.steps if not options.names or any(map(step.is_named, options.names))]
        chosen = [step for step in self.steps if step in named or any(other.needs == step for other in named)]
        for step in chosen:
            is_ready = step.needs is None or PASSED in self.outcomes(step.needs, code)
            if not options.status and is_ready and PASSED not in self.outcomes(step, code):
                self.run(step, code)
        print(f"== results in {self.results / code}")
        for step in chosen:
            print(f"{step.name:<22}{', '.join(self.outcomes(step, code)) or 'not run'}")
        left = {step for step in self.steps if PASSED not in self.outcomes(step, code)}
        print(f"{len(left)} of {len(self.steps)} steps have yet to pass" if left else "the release check has passed")
        return 0 if left.isdisjoint(chosen) else 1
