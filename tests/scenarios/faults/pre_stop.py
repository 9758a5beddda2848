"""Scales a StatefulSet of three pods to zero, while the name of the third, which is down, still resolves. The preStop hooks of the
other two must wait until that name is gone, and no longer. Needs root."""

import contextlib
import socket
import subprocess
import sys

from tests.support.nodes import OTTLA, run_and_exit, until

from .named_cluster import NamedCluster
from .namespaces import CLIENT, ip_address

DOMAIN = "pods.test"
HOSTS = {f"ottla-{pod}.{DOMAIN}": ip_address(host) for pod, host in enumerate([0, 1, CLIENT])}
TERMINATING_PORT, METRICS_PORT = 9089, 9700


def hosts_file(pods: int) -> str:
    entries = [(DOMAIN, ip_address(0)), *list(HOSTS.items())[:pods]]
    return "127.0.0.1 localhost\n" + "".join(f"{address} {name}.\n" for name, address in entries)


def main() -> None:
    with contextlib.ExitStack() as stack:
        # Only its hosts and name servers are used. No node is started.
        cluster = stack.enter_context(contextlib.closing(NamedCluster()))

        def start(pod: int, *command: object) -> subprocess.Popen[bytes]:
            process = stack.enter_context(subprocess.Popen([*cluster.command_prefix(pod), *map(str, command)], cwd=cluster.dir))
            stack.callback(process.kill)
            return process

        def start_hook(pod: int) -> subprocess.Popen[bytes]:
            # A node that is never safe to stop.
            start(pod, sys.executable, "-c", f"import socket, time; listener = socket.create_server(('', {METRICS_PORT})); time.sleep(600)")
            until(lambda: subprocess.check_output([*cluster.command_prefix(pod), "ss", "-Hlt"]), 60, "the node listens")
            options = [f"--pod=ottla-{pod}", f"--domain={DOMAIN}", f"--hosts={listed}", f"--port={METRICS_PORT}", "--wait=60s"]
            return start(pod, OTTLA, "kubernetes", "pre-stop", *options)

        listed, resolvable = cluster.dir / "listed", cluster.dir / "resolvable"
        listed.write_text("\n".join(HOSTS))
        resolvable.write_text(hosts_file(3))
        subprocess.run(["mount", "--bind", resolvable, "/etc/hosts"], check=True)
        stack.callback(subprocess.run, ["umount", "/etc/hosts"], check=True)
        with socket.create_server(("", TERMINATING_PORT)) as third_pod:
            third_pod.settimeout(60)
            hooks = [start_hook(pod) for pod in range(2)]
            askers: set[str] = set()
            while len(askers) < len(hooks):
                connection, (address, _) = third_pod.accept()
                connection.close()
                askers.add(address)
        assert [hook.poll() for hook in hooks] == [None, None]
        # Truncated in place, so that no look-up misses the other names.
        with resolvable.open("r+") as file:
            file.truncate(len(hosts_file(2)))
        assert [hook.wait(120) for hook in hooks] == [0, 0]


if __name__ == "__main__":
    run_and_exit(main)
