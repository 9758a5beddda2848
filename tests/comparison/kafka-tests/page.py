"""Writes conformance.md from the results of run.sh, the baseline and the reasons.

Prints the tests that neither pass nor have a reason, and exits with 1 if there are any.
"""
import collections
import os
import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
PAGE = HERE / "conformance.md"
LOGS = pathlib.Path(os.environ.get("OTTLA_CACHE", pathlib.Path.home() / ".cache/ottla")) / "kafka-tests" / "logs"
SUITES = ["tools", "clients", "storage"]
TITLES = {
    "tools": "Command-line tools (`kafka-tools`)",
    "clients": "Clients (`kafka-clients-integration-tests`)",
    "storage": "Tiered storage and logs (`kafka-storage`)",
}
# The status of a test without a result.
NOT_RUN = "a test run: there is no result yet"
# Failure messages that serve as a reason.
TELLING = {
    "PLAIN has no users": "security: TLS, SASL, ACLs",
    "the default SASL mechanism, needs a keytab": "security: TLS, SASL, ACLs",
    "there is no authorizer yet": "security: TLS, SASL, ACLs",
    "The cluster does not support the new CONSUMER group protocol": "the consumer group protocol (KIP-848)",
}


def rows(path):
    text = path.read_text() if path.exists() else ""
    return [line.split("\t") for line in text.splitlines()]


def plain(test):
    """Returns a test's name without its controller mode, which may differ between runs."""
    name = re.sub(r"(Isolated|Combined),?", "", test).replace("  ", " ").strip()
    # Some are listed twice, once with their parameters.
    return re.sub(r"^(\w+) \1\(TestInfo\)$", r"\1", name)


def results(suite):
    found = {}
    for path in sorted((LOGS / suite).glob("*.tsv")):
        if not path.stem.endswith((".some", ".retry")):
            for row in rows(path):
                found[row[1], plain(row[2])] = (row[3], row[5] if len(row) > 5 else "")
    return found


class Reasons:
    def __init__(self):
        self.lines = rows(HERE / "reasons.tsv")[1:]

    def of(self, name, test, kind=None):
        for line_class, pattern, line_kind, reason in self.lines:
            names = {test, test.split()[0]}
            if line_class in (name, "*") and kind in (None, line_kind) and any(re.fullmatch(pattern, n) for n in names):
                return reason
        return None


def earlier():
    """Returns the failing tests that the page lists for each class, with their reasons. "*" means all."""
    text = PAGE.read_text()
    found = {name: {} for name in re.findall(r"^\| ([\w.]+) \| \d", text, re.MULTILINE)}
    for section in text.split("\n### ")[1:]:
        title, _, lines = section.partition("\n")
        reason = re.sub(r": \d+$", "", title)
        for name, tests in re.findall(r"^- `([\w.]+)`: (.*)$", lines, re.MULTILINE):
            for test in re.findall(r"`([^`]+)`", tests) or ["*"]:
                found[name][test] = reason[0].lower() + reason[1:]
    return found


def judge(row, got, reasons, before):
    """Returns whether the test passed, and the reason if not. A class that was not rerun keeps its result from `before`."""
    _, name, test, baseline, _, java = (row + [""] * 6)[:6]
    skipped = reasons.of(name, plain(test), "skip")
    if skipped:
        return False, skipped
    if java:
        return False, "a Java plug-in loaded by the broker"
    if baseline != "passed":
        return False, "access to the internals of Kafka's broker"
    short = name.removeprefix("org.apache.kafka.")
    if short in before and not any(known == name for known, _ in got):
        reason = before[short].get("*", before[short].get(plain(test)))
        return reason is None, reason
    result, message = got.get((name, plain(test)), got.get((name, "(class)"), ("missing", "")))
    if result == "passed":
        return True, None
    if result == "missing":
        return False, NOT_RUN
    for pattern, reason in TELLING.items():
        if re.search(pattern, message):
            return False, reason
    return False, reasons.of(name, plain(test)) or f"? {result}: {message[:160]}"


def table(suite, baseline, got, reasons, before, missing):
    classes = collections.defaultdict(lambda: collections.Counter())
    for row in baseline:
        passed, reason = judge(row, got, reasons, before)
        classes[row[1]]["all"] += 1
        if passed:
            classes[row[1]]["passed"] += 1
        else:
            missing[reason][row[1]].append(plain(row[2]))
    total = sum(classes.values(), collections.Counter())
    yield f"\n## {TITLES[suite]}\n"
    yield "| class | tests | passed | does not pass |"
    yield "|---|--:|--:|--:|"
    for name, count in sorted(classes.items()) + [("**all**", total)]:
        rest = count["all"] - count["passed"]
        cells = [name.removeprefix("org.apache.kafka."), *(number or "" for number in (count["all"], count["passed"], rest))]
        yield "| " + " | ".join(map(str, cells)) + " |"


def overview(baselines, missing):
    failing = sum(len(tests) for classes in missing.values() for tests in classes.values())
    total = sum(map(len, baselines.values()))
    yield f"\n**{total - failing} of {total} tests pass.** What the others need:\n"
    yield "| needed | tests |"
    yield "|---|--:|"
    for reason in by_size(missing):
        yield f"| {reason} | {sum(map(len, missing[reason].values()))} |"


def by_size(missing):
    return sorted(missing, key=lambda reason: -sum(map(len, missing[reason].values())))


def listing(missing, baseline_sizes):
    yield "\n## Tests that do not pass, by requirement\n"
    for reason in by_size(missing):
        classes = missing[reason]
        yield f"\n### {reason[0].upper() + reason[1:]}: {sum(map(len, classes.values()))}\n"
        for name, tests in sorted(classes.items()):
            short = name.removeprefix("org.apache.kafka.")
            if len(tests) == baseline_sizes[name]:
                yield f"- `{short}`: all {len(tests)}" if len(tests) > 1 else f"- `{short}`: `{tests[0]}`"
            else:
                yield f"- `{short}`: " + ", ".join(f"`{test}`" for test in sorted(tests))


def main():
    reasons = Reasons()
    missing = collections.defaultdict(lambda: collections.defaultdict(list))
    baselines = {suite: rows(HERE / "baseline" / f"{suite}.tsv") for suite in SUITES}
    sizes = collections.Counter(row[1] for baseline in baselines.values() for row in baseline)
    before = earlier()
    tables = [line for suite in SUITES for line in table(suite, baselines[suite], results(suite), reasons, before, missing)]
    text = (HERE / "page.md").read_text() + "\n".join([*overview(baselines, missing), *tables, *listing(missing, sizes)]) + "\n"
    PAGE.write_text(re.sub(r"\n{3,}", "\n\n", text))
    unexplained = {reason: classes for reason, classes in missing.items() if reason.startswith("? ")}
    for reason, classes in unexplained.items():
        for name, tests in classes.items():
            print(name, ", ".join(tests), reason, sep="\t")
    sys.exit(1 if unexplained else 0)


main()
