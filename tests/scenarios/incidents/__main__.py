"""Stages common incidents beside healthy applications, and checks what `ottla doctor` says. See docs/development/testing.md."""

import sys
import traceback
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial

from tests.scenarios.faults.disk import enter_private_mount_namespace
from tests.support.nodes import Cluster, run_and_exit

from . import brokers, groups, healthy, producers
from .clusters import FragileCluster, SecuredCluster
from .stage import Stage, repeating

Incident = Callable[[Stage], None]
APPLICATIONS: list[Incident] = [*groups.INCIDENTS, *producers.INCIDENTS, healthy.rolling_deploy]


def chosen(incidents: Sequence[Incident]) -> list[Incident]:
    return [it for it in incidents if it.__name__ in sys.argv or len(sys.argv) == 1]


def passes(stage: Stage, incident: Incident) -> bool:
    try:
        incident(stage)
    except Exception:  # noqa: BLE001
        print(f"FAILED {incident.__name__}: {traceback.format_exc()}", flush=True)
        return False
    print(f"passed {incident.__name__}", flush=True)
    return True


def play(new_cluster: Callable[[], Cluster], incidents: Sequence[Incident], at_once: int) -> bool:
    if not (incidents := chosen(incidents)):
        return True
    with new_cluster() as cluster:
        stage = Stage(cluster)
        stage.shell("ottla cluster health --wait 2m")
        background = healthy.running(stage) if healthy.rolling_deploy in incidents else nullcontext()
        with repeating(stage.examine, 4), background, ThreadPoolExecutor(at_once) as pool:
            results = list(pool.map(partial(passes, stage), incidents))
        alarms = sorted(stage.false_alarms())
        print(f"{sum(results)} of {len(results)} passed, with {len(alarms)} false alarms in {stage.examinations} examinations", *alarms, sep="\n", flush=True)
        cluster.keep = bool(alarms) or not all(results)
        return not cluster.keep


def test() -> bool:
    names = [it.__name__ for it in [*APPLICATIONS, *brokers.INCIDENTS]]
    if set(sys.argv[1:]) - set(names):
        sys.exit(f"usage: python -m tests.scenarios.incidents [NAME...]; names: {' '.join(names)}")
    with ThreadPoolExecutor() as pool:
        return all(list(pool.map(play, [SecuredCluster, FragileCluster], [APPLICATIONS, brokers.INCIDENTS], [len(APPLICATIONS), 1])))


if __name__ == "__main__":
    if chosen(brokers.INCIDENTS):
        enter_private_mount_namespace()
    run_and_exit(test)
