"""Commands, background threads and waiting. A failure in any thread ends the current wait."""

import subprocess
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
TIMEOUT_SECONDS = 600

Json = dict[str, Any]
_failures: list[str] = []


def say(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text)


def run(*command: str | Path) -> str:
    """Returns the output of a command that must succeed."""
    result = attempt(*command)
    assert result.returncode == 0, f"failed to run {' '.join(map(str, command))}:\n{result.stdout}"
    return result.stdout


def attempt(*command: str | Path) -> subprocess.CompletedProcess[str]:
    """Runs a command to its end, with both of its outputs in `stdout`."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            while True:
                try:
                    output, _ = process.communicate(timeout=0.5)
                    return subprocess.CompletedProcess(command, process.returncode, output)
                except subprocess.TimeoutExpired:
                    raise_background_failure()
        finally:
            process.kill()


def daemon(log: Path, *command: str | Path) -> None:
    """Starts a program that must run until the end of the PID namespace."""
    with log.open("w") as output:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)

    def watch() -> None:
        code = process.wait()
        raise RuntimeError(f"{command[0]} exited with {code}:\n{log.read_text()[-2000:]}")

    background(watch)


def background(task: Callable[[], object]) -> threading.Thread:
    def guarded() -> None:
        try:
            task()
        except Exception:  # noqa: BLE001
            _failures.append(traceback.format_exc())

    thread = threading.Thread(target=guarded, daemon=True)
    thread.start()
    return thread


def repeat(task: Callable[[], object]) -> None:
    """Runs a reconciliation in the background, five times a second."""

    def loop() -> None:
        while True:
            task()
            time.sleep(0.2)

    background(loop)


def raise_background_failure() -> None:
    if _failures and threading.current_thread() is threading.main_thread():
        raise RuntimeError(f"a background thread failed:\n{_failures[0]}")


def until[T](what: str, condition: Callable[[], T | None], pause_seconds: float = 0.3) -> T:
    """Returns the first true value of `condition`."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (value := condition()):
        raise_background_failure()
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(pause_seconds)
    return value
