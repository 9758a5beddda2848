"""Runs one Spring Boot test with @EmbeddedKafka and with @EmbeddedOttla, each time in a new JVM, and prints the medians."""

import os
import re
import resource
import statistics
import subprocess
import sys
import time

from tests.scenarios.neighbours.harness import TIMEOUT_S

CLASSES = {"@EmbeddedKafka": "WithKafka", "@EmbeddedOttla": "WithOttla"}


def cpu_seconds() -> float:
    """Returns the CPU time of the finished JVMs, including the brokers that they have waited for."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(class_path: str, name: str) -> tuple[float, float, float]:
    """Returns the seconds that JUnit reports, those until the JVM has exited, and the CPU seconds."""
    launcher = ["org.junit.platform.console.ConsoleLauncher", "execute", "--fail-if-no-tests", "-c", f"neighbours.RoundTrip${name}"]
    started, cpu = time.monotonic(), cpu_seconds()
    result = subprocess.run(["java", "-cp", class_path, *launcher], capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    reported = re.search(r"Test run finished after (\d+) ms", result.stdout)
    if result.returncode != 0 or reported is None:
        sys.exit(f"{result.stdout}{result.stderr}FAILED: {name}")
    return int(reported[1]) / 1000, time.monotonic() - started, cpu_seconds() - cpu


def main(class_path: str) -> None:
    rounds = [[measure(class_path, name) for name in CLASSES.values()] for _ in range(int(os.environ.get("ROUNDS", "5")))]
    print("| | test class | whole JVM | CPU time |\n|---|---|---|---|")
    for annotation, results in zip(CLASSES, zip(*rounds)):
        print(f"| `{annotation}` | {' | '.join(f'{statistics.median(column):.1f} s' for column in zip(*results))} |")


if __name__ == "__main__":
    main(sys.argv[1])
