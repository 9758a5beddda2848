"""Runs every verb that changes a cluster against three nodes with the production settings.

    OTTLA_BIN=target/debug/ottla ~/.cache/ottla/venv/bin/python -m tests.scenarios.verbs [PATTERN]

PATTERN selects the scenarios whose commands match it. scenarios.py lists them. Each scenario checks that:

- a dry run changes nothing, and has the exit code of the real run;
- the command works with the least permissions and for an administrator, and is refused with one permission too few;
- it asks exactly if it should, and changes nothing without an answer;
- another client sees its effect;
- a second run asks, or changes nothing.
"""

import os
import re
import shutil
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.distribution.docs import usage
from tests.distribution.docs.session import Failure, Session
from tests.scenarios.verbs.scenarios import ALONE, SHARED, Scenario, check_coverage
from tests.scenarios.verbs.stage import ADMIN, Scene, Stage
from tests.support.nodes import OTTLA, run_and_exit

# The operation that shows the same resource, but allows no change.
WEAKER = {"AlterConfigs": "DescribeConfigs"} | dict.fromkeys(["Read", "Write", "Create", "Delete", "Alter"], "Describe")


def add_users(scene: Scene, needs: list[str]) -> tuple[str, list[str]]:
    """Returns a user with the least permissions, and for each of these a user who may only look instead."""
    lacking = []
    for index, permission in enumerate(needs):
        operation, resource = permission.split()
        weaker = [f"{WEAKER[operation]} {resource}"] if operation in WEAKER else []
        lacking.append(scene.add_user(f"@-without-{operation}-{index}", [*needs[:index], *weaker, *needs[index + 1 :]]))
    return scene.add_user("@-least", needs), lacking


def check_refusal(scene: Scene, command: str, user: str) -> list[str]:
    dry = scene.ottla(f"{command} --dry-run", user)
    real = scene.ottla(f"{command} --yes", user)
    if real.code == 0:
        raise Failure(f"it was not refused\n{real}")
    return [f"the dry run has another exit code\n{dry}\n{real}"] if dry.code != real.code else []


def check_unchanged(scene: Scene, before: set[str], what: str) -> list[str]:
    after = scene.facts()
    return [f"{what} changed {sorted(before - after)} to {sorted(after - before)}"] if after != before else []


def check_change(scene: Scene, scenario: Scenario, user: str, lacking: list[str]) -> list[str]:
    command = scenario.command
    before = scene.facts()
    problems = [problem for each in lacking for problem in check_refusal(scene, command, each)]
    if (dry := scene.ottla(f"{command} --dry-run", user)).code != 0:
        problems.append(f"the dry run failed\n{dry}")
    problems += check_unchanged(scene, before, "a refused or dry run")

    real = scene.ottla(command, user)
    if real.asks != scenario.asks:
        problems.append(f"it {'asked' if real.asks else 'did not ask'}\n{real}")
    if real.asks:
        problems += check_unchanged(scene, before, "an unconfirmed run")
        real = scene.ottla(f"{command} --yes", user)
    if real.code != 0:
        return [*problems, f"it failed\n{real}"]
    scene.play(scenario.then or ())
    if user == ADMIN:
        return problems

    before = scene.facts()
    dry = scene.ottla(f"{command} --dry-run", user)
    second = scene.ottla(command, user)
    if dry.code != (0 if second.asks else second.code):
        problems.append(f"the second dry run has another exit code\n{dry}\n{second}")
    return problems + ([] if scenario.repeats else check_unchanged(scene, before, "the second run"))


def check(stage: Stage, scenario: Scenario, is_admin: bool) -> list[str]:
    scene = Scene(stage, is_alone=scenario in ALONE)
    with scene.cleanup:
        user, lacking = (ADMIN, []) if is_admin else add_users(scene, [each for each in scenario.needs.split(", ") if each])
        scene.play(scenario.given)
        if scenario.then is not None:
            return check_change(scene, scenario, user, lacking)
        before = scene.facts()
        return check_refusal(scene, scenario.command, user) + check_unchanged(scene, before, "a refused or dry run")


def report(stage: Stage, scenario: Scenario) -> bool:
    started = time.monotonic()
    problems = []
    for is_admin in [True] if scenario.then is None else [False, True]:
        try:
            problems += check(stage, scenario, is_admin)
        except Exception as error:  # noqa: BLE001
            problems.append(str(error) if isinstance(error, Failure) else traceback.format_exc())
    kind = "refuses" if scenario.then is None else "asks" if scenario.asks else "does"
    print("\n".join([f"{'FAILED' if problems else 'ok':<6}{time.monotonic() - started:6.1f} s  {kind:<8}{scenario.command}", *problems]), flush=True)
    return not problems


def main() -> bool:
    alone, shared = ([each for each in part if re.search("|".join(sys.argv[1:]), each.command)] for part in (ALONE, SHARED))
    binary = Path(OTTLA).resolve()
    gaps = check_coverage(usage.load(binary))
    session = Session(binary, Path(tempfile.mkdtemp(prefix="ottla-verbs-")))
    pool = ThreadPoolExecutor(3 * (os.process_cpu_count() or 1))
    try:
        stage = Stage(session)
        results = [report(stage, each) for each in alone]
        results += pool.map(lambda each: report(stage, each), shared)
    finally:
        session.close()
    print("\n".join([*gaps, f"{sum(results)} of {len(results)} scenarios pass"]))
    if not all(results):
        print(f"files and logs: {session.directory}")
        return False
    shutil.rmtree(session.directory)
    return not gaps


if __name__ == "__main__":
    run_and_exit(main)
