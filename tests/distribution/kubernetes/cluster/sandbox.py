"""Prepares the namespaces that run.sh created: addresses, name resolution, and a Docker daemon with the image."""

import os
from pathlib import Path

from tests.distribution.kubernetes.cluster import addresses
from tests.distribution.kubernetes.support import ROOT, attempt, daemon, run, until


def isolate(work: Path) -> None:
    assert os.getppid() == 1 and not run("ip", "route"), "this must run in new namespaces; use tests/distribution/kubernetes/run.sh"
    run("ip", "link", "set", "lo", "up")
    run("ip", "route", "add", "local", addresses.LOCAL_RANGE, "dev", "lo")
    # The scenarios' clients resolve names as a pod does.
    (work / "resolv.conf").write_text(f"nameserver {addresses.NAME_SERVER}\n")
    run("mount", "--bind", work / "resolv.conf", "/etc/resolv.conf")
    # Hides the sockets of the host's Docker and containerd.
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name.startswith(("DOCKER_", "HELM_", "KUBE"))]:
        del os.environ[name]
    os.environ |= {"HOME": str(work), "DOCKER_BUILDKIT": "0"}


def start_docker(work: Path, cgroup: str, tags: list[str]) -> None:
    (work / "daemon.json").write_text("{}")
    daemon(
        work / "logs/dockerd.log", "dockerd", f"--config-file={work}/daemon.json", f"--data-root={work}/docker", f"--cgroup-parent={cgroup}",
        "--exec-opt=native.cgroupdriver=cgroupfs", "--bridge=none", "--iptables=false", "--ip6tables=false",
    )  # fmt: skip
    until("the Docker daemon answers", lambda: attempt("docker", "version").returncode == 0)
    run("docker", "network", "create", f"--subnet={addresses.POD_RANGE}", addresses.POD_NETWORK)
    run("docker", "build", "-q", "-f", ROOT / "docker/Dockerfile", "--target=local", *(f"--tag={tag}" for tag in tags), work / "image")
