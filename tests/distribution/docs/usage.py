"""Compares the manual with `ottla --help`: checks the documented commands, and generates the command reference."""

import os
import re
import shlex
import subprocess
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.distribution.docs import pages

REFERENCE = pages.ROOT / "docs/command-reference.md"
REFERENCE_HEAD = """# Command reference

Generated from `ottla --help` by `UPDATE=1 bash tests/run.sh manual`; do not edit.
[Command line](commands.md) is the introduction.
"""
# A section of the help that this many commands have in common is printed only once.
SHARED_SECTION_USES_MIN = 10


@dataclass
class Command:
    name: str
    help: str
    subcommands: dict[str, Command]

    def accepts(self, flag: str) -> bool:
        """Returns whether the help lists `flag` as an option or an alias. A mention in an example does not count."""
        declarations = re.findall(r"^ {2,6}((?:-\w, )?--?[\w-]+)", self.help, re.MULTILINE)
        aliases = re.findall(r"\[alias(?:es)?:\s([^\]]*)\]", self.help)
        return flag in re.findall(r"--?[\w-]+", " ".join(declarations + aliases))

    def walk(self) -> Iterator[Command]:
        yield self
        for subcommand in self.subcommands.values():
            yield from subcommand.walk()


def load(binary: Path, verbs: tuple[str, ...] = ()) -> Command:
    """Reads the help of a command and of all its subcommands."""
    # The help shows the values of environment variables, so it runs without any.
    text = subprocess.run([binary, *verbs, "-h"], env={}, capture_output=True, text=True, check=True).stdout
    text = "\n".join(line.rstrip() for line in text.strip().splitlines())
    # The top level has a list for each task, between the usage and the options.
    pattern = r"^Commands:\n((?: .*\n?)+)" if verbs else r"^ +ottla <COMMAND>\n((?s:.*?))^Options:"
    listing = re.search(pattern, text, re.MULTILINE)
    names = re.findall(r"^  (\S+)", listing[1], re.MULTILINE) if listing else []
    subcommands = {name: load(binary, (*verbs, name)) for name in names if name != "help"}
    return Command(" ".join(("ottla", *verbs)), text, subcommands)


def invocations(text: str) -> Iterator[list[str]]:
    """Yields the arguments of each `ottla` command in a piece of shell code."""
    for line in text.replace("\\\n", " ").splitlines():
        for start in re.finditer(r"(?:^\s*|^\$ |\| |\$\(|&& |; )ottla (?=[a-z-])", line):
            lexer = shlex.shlex(line[start.end() :], posix=True, punctuation_chars=True)
            lexer.whitespace_split = True
            words = []
            for word in lexer:
                if word and word[0] in lexer.punctuation_chars:
                    break
                words.append(word)
            yield words


def mistakes(root: Command, words: list[str]) -> list[str]:
    command = root
    while words and command.subcommands and re.fullmatch(r"[a-z][a-z-]*", words[0]):
        if words[0] not in command.subcommands:
            return [f"`{command.name}` has no subcommand {words[0]}"]
        command, words = command.subcommands[words[0]], words[1:]
    flags = [word.split("=")[0] for word in words if re.match(r"--?[a-zA-Z]", word)]
    return [f"`{command.name}` has no option {flag}" for flag in flags if not command.accepts(flag)]


def check_commands(root: Command) -> list[str]:
    """Reports verbs and flags in the manual's code blocks and inline code that the help does not list."""
    problems = []
    for page in pages.manual():
        if page.path == REFERENCE:
            continue
        code = [(block.location, block.text) for block in page.blocks]
        code += [(location, span) for location, line in page.prose for span in re.findall(r"`([^`]+)`", line)]
        for location, text in code:
            problems += [f"{location}: {each}" for words in invocations(text) for each in mistakes(root, words)]
    return problems


def reference(root: Command) -> str:
    sections = {command.name: command.help.split("\n\n") for command in root.walk()}
    uses = Counter(section for each in sections.values() for section in each if not section.startswith("Options:"))
    shared = [section for section, count in uses.items() if count >= SHARED_SECTION_USES_MIN]
    parts = [REFERENCE_HEAD, ", ".join(f"[{verb}](#ottla-{verb})" for verb in root.subcommands) + "\n"]
    parts.append("## Client options\n\n```text\n" + "\n\n".join(shared) + "\n```\n")
    for name, each in sections.items():
        own = [section for section in each if section not in shared]
        note = "\nAlso takes the [client options](#client-options).\n" if own != each else ""
        level = "###" if name.count(" ") > 1 else "##"
        parts.append(f"{level} {name}\n\n```text\n" + "\n\n".join(own) + f"\n```\n{note}")
    return "\n".join(parts)


def check_reference(root: Command) -> list[str]:
    """Reports a stale command reference. With `UPDATE` set, rewrites it instead."""
    text = reference(root)
    if os.environ.get("UPDATE"):
        REFERENCE.write_text(text, encoding="utf-8")
    if REFERENCE.read_text(encoding="utf-8") != text:
        return ["docs/command-reference.md differs from the help; run `UPDATE=1 bash tests/run.sh manual`"]
    return []
