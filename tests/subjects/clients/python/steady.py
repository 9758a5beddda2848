"""Produces COUNT records to partition 0 while the broker restarts, and prints the offset of each acknowledged record.

steady.py BOOTSTRAP TOPIC COUNT KEY=VALUE...      prints "OFFSET NUMBER" for each acknowledgement, at once

In addition to the client's configuration, pause.ms sets the delay between records.
"""

import sys
import time

from confluent_kafka import Producer

bootstrap, topic, count, *pairs = sys.argv[1:]
settings = dict(pair.split("=", 1) for pair in pairs)
pause_s = float(settings.pop("pause.ms", 0)) / 1000
producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 1, "batch.num.messages": 20, "reconnect.backoff.max.ms": 200} | settings)
outstanding = 0


def delivered(number):
    def report(error, message):
        global outstanding
        outstanding -= 1
        if error is None:
            print(message.offset(), number, flush=True)
    return report


for number in range(int(count)):
    # The number is at both ends of the value, so that a torn record is detected.
    producer.produce(topic, f"{number}:{'x' * (number % 300)}:{number}", partition=0, on_delivery=delivered(number))
    outstanding += 1
    if pause_s:
        time.sleep(pause_s)
        producer.poll(0)
    while outstanding >= 200:
        producer.poll(0.01)
producer.flush(90)
