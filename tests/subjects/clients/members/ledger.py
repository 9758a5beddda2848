"""Produces to partition 0 until its input ends, while brokers restart, and prints the offset of each acknowledged record.

ledger.py BOOTSTRAP TOPIC KEY=VALUE...      prints "OFFSET NUMBER" for each acknowledgement, at once

LEDGER_PAUSE_MS in the environment sets the pause between two records.
"""

import os
import select
import sys
import time

from confluent_kafka import Producer

bootstrap, topic, *settings = sys.argv[1:]
producer = Producer({
    "bootstrap.servers": bootstrap, "linger.ms": 5, "batch.num.messages": 50, "reconnect.backoff.max.ms": 200,
    "enable.idempotence": True, "message.timeout.ms": 300000,
} | dict(s.split("=", 1) for s in settings))
outstanding = number = 0
pause_s = float(os.environ.get("LEDGER_PAUSE_MS", "0.5")) / 1000


def delivered(number):
    def report(error, message):
        global outstanding
        outstanding -= 1
        if error is None:
            print(message.offset(), number, flush=True)
        else:
            print(f"record {number} was not acknowledged: {error}", file=sys.stderr)
    return report


while not select.select([sys.stdin], [], [], 0)[0]:
    if outstanding < 500:
        # The number is at both ends of the value, so that a torn record is detected.
        producer.produce(topic, f"{number}:{'x' * (number % 300)}:{number}", partition=0, on_delivery=delivered(number))
        number += 1
        outstanding += 1
    producer.poll(0)
    time.sleep(pause_s if outstanding < 500 else 0.01)
producer.flush(300)
