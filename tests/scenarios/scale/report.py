"""Prints each result at once, and collects the missed aims."""

import time


class Report:
    def __init__(self) -> None:
        self.began = time.monotonic()
        self.title = ""
        self.missed: list[str] = []

    def section(self, title: str) -> None:
        self.title = title
        print(f"\n{title}", flush=True)

    def note(self, text: str, verdict: str = "") -> None:
        print(f"{time.monotonic() - self.began:4.0f} s  {verdict:6}  {text}", flush=True)

    def aim(self, is_met: bool, text: str) -> None:
        self.note(text, "ok" if is_met else "MISSED")
        if not is_met:
            self.missed.append(f"{self.title}: {text.splitlines()[0]}")

    def summarize(self) -> None:
        self.section("Missed aims" if self.missed else "All aims are met")
        for text in self.missed:
            print(f"  {text}", flush=True)
