"""The fixtures, which pytest finds through the wheel's entry point."""

import sys
from collections.abc import Iterator

import pytest

from ._broker import Broker


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "ottla(topics, config): the arguments of the Broker in the ottla_broker fixture")


@pytest.fixture
def ottla_broker(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A new broker for each test. `@pytest.mark.ottla(topics=..., config=...)` configures it."""
    marker = request.node.get_closest_marker("ottla")
    yield from _run(Broker(*marker.args, **marker.kwargs) if marker else Broker())


@pytest.fixture(scope="session")
def ottla_session_broker() -> Iterator[Broker]:
    """One broker that all tests share."""
    yield from _run(Broker())


def _run(broker: Broker) -> Iterator[Broker]:
    with broker:
        yield broker
    # pytest shows captured output if the test has failed.
    sys.stderr.write(broker.log)
