"""Starts three nodes with the manual's production settings: those of security.md, and those of the checklist in cluster.md."""

from tests.distribution.docs.pages import find_block as block
from tests.distribution.docs.session import Session

NODES = (1, 2, 3)
SECURED = "security.md#three-brokers"
CHECKLIST = ["auto.create.topics.enable=false", "log.segment.delete.delay.ms=3600000"]
# The defaults of 50 only take time.
SMALL_INTERNAL_TOPICS = [f"{topic}.num.partitions=3" for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")]


def configure_secured_nodes(s: Session) -> None:
    s.run("unset OTTLA_BROKERS")
    # The page computes its ports from `$id`, so the shell must look up their replacements.
    s.run("clients=(- localhost:19092 localhost:29092 localhost:39092)")
    s.run("controllers=(- localhost:19093 localhost:29093 localhost:39093)")
    ports = {"localhost:${id}9092": "${clients[$id]}", "localhost:${id}9093": "${controllers[$id]}"}
    s.run(block(SECURED, "dev-certs"), replace=ports)


def start_production_cluster(s: Session, *settings: str) -> None:
    """Leaves the shell connected as `admin`. Node 1 has the default addresses for HTTP."""
    configure_secured_nodes(s)
    shared = [*CHECKLIST, *SMALL_INTERNAL_TOPICS, "delegation.token.secret.key=token-secret", f"ottla.table.storage=file://{s.home('tables')}", *settings]
    for node in NODES:
        host = "localhost" if node == 1 else f"host-{node}"
        ports = {"metrics": 9644, "console": 9645, "table": 9646, "registry": 8081, "rest": 8082}
        listeners = [s.localize(f"ottla.{name}.listener={host}:{port}") for name, port in ports.items()]
        with (s.directory / f"{node}.properties").open("a", encoding="utf-8") as file:
            file.write("\n".join([*shared, *listeners, ""]))
    s.run("unset ${!KAFKA_OTTLA_*}")
    s.run(block(SECURED, "storage format"))
    s.run(block(SECURED, "profile create"), "healthy: 3 brokers")


def client_settings(s: Session, user: str = "admin") -> dict[str, str]:
    """Returns the settings of librdkafka, which `ottla` takes too."""
    return {
        "bootstrap.servers": ",".join(s.address(f"localhost:{node}9092") for node in NODES),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": str(s.directory / "certificates/ca.pem"),
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": user,
        "sasl.password": f"{user}-secret",
    }
