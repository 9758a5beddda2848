"""Reads Markdown pages: their headings, code blocks and links."""

import os
import re
import textwrap
from collections import Counter
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from urllib.parse import unquote

ROOT = Path(__file__).resolve().parents[3]
IGNORED_DIRECTORIES = {".git", "target", "node_modules"}


@dataclass
class Block:
    """A fenced or indented code block."""

    location: str
    """`path:line` of the block's first line."""
    section: str
    """Anchor of the nearest heading above the block."""
    text: str


@dataclass
class Page:
    path: Path
    anchors: set[str] = field(default_factory=set)
    blocks: list[Block] = field(default_factory=list)
    prose: list[tuple[str, str]] = field(default_factory=list)
    """Location and text of each line outside the code blocks."""


def indentation(line: str) -> int:
    return len(line) - len(line.lstrip(" "))


def anchor_of(heading: str) -> str:
    """Returns the anchor that GitHub gives to a heading."""
    text = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading)
    return re.sub(r"[^\w\- ]", "", text.strip().lower()).replace(" ", "-")


@cache
def read(path: Path) -> Page:
    page = Page(path)
    lines = path.read_text(encoding="utf-8").splitlines()
    headings: Counter[str] = Counter()
    section, list_indent, index = "", 0, 0
    while index < len(lines):
        line, start = lines[index], index
        location = f"{os.path.relpath(path, ROOT)}:{index + 1}"
        index += 1
        if line.lstrip().startswith("```"):
            while index < len(lines) and lines[index].strip() != "```":
                index += 1
            page.blocks.append(Block(location, section, textwrap.dedent("\n".join(lines[start + 1 : index]))))
            index += 1
        elif line.strip() and indentation(line) >= list_indent + 4 and not lines[start - 1].strip():
            while index < len(lines) and (not lines[index].strip() or indentation(lines[index]) >= list_indent + 4):
                index += 1
            page.blocks.append(Block(location, section, textwrap.dedent("\n".join(lines[start:index])).rstrip()))
        elif line.strip():
            page.prose.append((location, line))
            if item := re.match(r" *(\d+\.|[-*]) ", line):
                list_indent = item.end()
            elif indentation(line) == 0:
                list_indent = 0
            if heading := re.match(r"#+ (.*)", line):
                name = anchor_of(heading[1])
                section = f"{name}-{headings[name]}" if headings[name] else name
                headings[name] += 1
                page.anchors.add(section)
    return page


def all_pages() -> list[Page]:
    paths = []
    for directory, children, files in os.walk(ROOT):
        children[:] = [child for child in children if child not in IGNORED_DIRECTORIES]
        paths += [Path(directory, name) for name in files if name.endswith(".md")]
    return [read(path) for path in sorted(paths)]


def manual() -> list[Page]:
    """Returns the README and the pages under docs/."""
    return [read(path) for path in [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]]


def find_block(section: str, fragment: str = "", skip: int = 0) -> Block:
    """Returns the first block, after `skip` others, that contains `fragment` in a section such as `tls.md#settings`."""
    name, anchor = section.split("#")
    page = read((ROOT / "docs" / name).resolve())
    found = [block for block in page.blocks if block.section == anchor and fragment in block.text]
    if len(found) <= skip:
        raise LookupError(f"{section} has no code block with {fragment!r}; update tests/distribution/docs/procedures.py")
    return found[skip]


def links(page: Page) -> list[tuple[str, Path, str]]:
    """Returns the location, target file and anchor of each relative link."""
    found = []
    for location, line in page.prose:
        for target in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "", line)):
            if not re.match(r"[a-z]+:", target):
                name, _, anchor = unquote(target).partition("#")
                found.append((location, (page.path.parent / name).resolve() if name else page.path, anchor))
    return found


def broken_tables(page: Page) -> list[str]:
    """Reports table rows that were joined with others, lack a separator row, or have another number of cells than their header."""
    problems, columns, previous = [], 0, -2
    for index, (location, line) in enumerate(page.prose):
        text, number = line.strip(), int(location.rpartition(":")[2])
        cells = len(re.findall(r"(?<!\\)\|", text)) - 1
        if not text.startswith("|"):
            if re.search(r"\| *:?---", text):
                problems.append(f"{location}: a table's rows are on one line")
            continue
        if number != previous + 1:
            columns, following = cells, "".join(each for _, each in page.prose[index + 1 : index + 2])
            if not re.fullmatch(r"(\| *:?-+:? *)+\|", following.strip()):
                problems.append(f"{location}: a table's second row must be its separator")
        elif cells != columns:
            problems.append(f"{location}: the row has {cells} cells, and its header {columns}")
        previous = number
    return problems


def check_tables() -> list[str]:
    return [problem for page in all_pages() for problem in broken_tables(page)]


def check_links() -> list[str]:
    """Reports broken relative links in all Markdown files, and pages that the manual's index omits."""
    problems = []
    for page in all_pages():
        for location, target, anchor in links(page):
            if not target.exists():
                problems.append(f"{location}: {os.path.relpath(target, ROOT)} does not exist")
            elif anchor and target.suffix == ".md" and anchor not in read(target).anchors:
                problems.append(f"{location}: {target.name} has no heading #{anchor}")
    index = ROOT / "docs/README.md"
    listed = {index} | {target for _, target, _ in links(read(index))}
    return problems + [f"docs/README.md omits {path.name}" for path in index.parent.glob("*.md") if path not in listed]
