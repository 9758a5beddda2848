"""Holds responses back, so that a test sees which requests are in flight together without measuring time."""

import contextlib
import threading
from collections.abc import Callable, Iterator


class Gate[T]:
    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.selects: Callable[[T], bool] = lambda _: False
        self.held: list[T] = []

    @contextlib.contextmanager
    def holding(self, selects: Callable[[T], bool]) -> Iterator[list[T]]:
        """Yields the growing list of what is held."""
        with self.changed:
            self.selects, self.held = selects, []
        try:
            yield self.held
        finally:
            with self.changed:
                self.selects = lambda _: False
                self.changed.notify_all()

    def pass_through(self, item: T) -> None:
        with self.changed:
            if self.selects(item):
                self.held.append(item)
                self.changed.wait_for(lambda: not self.selects(item))
