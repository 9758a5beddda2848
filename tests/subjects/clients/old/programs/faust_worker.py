"""A Faust worker with a table. It creates its topics with CreateTopics 1. `../__main__.py` describes the arguments and the output."""

import sys

import faust

bootstrap, name, count = sys.argv[1:]
app = faust.App(
    name,
    broker=f"kafka://{bootstrap}",
    broker_session_timeout=10,
    key_serializer="raw",
    value_serializer="raw",
    topic_partitions=1,
    web_enabled=False,
)
# Faust resumes its partitions after a table's recovery, and only then empties its queues. That drops the records that arrive in between.
vars(app.flow_control)["clear"] = lambda: None
topic = app.topic(name, allow_empty=True)
table = app.Table("table", key_type=bytes, value_type=bytes)


@app.task
async def produce() -> None:
    for number in range(int(count)):
        await topic.send(key=b"%d" % number, value=b"value")


@app.agent(topic)
async def consume(stream: faust.StreamT) -> None:
    async for event in stream.events():
        assert list(table) == [b"stays"], list(table)
        print("read", event.message.offset)


faust.Worker(app, loglevel="info", redirect_stdouts=False).execute_from_commandline()
