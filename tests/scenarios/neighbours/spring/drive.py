"""Runs the Spring Boot application, which has the checks, and kills the broker when it prints CRASH.

Argument: the class path.
"""

import sys

from tests.scenarios.neighbours.harness import (
    JVM_OPTIONS,
    NeighbourCluster,
    check,
    log,
    wait_until,
)


def run(cluster: NeighbourCluster) -> None:
    settings = [
        f"--spring.kafka.bootstrap-servers={cluster.bootstrap}",
        "--spring.kafka.consumer.auto-offset-reset=earliest",
        "--logging.level.org.apache.kafka=warn",
    ]
    app = cluster.launch("spring", ["java", *JVM_OPTIONS, "-Xmx400m", "-cp", sys.argv[1], "app.App", *settings])

    def output() -> list[str]:
        return (cluster.dir / "spring.log").read_text(errors="replace").splitlines()

    wait_until("transactions are in progress", lambda: "CRASH" in output(), app)
    cluster.crash(0)
    wait_until("the application has exited", lambda: app.poll() is not None)
    for line in output():
        if line.startswith("CHECK "):
            log(line.removeprefix("CHECK "))
    check("the application's exit code is 0", app.returncode, 0)


if __name__ == "__main__":
    with NeighbourCluster() as started:
        run(started)
