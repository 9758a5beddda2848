"""Tests the manual: its links, its `ottla` commands against the help, and its procedures against a real broker.

    OTTLA_BIN=target/debug/ottla ~/.cache/ottla/venv/bin/python -m tests.distribution.docs.check [NAME...]

NAME is `links`, `markdown`, `usage`, `teams`, or a function of procedures.py. `UPDATE=1` rewrites docs/command-reference.md and
the list in docs/commands.md. `team_applications` and `verbs_on_kafka` start JVMs, and run only if they are named. So does
`production`, which repeats the examples on three nodes with the production settings.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from tests.distribution.docs import pages, procedures, teams, usage, verbs
from tests.distribution.docs.session import Failure, Session
from tests.scenarios.verbs.scenarios import check_coverage

BINARY = Path(os.environ.get("OTTLA_BIN", pages.ROOT / "target/debug/ottla")).resolve()
SESSIONS: list[Session] = []


def check_usage() -> list[str]:
    root = usage.load(BINARY)
    return usage.check_commands(root) + usage.check_reference(root) + verbs.check_list(root) + check_coverage(root)


def follow(procedure: Callable[[Session], None]) -> list[str]:
    """Runs a procedure, and stops all that it started. A failed one keeps its directory."""
    session = Session(BINARY, Path(tempfile.mkdtemp(prefix="ottla-manual-")))
    SESSIONS.append(session)
    try:
        procedure(session)
    except (Failure, LookupError, OSError, subprocess.TimeoutExpired) as error:
        cause = str(error) if isinstance(error, Failure) else traceback.format_exc()
        return [cause, f"files and logs: {session.directory}"]
    finally:
        session.close()
    shutil.rmtree(session.directory, ignore_errors=True)
    return []


def report(name: str, check: Callable[[], list[str]]) -> bool:
    started = time.monotonic()
    problems = check()
    summary = f"{name:<34}{time.monotonic() - started:5.1f} s  {'FAILED' if problems else 'ok'}"
    print("\n".join([summary, *problems]), flush=True)
    return not problems


def abort(number: int, _frame: object) -> None:
    """Stops the brokers, which have their own process groups and so do not receive the signal."""
    for session in SESSIONS:
        session.close()
    os._exit(128 + number)


def main(names: list[str]) -> int:
    checks: dict[str, Callable[[], list[str]]] = {each.__name__: partial(follow, each) for each in [*procedures.ALL, teams.teams]}
    checks |= {"usage": check_usage, "links": pages.check_links, "markdown": pages.check_tables}
    names = names or list(checks)
    in_production = {f"{each.__name__}_in_production": partial(follow, partial(each, start=procedures.start_in_production)) for each in procedures.EXAMPLES}
    in_production["administration_in_production"] = partial(follow, procedures.administration_in_production)
    names = [each for name in names for each in (in_production if name == "production" else [name])]
    checks |= in_production
    checks |= {each.__name__: partial(follow, each) for each in (teams.team_applications, verbs.verbs_on_kafka)}
    if not set(names) <= set(checks):
        print(f"usage: check.py [NAME...]; names: {' '.join(checks)}", file=sys.stderr)
        return 2
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, abort)
    # The procedures mostly wait, so they all run at once.
    with ThreadPoolExecutor(len(checks)) as pool:
        results = list(pool.map(lambda name: report(name, checks[name]), names))
    print(f"ran {sum(len(session.blocks_run) for session in SESSIONS)} code blocks")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
