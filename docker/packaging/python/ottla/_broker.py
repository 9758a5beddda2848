"""Runs `ottla serve --ephemeral` as a child process."""

from __future__ import annotations

import json
import os
import selectors
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import IO, Any

BINARY = Path(__file__).parent / "bin" / "ottla"
"""The program that the wheel contains."""


class BrokerError(RuntimeError):
    """The broker failed to start, or is not running."""


class Broker:
    """A broker on free loopback ports, whose data is deleted when it stops.

    Use it in a `with` statement, or call `start` and `stop`. It also stops when this process dies.
    """

    def __init__(
        self,
        *,
        topics: Mapping[str, int] | Iterable[str] = (),
        config: Mapping[str, str | int | float | bool] | None = None,
        binary: str | os.PathLike[str] = BINARY,
        timeout: float = 60.0,
    ) -> None:
        """Configures a broker without starting it.

        :param topics: topics to create: names, or names with their numbers of partitions.
        :param config: broker settings, such as `{"auto.create.topics.enable": False}`.
        :param binary: the program to run in place of the wheel's own.
        :param timeout: seconds to wait for the broker to start, and to stop.
        """
        if isinstance(topics, str):
            raise TypeError(f"topics must be a list or a dict, such as [{topics!r}]")
        if isinstance(topics, Mapping):
            topics = [f"{name}:{partitions}" for name, partitions in topics.items()]
        self._command = [os.fspath(binary), "serve", "--ephemeral", "--stop-with-stdin"]
        self._command += [f"--topic={topic}" for topic in topics]
        for key, value in (config or {}).items():
            self._command.append(f"--override={key}={str(value).lower() if isinstance(value, bool) else value}")
        self._timeout = timeout
        self._process: subprocess.Popen[bytes] | None = None
        self._ready: dict[str, Any] = {}
        self._log_file: IO[bytes] | None = None
        self._last_log = ""

    def start(self) -> None:
        """Starts the broker, and returns once clients can use it. Raises `BrokerError` with the broker's own message if that fails."""
        if self._process is not None:
            raise BrokerError("the broker is already running")
        try:
            # Unlike a pipe, a file cannot fill up while nobody reads it.
            self._log_file = tempfile.TemporaryFile()  # noqa: SIM115 - `stop` closes it.
            # In a session of its own, Ctrl-C does not stop the broker before the test's teardown.
            self._process = subprocess.Popen(
                self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log_file, start_new_session=True
            )
            assert self._process.stdout is not None
            self._ready = json.loads(_read_line(self._process.stdout, self._timeout))
        except (OSError, EOFError, ValueError) as error:
            self.stop()
            raise BrokerError(f"failed to start {self._command[0]}: {error}\n{self.log}".strip()) from None
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        """Stops the broker and deletes its data. Does nothing if it is not running."""
        process, self._process = self._process, None
        ready, self._ready = self._ready, {}
        if process is not None:
            with process:
                # Closing stdin is not enough, because a forked child may hold the pipe too.
                process.terminate()
                try:
                    process.wait(self._timeout)
                except subprocess.TimeoutExpired:
                    process.kill()
            if process.returncode < 0 and ready:
                # A broker that was killed could not clean up.
                shutil.rmtree(ready["data_dir"], ignore_errors=True)
        if self._log_file is not None:
            self._last_log = self.log
            self._log_file.close()
            self._log_file = None

    def __enter__(self) -> Broker:  # noqa: PYI034 - `Self` needs Python 3.11.
        self.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    @property
    def bootstrap_servers(self) -> str:
        """`HOST:PORT`, for a client's `bootstrap.servers`."""
        return self._field("kafka")

    @property
    def registry_url(self) -> str:
        """The URL of the schema registry."""
        return self._field("registry")

    @property
    def rest_url(self) -> str:
        """The URL of the HTTP API for records and jobs."""
        return self._field("rest")

    @property
    def console_url(self) -> str:
        """The URL of the web console, for inspecting topics at a breakpoint."""
        return self._field("console")

    @property
    def metrics_url(self) -> str:
        """The URL of the Prometheus metrics."""
        return self._field("metrics")

    @property
    def data_dir(self) -> Path:
        """The temporary data directory."""
        return Path(self._field("data_dir"))

    @property
    def pid(self) -> int:
        """The broker's process id."""
        return int(self._field("pid"))

    @property
    def log(self) -> str:
        """The broker's warnings and errors so far, also after it has stopped. `OTTLA_LOG=info` adds more."""
        if self._log_file is None:
            return self._last_log
        # `pread` leaves the file position alone, which the broker shares.
        descriptor = self._log_file.fileno()
        return os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace")

    def _field(self, name: str) -> str:
        if not self._ready:
            raise BrokerError("the broker is not running; use `with Broker() as broker:`, or call start()")
        if self._ready[name] is None:
            raise BrokerError(f"the {name} listener is disabled by ottla.{name}.listener")
        return str(self._ready[name])


def _read_line(pipe: IO[bytes], timeout: float) -> bytes:
    deadline, line = time.monotonic() + timeout, b""
    with selectors.DefaultSelector() as selector:
        selector.register(pipe, selectors.EVENT_READ)
        while not line.endswith(b"\n"):
            if not selector.select(deadline - time.monotonic()):
                raise TimeoutError(f"not ready after {timeout} seconds")
            if not (read := os.read(pipe.fileno(), 4096)):
                raise EOFError("it exited")
            line += read
    return line
