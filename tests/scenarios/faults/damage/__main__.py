"""Damages the files of a real cluster, lets the damaged node lead, and compares what clients receive with what was acknowledged.

    python -m tests.scenarios.faults.damage --rounds 3                   one file in each partition of node 1, about 300 per trial
    python -m tests.scenarios.faults.damage --scope node                 one file of the log directory or the metadata log per trial
    python -m tests.scenarios.faults.damage --scope operator             an operator's rm and cp, on one node and on all
    python -m tests.scenarios.faults.damage --scope remedies             damage on all replicas, and the remedies that `ottla doctor` prints
    python -m tests.scenarios.faults.damage --when running --only 'plain first .* remove' --keep

Reads from the start, from random offsets and by time must return exactly what was acknowledged, and so must the coordinators.
Node 1 must lead with a full ISR, writes must succeed, and the uncompacted replicas must end up identical.
The seed fixes the records and the damage, but not the timing of batches and compaction.
"""

import argparse
import random
import re
import time
from collections import Counter
from collections.abc import Iterable

from tests.support.nodes import run_and_exit

from ..disk import enter_private_mount_namespace
from .cluster import SweepCluster
from .file_trials import LOG_DAMAGES, PartitionFiles, node_trials
from .history import History
from .operator_trials import RemoveOldestSegments, operator_trials
from .remedy_trials import remedy_trials
from .trial import Sweep, Trial, Verdict, When

# The default number of partitions per topic, by scope.
PARTITIONS = {"partitions": len(LOG_DAMAGES), "node": 2, "operator": len(RemoveOldestSegments.VARIANTS), "remedies": 3}
# Damage to the records of the last seconds before a power cut of all replicas is an exception in docs/guarantees.md.
CHECKPOINT_SECONDS = 6.5
# Damage to a whole node can affect every partition in the same way.
UNDAMAGED_LOGS_SHOWN = 4


def trials(args: argparse.Namespace, sweep: Sweep) -> Iterable[Trial]:
    if args.control:
        return [Trial(sweep)]
    if args.scope == "partitions":
        return [PartitionFiles(sweep)]
    candidates = {"node": node_trials, "operator": operator_trials, "remedies": remedy_trials}[args.scope](sweep)
    return (trial for trial in candidates if sweep.only.search(trial.name))


def report(number: int, trial: Trial) -> Counter[Verdict]:
    """Prints the outcome of a trial, and counts its verdicts."""
    verdicts = list(trial.verdicts())
    counts = Counter(verdict for verdict, _, _ in verdicts)
    outcome = ", ".join(f"{count} {verdict}" for verdict, count in counts.items()) or ("passed" if trial.damaged else "does not apply")
    print(f"trial {number} ({trial.name}): {outcome}", flush=True)
    for line in trial.details():
        print(f"  {line}", flush=True)
    shown: Counter[Verdict] = Counter()
    for verdict, log, symptoms in verdicts:
        if log and log not in trial.damaged:
            shown[verdict] += 1
            if shown[verdict] > UNDAMAGED_LOGS_SHOWN:
                continue
        damage = trial.damaged.get(log) or trial.damaged.get(None, "not damaged")
        print(f"  {verdict} {log or 'cluster'} [{damage}]: {'; '.join(sorted(symptoms))}", flush=True)
    return counts


def run(args: argparse.Namespace) -> bool:
    rng, damages = random.Random(args.seed), 0
    totals: Counter[Verdict] = Counter()
    with SweepCluster(args.nodes, args.partitions or PARTITIONS[args.scope], args.when == When.POWER_CUT) as cluster:
        sweep = Sweep(cluster, History(cluster, rng).build(), rng, args.when, args.only, args.patience)
        if args.when == When.POWER_CUT:
            time.sleep(CHECKPOINT_SECONDS)
            cluster.cut_power_and_save()
        else:
            cluster.stop_and_save()
        cluster.start_seconds = max(args.patience, 30)
        for number, trial in enumerate((trial for _ in range(args.rounds) for trial in trials(args, sweep)), 1):
            trial.run()
            counts = report(number, trial)
            totals += counts
            damages += len(trial.damaged)
            if args.keep and (counts[Verdict.WRONG] or counts[Verdict.OUTAGE]):
                cluster.keep_trial(f"trial-{number}")
    print(f"{damages} cases of damage:", ", ".join(f"{totals[verdict]} {verdict}" for verdict in Verdict))
    return damages > 0 and not totals[Verdict.WRONG] and not totals[Verdict.OUTAGE]


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests.scenarios.faults.damage", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scope", choices=PARTITIONS, default="partitions")
    parser.add_argument("--when", type=When, choices=list(When), default=When.STOPPED, help="the nodes' state; power-cut needs root")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=3)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--partitions", type=int, help="per topic; with fewer than the default, the topics share the kinds of damage")
    parser.add_argument("--only", type=re.compile, default="", metavar="REGEX", help="matches a trial's name, or 'TOPIC first|middle|last FILE HARM'")
    parser.add_argument("--patience", type=int, default=120, metavar="SECONDS", help="how long an error may last before it is an outage")
    parser.add_argument("--control", action="store_true", help="damage nothing")
    parser.add_argument("--keep", action="store_true", help="keep the files and server logs of each failed trial")
    args = parser.parse_args()
    if args.scope == "remedies" and args.when != When.STOPPED:
        parser.error("--scope remedies needs --when stopped")
    if args.when == When.POWER_CUT:
        enter_private_mount_namespace()
    run_and_exit(lambda: run(args))


if __name__ == "__main__":
    main()
