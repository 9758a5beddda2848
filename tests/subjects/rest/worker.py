"""A worker of failover.py. It appends what it does to a journal, so that it can be killed at any time.

    python -m tests.subjects.rest.worker PORT JOURNAL
"""

import json
import os
import sys
import time

from .cluster import call

GROUP = "packers"
TOPIC = "orders"


def outcome(number: int, deliveries: int) -> str:
    """Some jobs can never succeed, some use up their deliveries, and some fail only once."""
    if number % 41 == 0:
        return "reject"
    return "release" if number % 43 == 0 or (number % 7 == 0 and deliveries == 1) else "accept"


def work(port: int, journal: int) -> None:
    def record(event: str, job: dict[str, object], at: int) -> None:
        os.write(journal, f"{json.dumps([event, job['partition'], job['offset'], at])}\n".encode())

    asked_at = time.monotonic_ns()
    response = call(port, f"/queues/{GROUP}/receive", {"topics": [TOPIC], "max": 3, "wait_ms": 1000})
    if response.status != 200:
        assert response.status == 0 or response.status >= 500, response
        time.sleep(0.05)
        return
    jobs = response.json()["jobs"]
    assert len(jobs) <= 3, jobs
    receipts: dict[str, list[str]] = {"accept": [], "release": [], "reject": []}
    for job in jobs:
        record("requested", job, asked_at)
        decision = outcome(job["value"]["number"], job["deliveries"])
        receipts[decision].append(job["receipt"])
        if decision == "accept":
            record("done", job, time.monotonic_ns())
    # One of the nodes is often dead. Repeating an acknowledgement is harmless.
    for _ in range(2 if jobs else 0):
        response = call(port, f"/queues/{GROUP}/acknowledge", receipts)
        if response.status == 200:
            failed = {each["receipt"] for each in response.json()["failed"]}
            for job in jobs:
                if job["receipt"] in receipts["accept"] and job["receipt"] not in failed:
                    record("confirmed", job, time.monotonic_ns())


def main() -> None:
    journal = os.open(sys.argv[2], os.O_WRONLY | os.O_APPEND)
    parent = os.getppid()
    while os.getppid() == parent:
        work(int(sys.argv[1]), journal)


if __name__ == "__main__":
    main()
