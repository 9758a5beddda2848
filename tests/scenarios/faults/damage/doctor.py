"""Reads the findings of `ottla doctor`, and carries out their remedies as they are printed."""

import json
import re
import shlex
from dataclasses import dataclass

from .cluster import SweepCluster

OFFLINE, DAMAGED, MISSING, METADATA_LOST = "KafkaPartitionsOffline", "KafkaRecordsDamaged", "KafkaRecordsMissing", "KafkaMetadataLost"
# The checks about stored data. Others are their consequences, or depend on the test machine.
CHECKS = (OFFLINE, DAMAGED, MISSING, METADATA_LOST, "KafkaFilesDamaged", "KafkaLogDirectoryOffline", "KafkaRestoreUnconfirmed")


@dataclass(frozen=True)
class Finding:
    check: str
    message: str
    remedy: str

    def commands(self) -> list[list[str]]:
        """Returns the arguments of the remedy's commands. TOPIC stands for each topic that the message names."""
        topics = sorted(set(re.findall(r"(\w+)-\d+\b", self.message)))
        lines = re.findall(r"`ottla ([^`]+)`", self.remedy)
        return [shlex.split(line.replace("TOPIC", topic)) for line in lines for topic in (topics if "TOPIC" in line else [""])]


class Doctor:
    def __init__(self, cluster: SweepCluster) -> None:
        self.cluster = cluster
        self.reported: set[str] = set()
        # The last outcome of each action.
        self.actions: dict[str, str] = {}

    def findings(self) -> list[Finding]:
        items = json.loads(self.cluster.run_ottla("doctor", "-o", "json").stdout)["items"]
        findings = [Finding(item["check"], item["finding"], item["remedy"]) for item in items if item["check"] in CHECKS]
        self.reported.update(finding.check for finding in findings)
        return findings

    def carry_out(self, findings: list[Finding]) -> None:
        """Takes one step. Starting stopped nodes comes first, and a restart, which saves the wait for findings that expire, comes last."""
        urgent = [finding for finding in findings if "This finding clears after" not in finding.remedy]
        if stopped := [node for node in self.cluster.nodes if not self.cluster.is_running(node)]:
            if any(finding.remedy.startswith("Start the") for finding in urgent):
                self.cluster.start(*stopped)
                self.actions["start the stopped nodes"] = "ok"
        elif urgent:
            # `--to BROKERS` is for a broker that is gone for good.
            for command in dict.fromkeys(tuple(command) for finding in urgent for command in finding.commands() if "BROKERS" not in command):
                done = self.cluster.run_ottla(*command, "--yes")
                self.actions[f"ottla {shlex.join(command)}"] = " ".join(done.stderr.split())[:300] if done.returncode else "ok"
        elif findings:
            self.cluster.restart()
            self.actions["restart"] = "ok"
