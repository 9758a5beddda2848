"""Runs the manual's code blocks as a reader would, in a temporary directory and on free loopback ports."""

import contextlib
import os
import re
import shlex
import signal
import subprocess
import termios
import time
from collections.abc import Callable
from pathlib import Path

from tests.distribution.docs.pages import Block
from tests.support.ports import free_port

TIMEOUT_S = 120
READY = "Kafka Server started"
# `host:port` as the manual writes it. Without a host (`://:9092`), it means the node's own.
ADDRESS = re.compile(r"(localhost|127\.0\.0\.1|host-\d|(?<=://)):(\d{4,5})\b")


class Failure(Exception):
    pass


def wait_for(condition: Callable[[], object], describe: Callable[[], str]) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting for {describe()}")
        time.sleep(0.05)


class Keyboard:
    """A pseudo-terminal. Ottla asks for confirmation, and `ottla dev` takes commands, only on a terminal."""

    def __init__(self) -> None:
        self.master, self.device = os.openpty()
        os.set_blocking(self.master, False)
        attributes = termios.tcgetattr(self.device)
        attributes[3] &= ~termios.ECHO
        termios.tcsetattr(self.device, termios.TCSANOW, attributes)
        self.printed = ""

    def type(self, line: str) -> None:
        os.write(self.master, f"{line}\n".encode())

    def drain(self) -> None:
        """Collects what was printed to the terminal, so that the writer does not block."""
        with contextlib.suppress(BlockingIOError):
            self.printed += os.read(self.master, 1 << 16).decode(errors="replace")

    def close(self) -> None:
        os.close(self.master)
        os.close(self.device)


class Terminal:
    """A shell in a process group of its own, with its output in a file."""

    def __init__(self, arguments: list[str], directory: Path, environment: dict[str, str], log: Path) -> None:
        self.log = log
        self.keyboard = Keyboard()
        with log.open("wb") as output:
            self.process = subprocess.Popen(
                ["bash", *arguments],
                cwd=directory,
                env=environment,
                stdin=self.keyboard.device,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )

    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    def expect(self, text: str) -> Terminal:
        """Waits until the output contains `text`. Fails if the process exits first."""
        wait_for(lambda: text in self.output() or self.process.poll() is not None, lambda: f"{text!r} in {self.log}")
        if text not in self.output():
            raise Failure(f"exited with {self.process.returncode} before printing {text!r}:\n{self.output()[-2000:]}")
        return self

    def stop(self) -> None:
        """Presses Ctrl-C, and expects a graceful exit."""
        os.killpg(self.process.pid, signal.SIGINT)
        if self.process.wait(TIMEOUT_S) != 0:
            raise Failure(f"exited with {self.process.returncode} after Ctrl-C:\n{self.output()[-2000:]}")

    def kill(self) -> None:
        """Kills the shell and its background jobs."""
        if self.process.returncode is None:  # Once the process is reaped, its id may belong to another.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class Session:
    """One reader: a shell that keeps its variables between blocks, and more terminals for servers."""

    def __init__(self, binary: Path, directory: Path) -> None:
        self.directory = directory
        self.ports: dict[str, int] = {}
        self.terminals: list[Terminal] = []
        self.blocks_run: set[str] = set()
        self.scripts = 0
        (directory / "bin").mkdir()
        (directory / "bin/ottla").symlink_to(binary)
        inherited = {key: value for key, value in os.environ.items() if not key.startswith(("OTTLA_", "KAFKA_"))}
        # No default address is used: it may belong to a broker that is not this test's.
        self.environment = inherited | {
            "PATH": f"{directory}/bin:{os.environ['PATH']}",
            "XDG_CONFIG_HOME": str(directory / "config"),
            "OTTLA_BROKERS": self.address("localhost:9092"),
            "KAFKA_OTTLA_METRICS_LISTENER": "localhost:0",
            "KAFKA_OTTLA_CONSOLE_LISTENER": "localhost:0",
            "KAFKA_OTTLA_REGISTRY_LISTENER": "localhost:0",
        }
        # The shell is a child of the session leader, which would adopt any terminal that it opens and die with it.
        self.shell = self.open_terminal(["-c", "bash; exit"], directory, {})

    def close(self) -> None:
        for terminal in self.terminals:
            terminal.kill()
            terminal.keyboard.close()
        self.terminals.clear()

    def address(self, documented: str) -> str:
        """Returns the loopback address that stands for one in the manual."""
        if documented not in self.ports:
            self.ports[documented] = free_port()
        return f"localhost:{self.ports[documented]}"

    def localize(self, text: str, host: str = "localhost") -> str:
        """Replaces the addresses and system directories in `text`, as it would be typed on `host`."""
        text = ADDRESS.sub(lambda found: self.address(f"{found[1] or host}:{found[2]}"), text)
        return re.sub(r"/var/(lib|tmp)/", f"{self.home(host)}/", text)

    def home(self, host: str) -> Path:
        """Returns the working directory that stands for a machine."""
        path = self.directory if host == "localhost" else self.directory / host
        path.mkdir(exist_ok=True)
        return path

    def open_terminal(self, arguments: list[str], directory: Path, environment: dict[str, str]) -> Terminal:
        log = self.directory / f"terminal-{len(self.terminals)}.out"
        self.terminals.append(Terminal(arguments, directory, self.environment | environment, log))
        return self.terminals[-1]

    def prepare(self, code: Block | str, host: str, replace: dict[str, str] | None) -> str:
        text = code
        if isinstance(text, Block):
            self.blocks_run.add(text.location)
            text = text.text
        for old, new in (replace or {}).items():
            if old not in text:
                raise Failure(f"{old!r} is no longer in:\n{text}")
            text = text.replace(old, new)
        return self.localize(text, host)

    def start(
        self,
        code: Block | str,
        host: str = "localhost",
        replace: dict[str, str] | None = None,
        environment: dict[str, str] | None = None,
    ) -> Terminal:
        """Runs code whose last command stays in the foreground, such as a broker, in a new terminal."""
        # With a trap, the shell outlives Ctrl-C and exits with the status of its last command.
        script = "trap : INT\n" + self.prepare(code, host, replace)
        return self.open_terminal(["-ec", script], self.home(host), environment or {})

    def source(self, script: Path, host: str, confirm: bool, title: str) -> str:
        """Has the reader's shell execute a script, and returns its output."""
        out, done = script.with_suffix(".out"), script.with_suffix(".done")
        out.touch()
        with contextlib.closing(Keyboard()) as keyboard:
            streams = "< /dev/null 2>&1"
            if confirm:
                streams = f"<> {os.ttyname(keyboard.device)} 2>&0"
                keyboard.type("y")
            home, source, sink, marker = (shlex.quote(str(path)) for path in (self.home(host), script, out, done))
            self.shell.keyboard.type(f"cd {home}; source {source} > {sink} {streams}; touch {marker}")

            def output() -> str:
                keyboard.drain()
                return out.read_text(encoding="utf-8", errors="replace") + keyboard.printed

            def is_done() -> bool:
                keyboard.drain()
                return done.exists()

            wait_for(is_done, lambda: f"{title}\n--- output\n{output()}")
            return output()

    def run(
        self,
        code: Block | str,
        *expected: str,
        host: str = "localhost",
        replace: dict[str, str] | None = None,
        fails: str | None = None,
        confirm: bool = False,
    ) -> str:
        """Runs code in the reader's shell, and returns its output, which must match each `expected` pattern.

        Every command must succeed, except that the one that starts with `fails` must fail. `confirm` answers
        one question with "y".
        """
        self.scripts += 1
        script = self.directory / f"step-{self.scripts}.sh"
        errors = script.with_suffix(".failed")
        text = self.prepare(code, host, replace)
        trap = shlex.quote(f'echo "$BASH_COMMAND" >> {shlex.quote(str(errors))}')
        script.write_text(f"set -o pipefail; trap {trap} ERR\n{text}\ntrap - ERR\n", encoding="utf-8")
        errors.touch()
        title = f"{code.location if isinstance(code, Block) else 'step'}:\n{text}"
        output = self.source(script, host, confirm, title)
        failed = errors.read_text(encoding="utf-8").splitlines()
        problems = [f"failed: {command}" for command in failed if not (fails and command.startswith(fails))]
        problems += [f"should have failed: {fails}"] if fails and not failed else []
        problems += [f"missing output: {each}" for each in expected if not re.search(each, output, re.MULTILINE)]
        if problems:
            raise Failure("\n".join([title, "--- output", output, *problems]))
        return output

    def retry(self, code: Block | str, *expected: str, host: str = "localhost") -> None:
        """Repeats a step of which the manual says "wait until"."""
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                self.run(code, *expected, host=host)
                return
            except Failure:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.2)
