"""Puts mutants into source code, each behind a switch, so that one build serves for all.

A mutated function gets both bodies. It runs the mutated one if the environment variable BUGS lists the mutant's name.
"""

import re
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


def without_bodies(source: str) -> str:
    return FUNCTION.sub(r"\g<head>\g<end>", source)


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
