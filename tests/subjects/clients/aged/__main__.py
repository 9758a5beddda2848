"""Every client reads aged topics: compacted, transactional, trimmed and tiered.

From the start and from offsets in the middle, it must get exactly the records of the segment files, reach the end, wait without spinning, and
get a record that is produced afterwards. That record changes how a log ends, so each client has its own broker with a copy of the data.

With SUBJECT=kafka, nothing is tiered, the last batches do not expire, and the checks that use the broker's metrics are skipped.
KafkaJS and kafka-go fail there; see docs/clients.md.
"""

import argparse
import sys
import textwrap
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from unittest.mock import patch

from tests.support import nodes

from .aging import FAST_AGING, age
from .broker import Broker
from .clients import CLIENTS, WIDE_CLIENTS
from .reading import check
from .topics import TOPICS

ALL_CLIENTS = CLIENTS | WIDE_CLIENTS


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", nargs="+", choices=ALL_CLIENTS, default=list(CLIENTS), help="run only these clients")
    parser.add_argument("--wide", dest="clients", action="store_const", const=list(WIDE_CLIENTS), help=f"run {', '.join(WIDE_CLIENTS)}")
    parser.add_argument("--topics", nargs="+", choices=[topic.name for topic in TOPICS], help="read only these topics")
    parser.add_argument("--aged-by", metavar="BINARY", default=nodes.OTTLA, help="age the logs with this binary; OTTLA_BIN serves them")
    parser.add_argument("--stall", metavar="SECONDS", type=float, default=90, help="fail a client after this time without progress")
    return parser.parse_args()


def main() -> bool:
    options = parse_options()
    with ExitStack() as stack:
        with patch.object(nodes, "OTTLA", options.aged_by):
            original = stack.enter_context(Broker(FAST_AGING))
            logs = [log for log in age(original) if not options.topics or log.topic in options.topics]

        def passes(name: str) -> bool:
            try:
                with original.copy() as broker:
                    print(f"{name}: ok, {check(broker, ALL_CLIENTS[name], logs, options.stall)}", flush=True)
            except AssertionError as failure:
                print(f"{name}: FAILED\n{textwrap.indent(str(failure), '    ')}", flush=True)
                return False
            return True

        with ThreadPoolExecutor(3) as pool:
            results = list(pool.map(passes, options.clients))
    return all(results)


if __name__ == "__main__":
    sys.exit(not main())
