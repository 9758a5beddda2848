"""Short transactions that commit or abort."""

from tests.scenarios.faults.power_cut_workloads import Transactions


class SettledTransactions(Transactions):
    def finish(self) -> None:
        # A commit is acknowledged before its markers are written. Initializing a new producer waits for them.
        self.producer = None
        super().finish()
