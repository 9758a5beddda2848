"""Measures the latency of small produce requests beside large requests of another client. See benches/README.md."""

import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.support.nodes import run_and_exit

from .cpu import frames
from .cpu.brokers import NO_FSYNC, Broker, started
from .load_generator import LoadGenerator, Report

SMALL_REQUESTS = f"-t small -o flush.messages={NO_FSYNC['flush.messages']} -p 6 -c 20 -B 0 -s 100 -P"
# Without a pause, so that the JVM compiles the request path.
WARM_UP = f"{SMALL_REQUESTS} -w 0 -d 10"
MEASURED = f"{SMALL_REQUESTS} -r 500 -w 1 -d 3"
ROUNDS = 3
FETCHED_PARTITIONS = 47

# Sends one large request, and waits for its response.
type Call = Callable[[], object]


def nothing(_: Broker) -> Call:
    return lambda: time.sleep(0.1)


def gzip_batches(broker: Broker) -> Call:
    """0.9 MB before compression."""
    topic = broker.create_topic()
    connection = broker.connect()
    request = frames.produce_request(topic, [0], frames.batch(frames.events()[:6500], "gzip"))
    return lambda: connection.produce(topic, [request])


def tls_fetches(broker: Broker) -> Call:
    """A megabyte of each partition."""
    topic = broker.create_topic(FETCHED_PARTITIONS)
    broker.connect().produce(topic, [frames.produce_request(topic, range(FETCHED_PARTITIONS), frames.batch(frames.events()[:6500]))])
    connection = broker.connect(has_tls=True)
    request = frames.fetch_request(topic, dict.fromkeys(range(FETCHED_PARTITIONS), 0))
    return lambda: connection.call(request)


def measure(generator: LoadGenerator, broker: Broker, call: Call) -> Report:
    with ThreadPoolExecutor() as pool:
        report = pool.submit(generator.run, broker.cluster, MEASURED)
        while not report.done():
            began = time.monotonic()
            call()
            # The large requests take a third of the time, so that a core is usually free.
            time.sleep(2 * (time.monotonic() - began))
        return report.result()


def main() -> None:
    with tempfile.TemporaryDirectory() as work, started("kafka") as kafka, started("ottla") as ottla:
        generator = LoadGenerator(Path(work))
        generator.run(kafka.cluster, WARM_UP)
        print("| beside | Apache Kafka: median; 99th percentile, ms | Ottla |\n| --- | --: | --: |")
        for load in nothing, gzip_batches, tls_fetches:
            calls = {broker: load(broker) for broker in (kafka, ottla)}
            rounds = [[measure(generator, broker, call) for broker, call in calls.items()] for _ in range(ROUNDS)]
            cells = [
                "; ".join(f"{statistics.median(report[figure] for report in reports):.2f}" for figure in ("ack_p50_ms", "ack_p99_ms"))
                for reports in zip(*rounds)
            ]
            print(f"| `{load.__name__}` | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    run_and_exit(main)
