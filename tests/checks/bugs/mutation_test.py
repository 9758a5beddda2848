#!/usr/bin/env python3
"""Measures the share of random mutants that the simulator finds, and the shares that the unit tests and the model of the log find.

One build has two samples. Improve the checks with the survivors of `practice`, and report only the result of `score`.
Before a run, review the sample with --list, and add each mutant that cannot change what a client sees to invisible.txt.
Afterwards, read the message of each mutant that was found: one that does not fit the mutant is a real fault, or a wrong check.
"""

import argparse
import itertools
import os
import random
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial
from pathlib import Path

from mutants import CRATES, TREE, Mutant, build, draw

SAMPLES = ["practice", "score"]
SAMPLE_SIZE = 60
# For both samples, with a reserve for those that do not compile or are invisible.
DRAWN = 300
# A mutant may loop or allocate without end.
LIMITS = "ulimit -t 120; ulimit -d 8000000; exec timeout -s KILL 180"
CPUS = len(os.sched_getaffinity(0))

# The crates that the model of the log runs, and its test in `replication`.
MODELLED = ["storage", "replication"]
MODEL_TEST = "log_model::new_log_seeds"
MODEL_SECONDS = 30

# Runs a seed or a test with some mutants, and returns the failure or an empty string.
Trial = Callable[[tuple[Mutant, ...]], str]


def run_test(program: Path, test: str, directory: Path, variables: dict[str, str], mutants: tuple[Mutant, ...]) -> str:
    # The length of the variable shifts memory addresses, which can change the history of a seed.
    environment = os.environ | variables | {"BUGS": ",".join(mutant.switch for mutant in mutants).ljust(16 * SAMPLE_SIZE, ",")}
    command = ["sh", "-c", f'{LIMITS} "$@"', "sh", str(program), "--exact", test, *(["--ignored"] if test == MODEL_TEST else [])]
    result = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, errors="replace", check=False)
    if result.returncode == 0:
        return ""
    panic = result.stdout.rpartition("panicked at")[2].splitlines()[1:2]
    return " ".join(panic)[:300] if "panicked at" in result.stdout else "it does not end"


def isolate(trial: Trial, mutants: tuple[Mutant, ...]) -> dict[Mutant, str]:
    """Returns the mutants that fail a trial on their own."""
    failure = trial(mutants)
    if not failure or len(mutants) == 1:
        return {mutants[0]: failure} if failure else {}
    half = len(mutants) // 2
    return isolate(trial, mutants[:half]) | isolate(trial, mutants[half:])


def attribute(name: str, trial: Trial, mutants: tuple[Mutant, ...], found: set[Mutant]) -> None:
    """Adds the mutants that a trial finds. It must pass without them."""
    culprits = isolate(trial, mutants)
    if culprits and trial(()):
        print(f"{name} fails without a mutant: {trial(())}", flush=True)
        return
    for mutant, failure in culprits.items():
        if mutant not in found:
            found.add(mutant)
            print(f"found {mutant}\n    by {name}: {failure}", flush=True)


def simulate(program: Path, sample: list[Mutant], seconds: float) -> set[Mutant]:
    found: set[Mutant] = set()
    seeds = itertools.count(random.getrandbits(30))
    trials = dict.fromkeys(sample, 0)
    deadline = time.monotonic() + seconds

    def search(_: int) -> None:
        while time.monotonic() < deadline and (remaining := [mutant for mutant in sample if mutant not in found]):
            random.shuffle(remaining)
            remaining.sort(key=trials.__getitem__)
            # Many mutants fail the first seeds, so those have few. Later seeds leave some out, because one can hide another.
            size = min(4 + 4 * trials[remaining[0]], 1 + len(remaining) * 2 // 3)
            group, seed = tuple(remaining[:size]), next(seeds)
            for mutant in group:
                trials[mutant] += 1
            attribute(f"seed {seed}", cache(partial(run_test, program, "seeds::one_seed", TREE, {"SEED": str(seed)})), group, found)

    with ThreadPoolExecutor(CPUS) as pool:
        list(pool.map(search, range(CPUS)))
    for mutant in sample:
        if mutant not in found:
            print(f"MISSED in {trials[mutant]} seeds: {mutant}")
    return found


def unit_tests(programs: dict[str, Path]) -> Iterator[tuple[str, str]]:
    for crate, program in programs.items():
        listing = subprocess.check_output([program, "--list"], text=True).splitlines()
        yield from ((crate, line.removesuffix(": test")) for line in listing if line.endswith(": test"))


def run_unit_tests(programs: dict[str, Path], sample: list[Mutant]) -> set[Mutant]:
    """Runs the tests of each crate with its mutants."""
    found: set[Mutant] = set()

    def run(crate: str, test: str) -> None:
        if group := tuple(mutant for mutant in sample if mutant.crate == crate and mutant not in found):
            directory = TREE.joinpath(*group[0].place[0].parts[:3])
            attribute(test, cache(partial(run_test, programs[crate], test, directory, {"PROPTEST_RNG_SEED": "1"})), group, found)

    with ThreadPoolExecutor(CPUS) as pool:
        list(pool.map(lambda test: run(*test), unit_tests(programs)))
    return found


def run_model(program: Path, sample: list[Mutant]) -> set[Mutant]:
    """Gives each mutant the same new seeds of the log's model."""
    found: set[Mutant] = set()
    seed = random.getrandbits(30)
    variables = {"FIRST_SEED": str(seed), "FOR_SECONDS": str(MODEL_SECONDS)}
    trial = cache(partial(run_test, program, MODEL_TEST, TREE, variables))
    with ThreadPoolExecutor(CPUS) as pool:
        list(pool.map(lambda mutant: attribute(f"log seeds from {seed}", trial, (mutant,), found), sample))
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sample", choices=SAMPLES)
    parser.add_argument("--draw", type=int, default=1, help="the seed that selects the mutants")
    parser.add_argument("--minutes", type=float, default=30, help="the time for the simulator")
    parser.add_argument("--list", action="store_true", help="only print the sample")
    arguments = parser.parse_args()

    built, programs = build(draw(arguments.draw, DRAWN), ["--release", "--package=simulation"])
    invisible = Path(__file__).with_name("invisible.txt").read_text().splitlines()
    own = [mutant for mutant in built if SAMPLES[mutant.number % 2] == arguments.sample]
    sample = [mutant for mutant in own if mutant.description not in invisible][:SAMPLE_SIZE]
    if arguments.list:
        print(*sample, sep="\n")
        return
    simulated = simulate(programs["simulation"], sample, 60 * arguments.minutes)
    print(f"== the simulator found {len(simulated)} of {len(sample)}", flush=True)
    _, programs = build(sample, [f"--package={crate}" for crate in CRATES])
    tested = run_unit_tests(programs, sample)
    print(f"== the unit tests found {len(tested)} of {len(sample)}", flush=True)
    of_log = [mutant for mutant in sample if mutant.crate in MODELLED]
    modelled = run_model(programs["replication"], of_log)
    print(f"== the model of the log found {len(modelled)} of the {len(of_log)} in its crates")
    survivors = [mutant for mutant in sample if mutant not in simulated | tested | modelled]
    print(f"== {len(survivors)} of {len(sample)} survived", *survivors, sep="\n")


if __name__ == "__main__":
    main()
