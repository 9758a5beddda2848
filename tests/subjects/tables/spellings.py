"""Sends each spelling of a time through every entrance: produce, a position, a filter, SQL and a table. All must read the same instant, or refuse it."""

import datetime
import json
import subprocess
from pathlib import Path

from tests.support.nodes import OTTLA

from .lake import Lake

SPELLINGS = Path(__file__).parents[3] / "crates/common/values/spellings.tsv"
EPOCH = datetime.datetime.fromtimestamp(0, datetime.UTC)


def run(lake: Lake, *words: str, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run([OTTLA, *words, "-b", lake.bootstrap], input=text, capture_output=True, text=True, check=False)


def output(lake: Lake, *words: str, text: str = "") -> list[str]:
    done = run(lake, *words, text=text)
    assert (done.returncode, "warning" in done.stderr) == (0, False), f"{words}: {done.stderr}"
    return done.stdout.splitlines()


def documents(texts: list[str]) -> str:
    return "".join(json.dumps({"id": index, "t": text}) + "\n" for index, text in enumerate(texts))


def accepted(lake: Lake, instants: dict[str, str]) -> None:
    texts = list(instants)
    times = [datetime.datetime.fromisoformat(instant) for instant in instants.values()]
    stamps = [(time - EPOCH) // datetime.timedelta(milliseconds=1) for time in times]
    output(lake, "produce", "json", "--json-values", "--timestamp-field", "t", text=documents(texts))
    output(lake, "produce", "csv", "--csv", "--timestamp-field", "t", text="t\n" + "".join(f'"{text}"\n' for text in texts))
    for topic in ("json", "csv"):
        assert [json.loads(line)["timestamp"] for line in output(lake, "consume", topic, "-o", "json")] == stamps, topic

    for instant in set(instants.values()):
        expected = [index for index, text in enumerate(texts) if instants[text] == instant]
        found = output(lake, "consume", "json", "--filter", f'value.t == "{instant}"')
        assert [json.loads(line)["id"] for line in found] == expected, f"filter: {instant}"
        found = output(lake, "sql", f"select id from json where t = timestamptz '{instant}' order by id", "-o", "csv")
        assert [int(line) for line in found[1:]] == expected, f"SQL: {instant}"

    # A number in an argument is an offset, or needs @.
    literals = {text: instant for text, instant in instants.items() if not text.replace(".", "").isdigit()}
    comparisons = ", ".join(f"timestamptz '{text}' = timestamptz '{instant}' as c{index}" for index, (text, instant) in enumerate(literals.items()))
    assert output(lake, "sql", f"select {comparisons} from json limit 1", "-o", "csv")[1].split(",") == ["true"] * len(literals)
    for text in literals:
        first = next(index for index, stamp in enumerate(stamps) if stamp >= stamps[texts.index(text)])
        assert json.loads(output(lake, "consume", "json", "--from", text, "-n", "1")[0])["id"] == first, f"--from {text}"

    lake.ottla("table", "enable", "json", "types=t:timestamp")
    assert [row["t"] for row in lake.flushed_rows("json")] == times


def refused(lake: Lake, causes: dict[str, str]) -> None:
    output(lake, "produce", "refused", "--json-values", text=documents(list(causes)))
    for index, (text, cause) in enumerate(causes.items()):
        for words in (
            ["produce", "csv", "--json-values", "--timestamp-field", "t"],
            ["consume", "refused", "--filter", f"value.id == {index} and value.t < timestamp"],
            ["sql", f"select cast(t as timestamptz) from refused where id = {index}"],
        ):
            done = run(lake, *words, text=documents([text]))
            assert done.returncode != 0 and cause in done.stderr, f"{text}: {words}: {done.stdout}{done.stderr}"
    lake.ottla("table", "enable", "refused", "types=t:timestamp")
    assert [row["t"] for row in lake.flushed_rows("refused")] == [None] * len(causes)


def main() -> None:
    rows = [line.split("\t")[1:] for line in SPELLINGS.read_text(encoding="utf-8").splitlines()[1:]]
    with Lake() as lake:
        lake.ottla("topic", "create", "json", "csv", "refused", "-n", "1", "--set", "retention.ms=-1")
        accepted(lake, {text: result for text, result in rows if result[0].isdigit()})
        refused(lake, {text: result for text, result in rows if not result[0].isdigit()})


if __name__ == "__main__":
    main()
