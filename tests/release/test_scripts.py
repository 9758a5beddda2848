"""Tests the build scripts and the line endings of a checkout, without compiling Ottla."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from .__main__ import ROOT, STEPS

GIB = 1 << 30


class Scripts(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, content: str | int) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(f"{content}\n")

    def shell(self, command: str) -> str:
        environment = os.environ | {"ROOT": str(ROOT), "CARGO_TARGET_DIR": "target"}
        result = subprocess.run(["bash", "-ec", command], cwd=self.root, env=environment, capture_output=True, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.decode()

    def test_a_windows_checkout_changes_neither_scripts_nor_fixtures(self) -> None:
        self.write("run.sh", "script")
        self.write("crates/a/testdata/batch", "fixture\r")
        self.shell('cp "$ROOT/.gitattributes" .; git init -q; git config core.autocrlf true; git add .; git checkout-index -a --prefix=out/')
        self.assertEqual(self.shell("cat out/run.sh out/crates/a/testdata/batch"), "script\nfixture\r\n")

    def test_the_lowest_limit_decides_the_jobs(self) -> None:
        self.write("proc/self/cgroup", "4:memory:/hidden\n1:cpu:/\n0::/parent/own")
        self.write("sys/fs/cgroup/parent/own/memory.max", "max")
        limits: list[tuple[str, str | int, int]] = [
            ("proc/meminfo", f"MemAvailable: {64 * GIB // 1024} kB", 16),
            ("proc/meminfo", f"MemAvailable: {9 * GIB // 1024} kB", 4),
            ("sys/fs/cgroup/parent/memory.max", 6 * GIB, 3),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", 4 * GIB, 2),
            ("sys/fs/cgroup/memory.max", GIB, 1),
        ]
        for name, content, jobs in limits:
            self.write(name, content)
            # nproc prints this variable.
            self.assertEqual(int(self.shell('OMP_NUM_THREADS=16 "$ROOT/docker/build-jobs.sh" .')), jobs, name)

    def test_symbol_versions_newer_than_rhel_9_are_refused(self) -> None:
        self.write("library.c", "void f(void) {}")
        self.write("program.c", "void f(void); void _start(void) { f(); }")
        for version, code in {"GLIBC_2.4": 0, "GLIBC_2.34": 0, "GLIBC_2.35": 1, "GLIBC_ABI_DT_RELR": 1, "GCC_4.2.0": 0, "GCC_12.0.0": 1}.items():
            self.write("versions", f"{version} {{ f; }};")
            self.shell("cc -nostdlib -shared -Wl,--version-script=versions -o libc.so.6 library.c; cc -nostdlib program.c libc.so.6")
            self.assertEqual(int(self.shell('set +e; "$ROOT/docker/check-symbols.sh" a.out; echo $?')), code, version)

    def test_only_a_change_to_its_sources_rebuilds_the_binary(self) -> None:
        self.write("docker/build-dist.sh", "mkdir -p target/dist; echo built >> target/dist/ottla")
        self.shell('git init -q; cp "$ROOT/docker/release-binary.sh" docker; chmod +x docker/*')
        for builds, source in enumerate(["crates/a/src/lib.rs", "Cargo.lock", ".cargo/config.toml"], 1):
            for name in [source, "tests/a.py", "crates/a/src/tests.rs", "crates/a/src/tests/b.rs", "crates/testing/a.rs", "docker/pack.sh"]:
                self.write(name, builds)
                self.assertEqual(self.shell('cat "$(docker/release-binary.sh)"; git add .'), "built\n" * builds, name)

    def test_the_steps_pass_the_optimised_binary_on_and_build_no_other(self) -> None:
        packaging = [f"tests/distribution/packaging/{name}.sh" for name in ["docker", "packages", "publish"]]
        probes = [*packaging, "tests/scenarios/neighbours/run.sh", "tests/subjects/rest/run.sh", "target/venv/bin/python"]
        helpers = ["tests/install.sh", "tests/subjects/clients/old/install.sh", "tests/scenarios/upgrade/previous.sh"]
        scripts = {
            **dict.fromkeys(probes, "echo $OTTLA_BIN > target/tested"),
            **dict.fromkeys([*helpers, "target/micromamba"], "true"),
            "tests/comparison/kafka-tests/run.sh": "echo $OTTLA_BINARY > target/tested",
            "docker/release-binary.sh": "echo /optimised",
            "target/cargo": "false",
            "tests/run.sh": (ROOT / "tests/run.sh").read_text(),
        }
        for name, text in scripts.items():
            self.write(name, f"#!/bin/sh\n{text}")
            (self.root / name).chmod(0o755)
        for step in STEPS:
            if not any(map(step.is_named, ["scripts", "build", "wide-matrix", "wide-codec", "platforms", "compose", "seeds"])):
                self.shell(f"export PATH=$PWD/target:$PATH OTTLA_CACHE=$PWD/target; {step.command}")
                self.assertEqual(self.shell("cat target/tested; rm target/tested"), "/optimised\n", step.name)
