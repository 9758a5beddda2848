"""SCRAM users, roles, tenants, ACLs, delegation tokens and the audit log. Each turn adds a team, whose name is that of its user, role and tenant."""

from functools import partial
from pathlib import Path

from ..checks import assert_refused, eventually
from .base import Feature

PASSWORD = "team-secret"


class Access(Feature):
    def set_up(self) -> None:
        self.teams: list[str] = []

    def password_config(self, team: str) -> Path:
        return self.cluster.dir / f"{team}.properties"

    def token_config(self, team: str) -> Path:
        return self.cluster.dir / f"{team}-token.properties"

    def check_listed(self, node: int, kind: str) -> None:
        eventually(lambda: {each[kind] for each in self.cluster.items(kind, "list", node=node)}, set(self.teams), f"the {kind}s")

    def use(self, turn: int, node: int) -> None:
        team, ottla = f"team{turn}", partial(self.cluster.ottla, node=node)
        config = self.password_config(team)
        config.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username={team}\nsasl.password={PASSWORD}\n")
        ottla("user", "create", team, stdin=PASSWORD)
        ottla("role", "add", team, f"User:{team}")
        ottla("acl", "create", "--principal", f"User:{team}", "--operation", "Create", "--resource", f"topic:{team}.denied", "--deny")
        ottla("tenant", "create", team, "--prefix", f"{team}.", "--owner", f"Role:{team}", "--rule", "partitions=1")
        self.teams.append(team)
        for broker in self.cluster.brokers:
            self.check_listed(broker, "tenant")
        ottla("token", "create", "--to", str(self.token_config(team)), client_config=config)
        ottla("topic", "create", f"{team}.events", "--partitions", "1", client_config=config)
        # A kill may lose an event that is not written yet.
        eventually(partial(self.unaudited_teams, node), [], "teams whose user is not in the audit log")

    def unaudited_teams(self, node: int) -> list[str]:
        events = self.cluster.ottla("consume", "ottla-audit", node=node)
        return [team for team in self.teams if f'credential of user {team}"' not in events]

    def check(self, node: int) -> None:
        eventually(partial(self.unaudited_teams, node), [], "teams whose user is not in the audit log")
        for kind in "user", "role", "tenant":
            self.check_listed(node, kind)
        # SCRAM is slow in an unoptimized build, so only the oldest and the newest team authenticate.
        for team in {self.teams[0], self.teams[-1]}:
            ottla = partial(self.cluster.ottla, node=node, client_config=self.password_config(team))
            ottla("produce", f"{team}.events", client_config=self.token_config(team), stdin="allowed\n")
            assert_refused(partial(ottla, "topic", "create", f"{team}.denied", "--partitions", "1"), "TOPIC_AUTHORIZATION_FAILED")
            assert_refused(partial(ottla, "topic", "create", f"{team}.wide", "--partitions", "2"), "POLICY_VIOLATION")
