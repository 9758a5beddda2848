#!/usr/bin/env python3
"""Prints the licences of the crates that `ottla` is built from, and of the C libraries that they bundle.

Needs Python 3.9 and cargo. Compiles nothing, but cargo downloads any crate that is not in its cache.
"""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
LICENCE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)
RULE = "=" * 100
HEADER = """Third-party notices for Ottla

Ottla is built from the Rust standard library (MIT OR Apache-2.0, copyright the Rust Project contributors) and the
crates below. Each entry has the crate's licence files, including those of any C library that it bundles. Where there
is a choice of licences, Ottla uses a permissive one. Some of the crates are needed only at build time.
"""

Package = dict[str, Any]


def run(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


def dependencies() -> list[Package]:
    """Returns the third-party crates that `ottla` depends on for this platform, without test and build dependencies."""
    host = run("rustc", "-vV").split("host: ")[1].split()[0]
    metadata = json.loads(run("cargo", "metadata", "--quiet", "--locked", "--format-version=1", f"--filter-platform={host}"))
    packages = {package["id"]: package for package in metadata["packages"]}
    edges = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}
    members = set(metadata["workspace_members"])
    pending = [member for member in members if packages[member]["name"] == "ottla"]
    found: set[str] = set()
    while pending:
        current = pending.pop()
        if current not in found:
            found.add(current)
            pending += [edge["pkg"] for edge in edges[current] if any(use["kind"] is None for use in edge["dep_kinds"])]
    return sorted((packages[each] for each in found - members), key=lambda package: (package["name"], package["version"]))


def licence_files(package: Package) -> dict[str, str]:
    """Returns the texts by relative path. Bundled libraries keep theirs in subdirectories."""
    directory = Path(package["manifest_path"]).parent
    paths = {path for path in directory.rglob("*") if LICENCE_FILE.match(path.name) and path.suffix != ".rs" and path.is_file()}
    if package["license_file"]:
        paths.add(directory / package["license_file"])
    return {str(path.relative_to(directory)): path.read_text("utf-8", "replace").strip() for path in sorted(paths)}


def main() -> None:
    lines = [HEADER]
    first_use: dict[str, str] = {}
    for package in dependencies():
        title = f"{package['name']} {package['version']}"
        licence = package["license"] or "see below"
        lines += [RULE, title, f"Licence: {licence}"]
        if package["authors"]:
            lines.append(f"Authors: {', '.join(package['authors'])}")
        if package["repository"]:
            lines.append(f"Source: {package['repository']}")
        files = licence_files(package)
        if not files:
            if "Apache-2.0" not in re.split(r" OR |\s*/\s*", licence) or " AND " in licence:
                sys.exit(f"failed to collect notices: {title} has no licence file; ask its authors to include one, or use another crate")
            lines.append("\nThis crate ships no licence file. Ottla uses it under Apache-2.0; see LICENSE for the text.")
        for name, text in files.items():
            key = " ".join(text.split())
            lines.append(f"\n--- {name}\n\n" + (f"Same text as {first_use[key]}." if key in first_use else text))
            first_use.setdefault(key, f"{name} of {title}")
        lines.append("")
    sys.stdout.buffer.write("\n".join(lines).encode())


if __name__ == "__main__":
    main()
