"""The steps of the release check. See docs/development/testing.md."""

import os
import sys
from pathlib import Path

from .runner import Check, Step

ROOT = Path(__file__).resolve().parents[2]
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
# With these, a test would run another program, reuse old results, or rewrite what it should compare.
IGNORED_VARIABLES = ["OTTLA_BIN", "OTTLA_TEST_BROKER", "SUBJECT", "RECORD", "UPDATE", "RESUME", "RETRY"]
# Sets the optimised binary, and logs its checksum. `export NAME=$(...)` would hide a failure.
BINARY = "OTTLA_BIN=$(docker/release-binary.sh); export OTTLA_BIN"
BUILD = Step("build", f'tests/release/install.sh; {BINARY}; docker/check-symbols.sh "$OTTLA_BIN"')
# The hour of seeds is split into steps, so that an interruption loses at most one.
SEED_STEPS, SEED_SECONDS = 12, 300


def on_binary(name: str, command: str, success: str = "") -> Step:
    return Step(name, f"{BINARY}; {command}", success, needs=BUILD)


def wide(name: str) -> Step:
    return on_binary(f"wide-{name}", f"exec bash tests/run.sh {name}", rf"^{name} +\d+ s  ok$")


def neighbour(name: str) -> Step:
    return on_binary(f"neighbours-{name}", f"exec tests/scenarios/neighbours/run.sh {name}")


def module(name: str, command: str) -> Step:
    python = '"${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python"'
    return on_binary(name, f"tests/install.sh; exec {python} -B -m tests.{command}")


def faults(name: str, command: str) -> Step:
    return module(name, f"scenarios.faults.{command}")


def seeds(number: int) -> Step:
    # New code gets new seeds, but repeating a failed step does not draw luckier ones.
    variables = f"FOR_SECONDS={SEED_SECONDS} FIRST_SEED=$((16#${{CODE_HASH:0:8}} + {number} * 1000000))"
    test = "cargo test --locked --release -p simulation new_seeds -- --nocapture"
    return Step(f"seeds-{number}", f"exec env -u RUSTC_WORKSPACE_WRAPPER {variables} {test}", r"\b[1-9]\d* seeds from \d+ passed")


STEPS = [
    Step("scripts", "exec python3 -B -m unittest tests.release.test_scripts"),
    BUILD,
    on_binary("publish", "tests/install.sh; exec tests/distribution/packaging/publish.sh"),
    *map(wide, ["kafka", "packages", "containers", "matrix", "legacy", "upgrade", "verbs", "production", "http"]),
    module("incidents", "scenarios.incidents"),
    module("verdicts", "scenarios.verdicts --seed $RANDOM"),
    module("routine-all", "scenarios.routine"),
    # For the clients without TLS, which have left the full run by then.
    module("routine-recreate", "scenarios.routine restart recreate --client rdkafka --client rskafka"),
    *map(neighbour, ["flink", "spark", "spring", "debezium", "embedded"]),
    *(faults(f"damage-{when}", f"damage --rounds 3 --when {when}") for when in ["stopped", "running", "power-cut"]),
    *(faults(f"damage-{scope}", f"damage --scope {scope}") for scope in ["node", "operator", "remedies"]),
    faults("power-cuts-loop", "power_cuts --cuts 30"),
    faults("power-cuts-volatile", "power_cuts --cuts 30 --volatile-cache"),
    # After wide-matrix, whose test program it relinks.
    wide("codec"),
    *(Step(f"platforms-{name}", f"exec tests/distribution/platforms/{name}.sh") for name in ["portable", "macos", "arm64"]),
    Step("compose", "tests/release/install.sh; exec tests/distribution/packaging/compose-build.sh"),
    *map(seeds, range(1, SEED_STEPS + 1)),
]

if __name__ == "__main__":
    for variable in IGNORED_VARIABLES:
        os.environ.pop(variable, None)
    sys.exit(Check(ROOT, TARGET / "release-check", STEPS).main(sys.argv[1:]))
