"""Holds the doctor's findings against the truth about each application."""

import re
from dataclasses import dataclass

from .applications import Application

# The words with which a finding asserts a cause. A note offers several causes, so it asserts none.
CLAIMS = {
    "fails": "fails at or after offset",
    "repeats": "has returned to offset",
    "left out": "It has paused this partition, or its worker for it hangs",
    "stopped processing": "The application has stopped processing",
    "behind": " behind on ",
    "no members": "has no members",
    "rebalances": "keeps rebalancing",
    "refused commits": " from OffsetCommit ",
    "blocked": "The consumers are not at fault",
    "expiring": "may lose records",
    "lost": " to retention.",
    "long rebalance": "The rebalance waits",
}
# A command that destroys records or offsets, or fills the disks, and that can be pasted as it is.
HARMFUL = re.compile(r"`ottla (group seek (?![^`]*OFFSET)|group delete|topic delete|txn terminate|txn abort|config set [^`]*retention\.\w+=-1)")


@dataclass(frozen=True)
class Finding:
    severity: str
    message: str
    remedy: str

    def __str__(self) -> str:
        return f"{self.severity}: {self.message}\n        {self.remedy}"


def false_claims(app: Application) -> list[str]:
    """Returns the words that no warning about a faulty application may contain."""
    return [words for claim, words in CLAIMS.items() if claim not in app.true_claims]


def is_harmful(finding: Finding) -> bool:
    return bool(HARMFUL.search(finding.remedy))


def is_wrong(app: Application, finding: Finding) -> bool:
    text = f"{finding.message} {finding.remedy}"
    if app.is_faulty and finding.severity != "note" and any(words in text for words in false_claims(app)):
        return True
    suspects = re.search(r"would be at offsets? (\d+)(?: to (\d+))?; `ottla consume \w+:(\d+)", finding.remedy)
    if not (app.poison and suspects):
        return False
    partition, offset = app.poison
    first, last, named = suspects.groups()
    if int(named) != partition:
        return CLAIMS["fails"] in text
    return not int(first) <= offset <= int(last or first)


def names_client(app: Application, findings: set[Finding]) -> bool:
    return any(f"lient {app.members[0].client} " in finding.message for finding in findings)
