"""Tests the release check with stand-in steps, in a temporary repository."""

import contextlib
import io
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from .__main__ import ROOT, STEPS
from .runner import Check, Step


class ReleaseCheck(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(contextlib.redirect_stderr(self.output))
        self.shell("git init -q; mkdir target tests; echo /target > .gitignore; echo 1 > main.rs; git add .")

    def shell(self, command: str) -> None:
        subprocess.run(["bash", "-ec", command], cwd=self.root, check=True)

    def check(self, steps: list[Step], *arguments: str) -> tuple[int, list[str]]:
        """Returns the exit code, and the names of the steps that ran."""
        ran = self.root / "target/ran"
        ran.write_text("")

        def traced(step: Step) -> Step:
            return Step(step.name, f"echo {step.name} >> target/ran; {step.command}", step.success, step.needs and traced(step.needs))

        return Check(self.root, self.root / "target/results", list(map(traced, steps))).main(list(arguments)), ran.read_text().split()

    def test_a_pass_counts_until_the_code_changes(self) -> None:
        steps = [Step("a", "true")]
        for edit in ["true", "echo 2 > main.rs", "touch new.rs", "mv new.rs other.rs", "chmod +x main.rs", "rm main.rs"]:
            self.shell(edit)
            self.assertEqual(self.check(steps), (0, ["a"]), edit)
            self.shell("echo text | tee -a README.md >> tests/page.md; git add .")
            self.assertEqual(self.check(steps), (0, []), edit)

    def test_an_edit_during_a_step_counts_for_neither_version(self) -> None:
        steps = [Step("a", "echo 2 > main.rs")]
        self.assertRaisesRegex(SystemExit, "the code changed", self.check, steps)
        for content in "12":
            self.shell(f"echo {content} > main.rs")
            self.assertEqual(self.check(steps, "--status"), (1, []))

    def test_failed_and_skipped_steps_run_again(self) -> None:
        steps = [
            Step("fails", "test -e target/fixed; true"),
            Step("skips", "echo ok; echo 'SKIPPED: needs root'"),
            Step("idles", "true", "tested"),
            Step("works", "echo tested", "tested"),
        ]
        self.assertEqual(self.check(steps), (1, ["fails", "skips", "idles", "works"]))
        self.shell("touch target/fixed")
        self.assertEqual(self.check(steps), (1, ["fails", "skips", "idles"]))
        self.assertRegex(self.output.getvalue(), "fails +failed, passed")

    def test_named_steps_alone_do_not_pass_the_check(self) -> None:
        steps = [Step(name, "true") for name in ["a-1", "a-10", "b"]]
        self.assertRaises(SystemExit, self.check, steps, "c")
        self.assertEqual(self.check(steps, "a-1"), (0, ["a-1"]))
        self.assertEqual(self.check(steps, "a"), (0, ["a-10"]))
        self.assertNotIn("has passed", self.output.getvalue())
        self.assertEqual(self.check(steps), (0, ["b"]))
        self.assertIn("has passed", self.output.getvalue())

    def test_a_step_runs_only_after_the_build_has_passed(self) -> None:
        build = Step("build", "test -e target/fixed")
        steps = [build, Step("a", "true", needs=build), Step("b", "true")]
        self.assertEqual(self.check(steps), (1, ["build", "b"]))
        self.shell("touch target/fixed")
        self.assertEqual(self.check(steps, "a"), (0, ["build", "a"]))

    def test_the_hour_of_seeds_continues_after_an_interruption(self) -> None:
        cargo = self.root / "target/cargo"
        cargo.write_text(
            """#!/bin/sh
            echo $FIRST_SEED $FOR_SECONDS >> target/calls
            if [ $(wc -l < target/calls) = 3 ]; then kill $PPID; exec sleep 60; fi
            echo "test seeds::new_seeds ... 20 seeds from $FIRST_SEED passed"
            """
        )
        cargo.chmod(0o755)
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{cargo.parent}:{os.environ['PATH']}"))
        self.assertRaisesRegex(SystemExit, "interrupted", self.check, STEPS, "seeds")
        self.assertEqual(self.check(STEPS, "seeds"), (0, [f"seeds-{number}" for number in range(3, 13)]))
        seconds_by_seed = dict(line.split() for line in (self.root / "target/calls").read_text().splitlines())
        self.assertEqual(sum(map(int, seconds_by_seed.values())), 3600)

    def test_no_wide_step_or_neighbour_is_left_out(self) -> None:
        for group, script in [("wide", "tests/run.sh"), ("neighbours", "tests/scenarios/neighbours/run.sh")]:
            (names,) = re.findall(r"(?m)^(?:wide_steps|names)=\((.*)\)$", (ROOT / script).read_text())
            self.assertCountEqual([step.name for step in STEPS if step.is_named(group)], [f"{group}-{name}" for name in names.split()])
