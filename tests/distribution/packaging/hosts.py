"""Stand-ins for machines and containers, so that nodes run with their default paths and ports. Needs root, ip, nsenter and setpriv.

Each host has its own network, host name and root directory, with the machine's `/usr` and the binary under test. The calling thread
moves into a network that leads only to the hosts, so the machine's own is neither changed nor reachable.
"""

import contextlib
import os
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Self

from tests.scenarios.faults.namespaces import Namespace
from tests.support.nodes import OTTLA, until

BINARY = "/usr/local/bin/ottla"
USER = 1000


@dataclass
class Host:
    name: str
    address: str
    root: Path
    namespace: Namespace
    # Directories of the machine, by their mount point on this host.
    volumes: dict[str, Path] = field(default_factory=dict)
    environment: dict[str, str] = field(default_factory=dict)
    working_dir: str = "/"
    umask: str = "022"
    process: subprocess.Popen[bytes] | None = None

    def path(self, inside: str) -> Path:
        """Returns where the machine has this path of the host."""
        point = max((point for point in self.volumes if Path(inside).is_relative_to(point)), key=len, default="/")
        return self.volumes.get(point, self.root) / Path(inside).relative_to(point)

    def write(self, inside: str, text: str) -> None:
        self.path(inside).parent.mkdir(parents=True, exist_ok=True)
        self.path(inside).write_text(text)

    def make_dir(self, inside: str, mode: int = 0o755) -> None:
        """Creates a directory that belongs to the node's user."""
        self.path(inside).mkdir(parents=True, exist_ok=True)
        self.path(inside).chmod(mode)
        os.chown(self.path(inside), USER, USER)

    def start(self, *command: str) -> None:
        with open(self.root.with_name(f"{self.root.name}.log"), "wb") as log:
            self.process = subprocess.Popen(self._enter(command), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def run(self, *command: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Runs a command to its end. Its stderr is part of its stdout."""
        return subprocess.run(self._enter(command), input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)

    def ottla(self, *arguments: str, stdin: str = "") -> str:
        done = self.run(BINARY, *arguments, stdin=stdin)
        assert done.returncode == 0, f"{self.name}: ottla {arguments}: {done.stdout}"
        return done.stdout

    def log(self) -> str:
        return self.root.with_name(f"{self.root.name}.log").read_text(errors="replace")

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            assert self.process and self.process.poll() is None, f"{self.name} exited:\n{self.log()[-2000:]}"
            return "Kafka Server started" in self.log()

        until(is_ready, 120, f"{self.name} is ready")

    def stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def _enter(self, command: Sequence[str]) -> list[str]:
        """Returns a command line that mounts the host's file systems in a private namespace, and replaces itself with `command`."""
        root = shlex.quote(str(self.root))
        steps = [f"hostname {self.name}", f"mount --bind {root} {root}"]
        steps += [f"mount --rbind /{name} {root}/{name}" for name in ("usr", "dev", "proc", "sys")]
        steps += [f"mount -t tmpfs none {root}/usr/local", f"mkdir {root}/usr/local/bin", f"touch {root}{BINARY}"]
        steps += [f"mount --bind {shlex.quote(OTTLA)} {root}{BINARY}"]
        for point, source in sorted(self.volumes.items()):
            target = shlex.quote(f"{self.root}{point}")
            steps += [f"mkdir -p {target}", f"mount --bind {shlex.quote(str(source))} {target}"]
        variables = [f"{name}={value}" for name, value in ({"PATH": "/usr/local/bin:/usr/bin"} | self.environment).items()]
        as_user = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups", "--pdeathsig=KILL"]
        inside = [*as_user, "env", "-i", "-C", self.working_dir, *variables, *command]
        script = " && ".join([*steps, f"umask {self.umask}", f'exec chroot {root} "$@"'])
        return [*self.namespace.prefix, "unshare", "--mount", "--uts", "sh", "-c", script, "sh", *inside]


class Network:
    """Hosts that resolve each other's names. As a context manager, it kills their processes and deletes their files at the end."""

    def __init__(self) -> None:
        os.umask(0o022)
        self.dir = Path(tempfile.mkdtemp(prefix="ottla-hosts-"))
        self.hosts: list[Host] = []
        self._names = "127.0.0.1 localhost\n"
        self._switch = Namespace()
        self._switch.ip("link set lo up", "link add name switch type bridge", "addr add 10.78.0.254/24 dev switch", "link set switch up")
        self._switch.enter()

    def add_host(self, name: str, *other_names: str) -> Host:
        number = len(self.hosts) + 1
        host = Host(name, f"10.78.0.{number}", self.dir / f"host-{number}", Namespace())
        self.hosts.append(host)
        self._switch.ip(f"link add to-{number} type veth peer name eth0 netns {host.namespace.holder.pid}", f"link set to-{number} master switch up")
        host.namespace.ip("link set lo up", f"addr add {host.address}/24 dev eth0", "link set eth0 up")
        for directory in ("usr", "dev", "proc", "sys", "tmp"):
            (host.root / directory).mkdir(parents=True)
        (host.root / "tmp").chmod(0o1777)
        for directory in ("bin", "lib", "lib64"):
            (host.root / directory).symlink_to(f"usr/{directory}")
        host.write("/etc/nsswitch.conf", "hosts: files\n")
        self._names += f"{host.address} {' '.join([*other_names, name])}\n"
        for each in self.hosts:
            each.write("/etc/hosts", self._names)
        return host

    def add_container(self, name: str, environment: Mapping[str, str], volumes: Mapping[str, Path]) -> Host:
        """Adds a host with the image's directories and, unless `volumes` replaces it, its anonymous volume."""
        host = self.add_host(name)
        host.environment = dict(environment)
        host.make_dir("/var/lib/kafka", 0o775)
        host.volumes = {"/var/lib/kafka/data": self.volume(os.urandom(32).hex()), **volumes}
        return host

    def volume(self, name: str) -> Path:
        """Returns the directory of a volume. A new one is initialized as Docker does it from the image."""
        path = self.dir / "volumes" / name / "_data"
        if not path.exists():
            path.mkdir(parents=True)
            path.chmod(0o775)
            os.chown(path, USER, 0)
        return path

    @contextlib.contextmanager
    def inside(self, host: Host) -> Iterator[None]:
        """Moves the calling thread into the host's network for a while."""
        host.namespace.enter()
        try:
            yield
        finally:
            self._switch.enter()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for host in self.hosts:
            host.stop()
            host.namespace.close()
        self._switch.close()
        shutil.rmtree(self.dir)
