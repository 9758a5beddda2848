"""Ends a test that hangs. Some calls of librdkafka have no timeout, and Python cannot interrupt them."""

import faulthandler
import os
import sys
import threading

from tests.support.nodes import Cluster

from .cluster import TIMEOUT_S

LIMIT_S = 4 * TIMEOUT_S


class Watchdog:
    def __init__(self, clusters: list[Cluster]) -> None:
        self.clusters = clusters
        self.progress = threading.Event()
        threading.Thread(target=self.watch, daemon=True).start()

    def reset(self) -> None:
        self.progress.set()

    def watch(self) -> None:
        while self.progress.wait(LIMIT_S):
            self.progress.clear()
        faulthandler.dump_traceback()
        print(f"failed to finish a turn within {LIMIT_S} s; the threads' stacks are above", file=sys.stderr)
        for cluster in self.clusters:
            cluster.keep = True
            cluster.close()
        os._exit(1)
