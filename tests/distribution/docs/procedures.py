"""The manual's procedures. Each function follows some pages as a reader would.

`block(...)` is a code block, run as the page has it except for addresses, directories and placeholders such as `ID`.
A plain string is a step that the page describes in prose, test data, or a check of the result.
"""

import csv
import re
import shlex
import shutil
import sys
from collections.abc import Callable

from tests.distribution.docs.pages import ROOT, Block
from tests.distribution.docs.pages import find_block as block
from tests.distribution.docs.production import (
    NODES,
    SECURED,
    client_settings,
    configure_secured_nodes,
    start_production_cluster,
)
from tests.distribution.docs.session import READY, Session, Terminal
from tests.support.nodes import kafka_home

REPLACE_DISK = "replacement.md#replace-a-disk"

type Start = Callable[[Session], dict[str, str]]
"""Starts a cluster at the manual's addresses. Returns the settings that a program needs to authenticate."""


def default_addresses(s: Session, host: str = "localhost") -> dict[str, str]:
    """Returns the environment that moves a broker without a configuration to this session's ports."""
    return {
        "KAFKA_LISTENERS": s.localize(f"PLAINTEXT://{host}:9092"),
        "KAFKA_OTTLA_METRICS_LISTENER": s.address(f"{host}:9644"),
        "KAFKA_OTTLA_CONSOLE_LISTENER": s.address(f"{host}:9645"),
        "KAFKA_OTTLA_REGISTRY_LISTENER": s.address(f"{host}:8081"),
        "KAFKA_OTTLA_REST_LISTENER": s.address(f"{host}:8082"),
        "KAFKA_OTTLA_TABLE_LISTENER": s.address(f"{host}:9646"),
    }


def start_default_broker(s: Session) -> dict[str, str]:
    s.start(block("quickstart.md#quickstart"), environment=default_addresses(s)).expect(READY)
    return {}


def start_in_production(s: Session) -> dict[str, str]:
    start_production_cluster(s)
    return client_settings(s)


def save_program(s: Session, name: str, code: Block, settings: dict[str, str]) -> str:
    """Saves a Python program with a user's settings for the brokers and the registry. Returns the command that runs it."""
    text = code.text
    if settings:
        text = text.replace('"bootstrap.servers": "localhost:9092"', "**SETTINGS")
        user = f"{settings['sasl.username']}:{settings['sasl.password']}"
        text = text.replace('"url": ', f'"basic.auth.user.info": "{user}", "url": ')
    (s.directory / name).write_text(f"SETTINGS = {settings}\n{s.localize(text)}", encoding="utf-8")
    return f"{shlex.quote(sys.executable)} -u {name}"


def typed(transcript: Block) -> str:
    """Returns the commands of a block that also shows their output."""
    return "\n".join(line[2:] for line in transcript.text.splitlines() if line.startswith("$ "))


def readme(s: Session) -> None:
    # The binary under test stands in for the release build.
    built = {"cargo run --release --bin ottla": "ottla"}
    broker = s.start(block("../README.md#ottla", "cargo run"), replace=built, environment=default_addresses(s))
    broker.expect(READY)
    s.run(block("../README.md#ottla", "ottla produce"), "^hello$")
    s.run("curl -fsS http://localhost:9645/api/topics/orders/messages", "hello")
    broker.stop()


def quickstart(s: Session) -> None:
    start_default_broker(s)
    s.run(block("quickstart.md#quickstart", "ottla produce"), "^hello$")
    for language, name in {"python": "hello.py", "java": "Hello.java", "go": "main.go"}.items():
        (s.directory / name).write_text(s.localize(block(f"quickstart.md#{language}").text), encoding="utf-8")
    # The clients are those that tests/install.sh has installed, so nothing is downloaded.
    (s.directory / "libs").symlink_to(kafka_home() / "lib")
    for name in ("go.mod", "go.sum"):
        shutil.copy(ROOT / "tests/subjects/clients/members/go" / name, s.directory)
    programs = {
        "Python": s.start(f"{shlex.quote(sys.executable)} -u hello.py"),
        "Java": s.start("java -XX:TieredStopAtLevel=1 -cp 'libs/*' Hello.java"),
        "Go": s.start("GOPROXY=off GOTMPDIR=$PWD go run ."),
    }
    for language, program in programs.items():
        program.expect("hello\n").expect(f"hello from {language}\n")
    programs["Python"].stop()
    s.run("ottla group list", "hello-python", "hello-java", "hello-go")


def local_cluster(s: Session) -> None:
    section = "quickstart.md#a-local-cluster"
    dev = s.start(block(section, "ottla dev"), replace={"-n 3": "-n 3 --port 0"})
    brokers = re.findall(r'"bootstrap":"([^"]+)"', dev.expect('"nodes"').output())[0]
    s.shell.keyboard.type(f"export OTTLA_BROKERS={brokers}")
    s.run(block(section, "ottla topic create"), "healthy: 3 brokers")
    dev.keyboard.type("kill 2")
    s.retry("ottla partition list --unhealthy", "payments-0")
    dev.keyboard.type("start 2")
    s.run("ottla cluster health --wait 2m")
    dev.stop()


def daily_use(s: Session, start: Start = start_default_broker) -> None:
    settings = start(s)
    s.run(block("commands.md#command-line"), "^hello$")
    s.run("echo key:value > lines.txt; ottla consume orders --group billing")
    s.run(block("transactions.md#transactions"), "load-7")
    s.run(block("transactions.md#abort-a-hanging-transaction", "txn producers"))
    s.run(block("sql.md#sql"), "^o1 +Oslo$", replace={"orders": "sales"})
    s.run(block("groups.md#consumer-groups"), "billing")
    s.run(block("topics.md#retention"))
    s.run(block("topics.md#compaction"))
    s.run(block("queues.md#queues"), "^packed order 10$", replace={"ottla topic create orders": ""})
    s.run(block("queues.md#read-a-queue-from-the-command-line"), "^3$")
    s.run("printf '%s\\n' invalid 77 | ottla produce orders")
    s.start(save_program(s, "worker.py", block("queues.md#a-kafka-client"), settings)).expect("packed order 77\n").kill()
    s.run(block("queues.md#key-ordering"))
    s.run(block("queues.md#delay-and-expiry"))
    s.run(block("queues.md#failed-jobs"), "sent \\d+ jobs back to orders in place")
    s.run(block("queues.md#dead-letters"))
    s.run(block("overload.md#client-quotas"), "alice")
    s.run(block("administration.md#change-settings-without-a-restart"), "259200000")
    s.run(block("troubleshooting.md#nodes-and-data"))
    s.run(block("monitoring.md#monitoring"), "^ottla_")
    s.run(block("health.md#health-checks"), "healthy")
    s.run(block("configuration.md#configuration"), replace={"ottla serve -c ottla.toml": ""})


def topics_and_records(s: Session, start: Start = start_default_broker) -> None:
    start(s)
    s.run(block("topics.md#topics-retention-and-compaction"), "24")
    s.run(block("topics.md#durability"))
    s.run("ottla topic create images; head -c 2000000 /dev/urandom > photo.png; seq 100 > sample.txt")
    s.run(block("topics.md#large-records"))
    s.run(block("topics.md#compression", "try-lz4"), r"^try-zstd .* 100 ")
    s.run(block("topics.md#compression", "config set"))
    s.run(block("topics.md#compaction"))
    s.run(block("topics.md#erase-a-key-within-a-deadline"))
    s.run(r"""printf 'a\t{"amount": 500}\n' > lines.txt; printf 'id,amount\nb,1\n' > orders.csv; echo '{"amount": 2}' > orders.json""")
    s.start("ottla serve --data-dir other", environment=default_addresses(s, "host-9")).expect(READY)
    s.run("ottla topic create copy --partitions 24 orders-old")
    s.run(block("records.md#produce"), replace={"other:9092": "host-9:9092 --yes"})
    s.run(block("records.md#consume"), '"amount": 500', replace={" --follow": ""})
    s.run("ottla consume orders --group billing-old")
    s.run(typed(block("groups.md#check-lag")), "^billing ", replace={"4s": "100ms"})
    s.run(block("groups.md#groups-that-are-slow-on-purpose"))
    s.run(block("groups.md#reset-offsets"))
    s.run(block("topics.md#repartition-a-keyed-topic"))
    s.run("ottla topic delete orders --yes")
    s.run(typed(block("topics.md#undelete-a-topic")))
    s.run("ottla consume orders | wc -l", "^3$")
    s.run(block("monitoring.md#client-telemetry"))
    s.run(block("troubleshooting.md#list-the-clients"))


def tables(s: Session, start: Start = start_default_broker) -> None:
    start(s)
    s.run(typed(block("tables.md#create-a-table", "table enable")), r"^ottla.orders +append")
    s.run(typed(block("tables.md#create-a-table", "table flush")), "4 rows")
    s.run(typed(block("tables.md#query-it", "table connect")), "ATTACH")
    s.run(block("tables.md#keep-one-row-per-key"), "ottla.customers")
    s.run(block("tables.md#change-or-remove-a-table"), "dropped table", confirm=True)


def schemas(s: Session, start: Start = start_default_broker) -> None:
    settings = start(s)
    section = "schemas.md#write-records-with-a-schema"
    s.run(block(section, "topic create"), replace={"pip install": ": pip install"})
    s.run(save_program(s, "order.py", block(section, "AvroSerializer"), settings), "^sent$")
    if not settings:
        s.run("curl -fsS 'http://localhost:9645/api/topics/orders/messages?field=item=tea'", '"decoded":{"text":.*tea')
    s.run(block(section, "ottla produce"), '{"id":1,"item":"tea"}', '{"id":2,"item":"cake"}', "orders-value")
    s.run(block("schemas.md#change-a-schema"), "Order.total.*default", fails="ottla schema register")
    s.run(block("schemas.md#reject-invalid-records"), "schema id", fails="ottla produce")


def http_api(s: Session) -> None:
    start_default_broker(s)
    webhook = block("http.md#write-records", "/records/")
    s.run(typed(webhook), re.escape(webhook.text.splitlines()[-1]))
    s.run(block("http.md#write-records", "v2+json"), '"offset":2')
    s.run(block("http.md#work-on-jobs", "config set"))
    (s.directory / "worker.mjs").write_text(s.prepare(block("http.md#work-on-jobs", "fetch"), "localhost", None), encoding="utf-8")
    worker = s.start("NO_COLOR=1 node worker.mjs").expect("packed order 3\n")
    s.run("curl -fsS --json '{\"id\":4}' localhost:8082/records/orders")
    worker.expect("packed order 1\npacked order 2\npacked order 3\npacked order 4\n")
    s.run(block("http.md#read-a-partition"), "(?i)^ottla-next-offset: 4", '"value":{"id":2}')


def tls(s: Session) -> None:
    for section in ("tls.md#enable-tls", "tls.md#require-client-certificates-mtls"):
        broker = s.start(block(section, "ottla serve")).expect(READY)
        s.run(block(section, "ottla topic list"))
        broker.stop()
    s.run("rm -r certificates; mkdir certificates")
    s.run(block("tls.md#use-your-own-certificates"), host="certificates")
    s.start(block("tls.md#enable-tls", "ottla serve"), replace={"ottla tls dev-certs certificates": ""}).expect(READY)
    s.run(block("tls.md#enable-tls", "ottla topic list"))


def scram(s: Session) -> None:
    s.start(block("authentication.md#scram", "ottla serve")).expect(READY)
    s.run(block("authentication.md#scram", "user create"), "^alice ", "deleted alice", confirm=True)


def disaster_drill(s: Session) -> None:
    start_default_broker(s)
    s.start("ottla serve --data-dir east", environment=default_addresses(s, "host-2")).expect(READY)
    s.run("ottla topic create orders -b host-2:9092; ottla produce orders --value copied -b host-2:9092")
    s.run("touch east.properties")
    s.run(typed(block("mirroring.md#mirroring")), "created mirror main", replace={"east:9092": "host-2:9092"})
    s.run("until ottla consume orders | grep -q copied; do sleep 0.1; done")
    s.run(typed(block("mirroring.md#fail-over")), "orders is writable", confirm=True)
    s.run("ottla produce orders --value drill")
    s.run(typed(block("mirroring.md#rehearse-a-failover")), "reverting orders", confirm=True)
    s.run("until ottla mirror describe main | grep -q 'orders  *mirroring'; do sleep 0.1; done")
    s.run("ottla consume orders.unmirrored", r"\Adrill\n\Z")
    s.run(typed(block("mirroring.md#fail-over")), "orders is writable", confirm=True)
    s.run("ottla produce orders --value surplus -b host-2:9092; ottla produce orders --value new")
    old_source = {"west:9092": "localhost:9092 -b host-2:9092"}
    s.run(typed(block("mirroring.md#fail-back")), "created mirror main", replace=old_source, confirm=True)
    s.run("until ottla consume orders -b host-2:9092 | grep -q new; do sleep 0.1; done")
    s.run("ottla consume orders.unmirrored -b host-2:9092", r"\Asurplus\n\Z")


def single_node_backup(s: Session) -> None:
    s.run("printf '%s\\n' log.dirs=/var/lib/ottla listeners=PLAINTEXT://localhost:9092 > server.properties")
    broker = s.start("ottla serve -c server.properties").expect(READY)
    s.run("ottla topic create orders; echo before | ottla produce orders")
    broker.stop()
    s.run(block("backup.md#back-up-a-node"))
    broker = s.start("ottla serve -c server.properties").expect(READY)
    s.run("echo after | ottla produce orders")
    broker.stop()
    s.start(block("backup.md#restore-a-single-node")).expect(READY)
    s.run("ottla consume orders", r"\Abefore\n\Z")

    drill = block("backup.md#run-a-restore-drill")
    consume = drill.text.splitlines()[-1]
    bucket = {"s3://BUCKET/PREFIX?region=eu-central-1&": f"file://{s.home('bucket')}?"}
    s.start(drill, replace=bucket | {consume: ""}).expect(READY)
    s.run(consume, r"\Abefore\n\Z")


def secured_cluster(s: Session) -> None:
    """Sets up TLS, SCRAM and ACLs on three nodes, replaces a disk, and restores all nodes from backups."""
    configure_secured_nodes(s)
    s.run(block(SECURED, "storage format"))
    s.run(block(SECURED, "profile create"), "healthy: 3 brokers")
    s.run(block(SECURED, "acl create"), "^hello$", "TOPIC_AUTHORIZATION_FAILED", fails="ottla topic create other")

    s.run(block("acls.md#grant-and-revoke-permissions"), "User:bob", confirm=True)

    s.run(block(REPLACE_DISK, "partition list"), r"orders-0 +\d +\d,\d,\d +\d,\d,\d")
    s.run("kill %3; wait %3; rm -r data-3; mkdir data-3")
    cluster_id = s.run("ottla cluster info", r"\Acluster \S+:").split()[1].rstrip(":")
    config = {"server.properties": "3.properties"}
    s.run(block(REPLACE_DISK, "storage format"), replace=config | {" ID ": f"={cluster_id} "})
    replaced = s.start(block(REPLACE_DISK, "ottla serve"), replace=config).expect(READY)
    s.run(block(REPLACE_DISK, "cluster health"), "healthy: 3 brokers")
    s.run("grep -c hello data-3/orders-0/*.log")

    def files(node: int) -> dict[str, str]:
        return {"/var/lib/ottla": f"data-{node}", "node-1.tar": f"node-{node}.tar"}

    for node in NODES:
        # The page says that tar exits with 1 if a running node changes a file.
        s.run(block("backup.md#back-up-a-node"), replace=files(node) | {" .": " . || [ $? = 1 ]"})
    s.run("echo after | ottla produce orders -p alice; ottla user delete alice --yes")
    s.run("kill %1 %2")
    replaced.stop()
    s.run("wait")
    restore = block("backup.md#restore-a-single-node")
    for each in [s.start(restore, replace=files(n) | {"server.properties": f"{n}.properties"}) for n in NODES]:
        each.expect(READY)
    s.run(block("backup.md#restore-a-whole-cluster"), "healthy: 3 brokers")
    s.run("ottla consume orders -p alice", r"\Ahello\n\Z")
    s.run("echo again | ottla produce orders -p alice", "offset 1")
    s.run("ottla topic create other -p alice", "TOPIC_AUTHORIZATION_FAILED", fails="ottla topic create")


def administration_in_production(s: Session) -> None:
    start_production_cluster(s)
    s.run("ottla topic create orders --replicas 2; echo hello | ottla produce orders")
    s.run(block("administration.md#raise-a-replication-factor"), confirm=True)
    s.run(block("administration.md#move-partitions"), confirm=True)
    s.run(block("administration.md#maintenance"), "leads no partition", "no longer in maintenance")
    s.run(block("administration.md#self-balancing"), "would move")
    s.run(block("brokers.md#stray-logs"))
    s.run(block("monitoring.md#who-sees-which-names", "user create"))
    s.retry("curl -fsS -u prometheus:change-me localhost:9644/metrics", 'topic="orders"')
    (s.directory / "admin.properties").write_text("".join(f"{key}={value}\n" for key, value in client_settings(s).items()), encoding="utf-8")
    lines = block("authentication.md#delegation-tokens").text.splitlines()
    s.run(lines[0], "authenticates with token")
    s.retry(lines[1], "^orders ")


SET_UP = "cluster.md#set-up-three-nodes"


def configure_node(s: Session, node: int, roles: str = "broker,controller") -> None:
    host = f"host-{node}"
    text = block(SET_UP, "process.roles").text.replace("node.id=1", f"node.id={node}")
    text = text.replace("broker,controller", roles).replace("://host-1", f"://{host}")
    if "controller" not in roles:
        text = re.sub(",CONTROLLER://.*", "", text)
    (s.home(host) / "server.properties").write_text(s.localize(text, host) + "\n", encoding="utf-8")


def with_probes(node: int) -> dict[str, str]:
    """Gives a node's metrics listener a fixed port. The session's default is port 0, which `ottla health` cannot find."""
    return {"server.properties": f"server.properties --override ottla.metrics.listener=host-{node}:9644"}


def start_node(s: Session, node: int) -> Terminal:
    return s.start(block(SET_UP, "ottla serve"), host=f"host-{node}", replace=with_probes(node))


def set_up_cluster(s: Session, format_options: str = "") -> dict[int, Terminal]:
    for node in NODES:
        configure_node(s, node)
    s.run(block(SET_UP, "storage format"), host="host-1", replace={"--standalone": f"--standalone {format_options}"})
    nodes = {node: start_node(s, node) for node in NODES}
    for each in nodes.values():
        each.expect(READY)
    s.run(block(SET_UP, "add-controller"), "healthy: 3 brokers")
    s.run("ottla topic create orders --partitions 4 --replicas 3; echo hello | ottla produce orders")
    return nodes


def maintenance(s: Session) -> None:
    """Sets up a dynamic quorum, replaces a disk, restarts a node, raises a feature, and adds and removes a broker."""
    nodes = set_up_cluster(s, "--release-version 4.3")  # Leaves a level to upgrade to.
    s.run(block("cluster.md#production-checklist"), host="host-1")

    nodes[3].stop()
    s.run("rm -r /var/lib/ottla; mkdir /var/lib/ottla", host="host-3")
    nodes[3] = s.start(block(REPLACE_DISK, "ottla serve"), host="host-3").expect(READY)
    s.run(block(REPLACE_DISK, "add-controller"), confirm=True)
    s.run(block(REPLACE_DISK, "cluster health"), "healthy: 3 brokers")

    s.run(block("administration.md#rolling-restart", "--safe-to-stop"), "^safe to stop", host="host-2", replace=with_probes(2))
    nodes[2].stop()
    nodes[2] = start_node(s, 2)
    s.run(block("administration.md#rolling-restart", "--caught-up"), "^caught up", host="host-2", replace=with_probes(2))

    features = s.run("ottla feature list -o csv").lower().splitlines()
    level = next(row["highest"] for row in csv.DictReader(features) if "metadata.version" in row.values())
    s.run(block("upgrade.md#upgrade"), replace={"LEVEL": level}, confirm=True)

    configure_node(s, 4, roles="broker")
    added = start_node(s, 4).expect(READY)
    s.run(block("administration.md#add-brokers"), confirm=True)
    s.run("ottla partition list orders", r"^orders-\d +\d +[\d,]*4")
    s.run(block("administration.md#maintenance"), "leads no partition", "no longer in maintenance")
    s.run(block("administration.md#raise-a-replication-factor"), confirm=True)
    s.run(block("brokers.md#stray-logs"), confirm=True)
    s.run(block("administration.md#throttles"), confirm=True)
    s.run(block("administration.md#remove-brokers"), "4 is decommissioned", replace={" 4 5": " 4"}, confirm=True)
    added.stop()
    s.run(block("administration.md#self-balancing"), "would move")
    s.run("ottla cluster health --wait 2m; ottla consume orders", "healthy: 3 brokers", "^hello$")


def lost_majority(s: Session) -> None:
    nodes = set_up_cluster(s)
    for each in nodes.values():
        each.kill()
    section = "quorum.md#recover-from-a-lost-majority"
    s.retry(block(section, "--dry-run"), host="host-1")  # Fails until the killed node has released its lock.
    s.run(block(section, "recover-quorum", skip=1), host="host-1", confirm=True)
    start_node(s, 1).expect(READY)
    s.run(block(section, "mv "), host="host-2")
    s.run("rm -r /var/lib/ottla", host="host-3")
    for each in [start_node(s, 2), start_node(s, 3)]:
        each.expect(READY)
    s.run(block(SET_UP, "add-controller"), "healthy: 3 brokers")
    s.run("ottla consume orders", "^hello$")


# The procedures that work on any cluster.
EXAMPLES = [daily_use, topics_and_records, tables, schemas]
ALL: list[Callable[[Session], None]] = [
    readme,
    quickstart,
    local_cluster,
    *EXAMPLES,
    http_api,
    tls,
    scram,
    disaster_drill,
    single_node_backup,
    secured_cluster,
    maintenance,
    lost_majority,
]
