"""Runs kcat, and translates its output."""

import re
import threading
from functools import partial
from subprocess import PIPE, STDOUT, Popen

from .common import KEYS, LIBRDKAFKA, RACK, now, play, report, rounds

# kcat reads its input in blocks, so a short line would wait for the next ones.
LINE_BYTES = 1024


def start(*words):
    return Popen(["kcat", *(f"-X{key}={value}" for key, value in LIBRDKAFKA.items()), *words], stdin=PIPE, stdout=PIPE, stderr=STDOUT, text=True)


def translate(name, process):
    line = ""
    for line in map(str.strip, process.stdout):
        if delivered := re.match(r"% Message delivered to partition (\d+)", line):
            report("progress", name, delivered[1], now())
        elif "): assigned: " in line:
            report("assigned", name)
        elif line.startswith(("% ERROR", "% Delivery failed")):
            report("error", name, line)
        elif not line.startswith("% Reached end"):
            report(line)
    report("fatal", name, f"kcat exited with {process.wait()}: {line}")


def produce(name):
    process = start("-P", "-t", "output", "-K:", "-vv", "-Xenable.idempotence=true")
    threading.Thread(target=translate, args=(name, process)).start()
    for value in rounds():
        print(*(f"{key.decode()}:{value.decode()}".ljust(LINE_BYTES) for key in KEYS), sep="\n", file=process.stdin, flush=True)


def consume(options, name):
    translate(name, start(*options, "-u", "-f", f"progress {name} %p %s\n", "-G", name, "input"))


play({"producer": produce, "group": partial(consume, []), "rack": partial(consume, [f"-Xclient.rack={RACK}"])})
