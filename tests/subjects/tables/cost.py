"""Measures what tables cost. Run it with a release build on an idle machine."""

import argparse
import io
import json
import os
import random
import statistics
import threading
import time
from pathlib import Path

import fastavro
import pyarrow
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from pyiceberg.catalog.memory import InMemoryCatalog

from .lake import Lake
from .values import avro, record, write

TEXTS = [f"text{index}" for index in range(10)]
SCHEMA = record(("id", "long"), ("amount", "double"), ("status", "string"), *((name, "string") for name in TEXTS))
ROWS_PER_FILE = 50_000


def cpu_seconds(lake: Lake) -> float:
    fields = Path(f"/proc/{lake.processes[0].pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def fill(lake: Lake, count: int) -> float:
    """Writes records of about 1 KiB, whose texts are made of 2,000 words. Returns their megabytes."""
    rng, encode, size = random.Random(1), avro(lake, "big", SCHEMA), 0
    words = ["".join(rng.choices("abcdefghijklmnopqrstuvwxyz", k=7)) for _ in range(2_000)]
    producer = Producer({"bootstrap.servers": lake.bootstrap, "linger.ms": 50, "queue.buffering.max.messages": 0})
    tag, schema = encode({"id": 0, "amount": 0.0, "status": ""} | dict.fromkeys(TEXTS, ""))[:5], fastavro.parse_schema(SCHEMA)
    for id in range(count):
        row = {"id": id, "amount": rng.random(), "status": rng.choice(words[:4])} | {name: " ".join(rng.choices(words, k=12)) for name in TEXTS}
        fastavro.schemaless_writer(payload := io.BytesIO(), schema, row)
        size += len(value := tag + payload.getvalue())
        producer.produce("big", value, partition=0)
    assert producer.flush(120) == 0
    return size / 1e6


def backfill(lake: Lake, name: str, count: int) -> None:
    lake.ottla("config", "set", "topic:big", "ottla.table.mode=append", f"ottla.table.name={name}")
    lake.ottla("table", "flush", name)
    assert lake.report(name)["rows"] == count


def python_consumer(lake: Lake, count: int) -> None:
    consumer, schema = Consumer({"bootstrap.servers": lake.bootstrap, "group.id": "python"}), fastavro.parse_schema(SCHEMA)
    consumer.assign([TopicPartition("big", 0, OFFSET_BEGINNING)])
    catalog = InMemoryCatalog("python", warehouse=f"file://{lake.dir}/python")
    catalog.create_namespace("python")
    while count:
        messages = consumer.consume(min(count, ROWS_PER_FILE), 60)
        rows = pyarrow.Table.from_pylist([fastavro.schemaless_reader(io.BytesIO((it.value() or b"")[5:]), schema, None) for it in messages])
        catalog.create_table_if_not_exists("python.big", rows.schema).append(rows)
        count -= len(messages)
    consumer.close()


def produce_latencies(producer: Producer, work: threading.Thread) -> list[float]:
    """Sends a record every 2 ms while `work` runs."""
    latencies: list[float] = []
    work.start()
    while work.is_alive():
        producer.produce("small", bytes(1_000), on_delivery=lambda error, message: latencies.append(message.latency() or 0))
        producer.poll(0)
        time.sleep(0.002)
    producer.flush(30)
    return latencies


def conversion(lake: Lake, count: int) -> None:
    megabytes = fill(lake, count)
    for name, convert, clock in [
        ("Ottla", lambda: backfill(lake, "first", count), lambda: cpu_seconds(lake)),
        ("Python with PyIceberg", lambda: python_consumer(lake, count), time.process_time),
    ]:
        started, cpu = time.monotonic(), clock()
        convert()
        print(f"{name}: {megabytes / (time.monotonic() - started):.0f} MB/s, {megabytes / (clock() - cpu):.0f} MB per CPU second", flush=True)
    producer = Producer({"bootstrap.servers": lake.bootstrap, "linger.ms": 0})
    produce_latencies(producer, threading.Thread(target=time.sleep, args=(1,)))
    alone, beside = [], []
    for round in range(3):
        alone += produce_latencies(producer, threading.Thread(target=time.sleep, args=(3,)))
        beside += produce_latencies(producer, threading.Thread(target=backfill, args=(lake, f"again{round}", count)))
    first, second = (statistics.quantiles(it, n=100)[98] * 1000 for it in (alone, beside))
    print(f"produce p99: {first:.1f} ms alone, {second:.1f} ms during a backfill; ratio {second / first:.2f}", flush=True)


def plain_json(lake: Lake, count: int) -> None:
    """Small records with ten fields, as from a CSV file."""
    rng = random.Random(1)
    producer = Producer({"bootstrap.servers": lake.bootstrap, "linger.ms": 50, "queue.buffering.max.messages": 0, "log_level": 0})
    for id in range(count):
        row = {"id": id, "at": f"2026-07-01 12:{id % 60:02}:{id % 59:02}", "customer": f"customer {rng.randrange(50_000)}", "country": rng.choice(["DE", "US", "FR"])}
        row |= {"item": f"item-{rng.randrange(999)}", "quantity": rng.randrange(9), "price": rng.randrange(10_000) / 100, "paid": True}
        producer.produce("plain", json.dumps(row | {"zip": f"{rng.randrange(99_999):05}", "note": "a few words of text"}, separators=(",", ":")))
    assert producer.flush(120) == 0
    before = cpu_seconds(lake)
    lake.ottla("table", "enable", "plain")
    lake.ottla("table", "flush", "plain")
    assert lake.report("plain")["rows"] == count
    print(f"plain JSON: {(cpu_seconds(lake) - before) * 1e6 / count:.1f} CPU seconds per million rows", flush=True)


def many_commits(lake: Lake, commits: int) -> None:
    """Snapshots are kept for 20 s, which stands for the default of a day."""
    producer = Producer({"bootstrap.servers": lake.bootstrap, "linger.ms": 0})
    lake.ottla("table", "enable", "often", "value=string", "commit.ms=100", "snapshot.retention.ms=20000")
    for target in (commits // 4, commits // 2, commits):
        while int(Path((report := lake.report("often"))["metadata_file"]).name.split("-")[0]) < target:
            for _ in range(40):
                producer.produce("often", json.dumps({"at": time.time()}))
                time.sleep(0.05)
            producer.flush(30)
        stored = sum(len(files) for *_, files in os.walk(report["location"].removeprefix("file://")))
        metadata = Path(report["metadata_file"].removeprefix("file://")).stat().st_size
        print(f"after {target} commits: {report['files']} data files, metadata of {metadata // 1000} kB; {stored} files stored")


def wide_compaction(lake: Lake) -> None:
    """Compaction must not keep a decompressor for each column, which takes 280 MiB for these."""

    def peak_mib() -> int:
        return int(Path(f"/proc/{lake.processes[0].pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10

    row = {f"c{number}": number for number in range(4_500)}
    encode = avro(lake, "wide", record(*((name, "int") for name in row)))
    lake.ottla("table", "enable", "wide", "partition.by=none")
    before = peak_mib()
    for _ in range(8):
        write(lake, "wide", [encode(row)])
        lake.ottla("table", "flush", "wide")
    print(f"compacting 4,500 columns: {peak_mib() - before} MiB more at the peak")
    assert lake.report("wide")["files"] < 8 and peak_mib() - before < 64


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=200_000, help="for the conversion, or 0")
    parser.add_argument("--json-records", type=int, default=1_000_000, help="or 0")
    parser.add_argument("--commits", type=int, default=2_000, help="or 0")
    options = parser.parse_args()
    with Lake() as lake:
        lake.ottla("topic", "create", "big", "small", "often", "wide", "plain", "-n", "1")
        wide_compaction(lake)
        if options.records:
            conversion(lake, options.records)
        if options.json_records:
            plain_json(lake, options.json_records)
        if options.commits:
            many_commits(lake, options.commits)


if __name__ == "__main__":
    main()
