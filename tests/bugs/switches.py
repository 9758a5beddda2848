"""Puts bugs into the checkout in the current directory, each behind a switch, so that one build serves for all.

    switches.py PATCH...

A function that a patch changes gets both bodies. It runs the patched one if the environment variable BUGS lists the patch's name. Prints
the names of the bugs that have a switch. A patch that changes anything but the bodies of functions gets none.
"""

import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

# Relies on rustfmt: a function ends at the first closing brace that has its indentation.
FUNCTION = re.compile(
    r"^(?P<head>(?P<indent> *)(?:pub\S* |pub\(in \S+ )?(?:async )?fn (?:(?![;{]\n).)*\{\n)(?P<body>.*?)(?P<end>^(?P=indent)\}$)", re.MULTILINE | re.DOTALL
)
SWITCH = """if {{
    static IS_ON: std::sync::LazyLock<bool> =
        std::sync::LazyLock::new(|| std::env::var("BUGS").is_ok_and(|names| names.split(',').any(|name| name == "{name}")));
    *IS_ON
}} {{
{patched}}} else {{
{original}}}
"""

# A function's file, and its position there.
Place = tuple[Path, int]


def git_apply(*arguments: str) -> str:
    return subprocess.run(["git", "apply", *arguments], check=True, capture_output=True, text=True).stdout


def without_bodies(source: str) -> str:
    return FUNCTION.sub(r"\g<head>\g<end>", source)


def changed_bodies(patch: str) -> dict[Place, str]:
    """Returns the patched bodies, or nothing if they cannot stand beside the original ones."""
    files = [Path(line.split("\t")[2]) for line in git_apply("--numstat", patch).splitlines()]
    originals = [file.read_text() for file in files]
    git_apply(patch)
    patched = [file.read_text() for file in files]
    for file, original in zip(files, originals, strict=True):
        file.write_text(original)

    bodies: dict[Place, str] = {}
    for file, before, after in zip(files, originals, patched, strict=True):
        changed = switchable_bodies(before, after)
        if not changed:
            return {}
        bodies |= {(file, start): body for start, body in changed.items()}
    return bodies


def switchable_bodies(before: str, after: str) -> dict[int, str]:
    """Returns the changed bodies by the position of their function, or nothing if anything else has changed."""
    if without_bodies(before) != without_bodies(after):
        return {}
    changed = [(old, new["body"]) for old, new in zip(FUNCTION.finditer(before), FUNCTION.finditer(after), strict=True) if old["body"] != new["body"]]
    # The two bodies would return different types.
    return {} if any("-> impl " in old["head"] for old, _ in changed) else {old.start(): body for old, body in changed}


def with_switches(source: str, file: Path, variants: dict[Place, list[tuple[str, str]]]) -> str:
    def rewrite(function: re.Match[str]) -> str:
        body = function["body"]
        for name, patched in variants.get((file, function.start()), []):
            body = SWITCH.format(name=name, patched=patched, original=body)
        return function["head"] + body + function["end"]

    return FUNCTION.sub(rewrite, source)


def main(patches: list[str]) -> None:
    variants: dict[Place, list[tuple[str, str]]] = defaultdict(list)
    for patch in patches:
        name, bodies = Path(patch).stem, changed_bodies(patch)
        for place, body in bodies.items():
            variants[place].append((name, body))
        if bodies:
            print(name)
    for file in {file for file, _ in variants}:
        file.write_text(with_switches(file.read_text(), file, variants))


if __name__ == "__main__":
    main(sys.argv[1:])
