"""What each changing verb must do in which state. `@` is a name of the scenario's own; witness.py has the facts."""

import re
from dataclasses import dataclass

from tests.distribution.docs import verbs
from tests.distribution.docs.usage import Command
from tests.scenarios.verbs import steps
from tests.scenarios.verbs.stage import Step

# Verbs that never change a cluster. Those that need none are `local` in tests/distribution/docs/verbs.txt.
READ_ONLY = """topic list, topic describe, sql, group list, group describe, group lag, schema list, schema get, schema check, schema diff,
    table list, table describe, table connect, share list, share describe, streams list, streams describe, txn list, txn describe, txn producers,
    doctor, client list, health, debug bundle, client-metrics list, bench consume, cluster info, cluster health, cluster quorum, cluster balance,
    config get, config diff, broker list, broker disks, partition list, partition moves, feature list, remote list-unknown, whoami, user list,
    acl list, acl check, role list, tenant list, tenant describe, quota list, token list, mirror list, mirror describe, mirror verify"""

# Verbs that every state allows.
NEVER_REFUSED = ["ottla cluster confirm-original"]


@dataclass(frozen=True)
class Scenario:
    command: str
    given: tuple[Step, ...] = ()
    needs: str = ""
    """The least permissions. Without any one of them, the command must be refused."""
    then: tuple[Step, ...] | None = None
    """The steps that confirm the effect. `None` if the state does not allow the command."""
    asks: bool = False
    repeats: bool = False
    """Whether the command is meant to add something each time."""


def does(command: str, given: tuple[Step, ...], needs: str, *then: Step, repeats: bool = False) -> Scenario:
    return Scenario(command, given, needs, then, repeats=repeats)


def asks(command: str, given: tuple[Step, ...], needs: str, *then: Step) -> Scenario:
    return Scenario(command, given, needs, then, asks=True)


def refuses(command: str, given: tuple[Step, ...] = ()) -> Scenario:
    return Scenario(command, given)


ALTER = "Alter cluster"
VISIBLE = "acl create --principal User:* --operation Describe --resource topic:@"
TOPIC = ("topic create @",)
RECORDS = (*TOPIC, "produce @ -f three.json")
GROUP = (*RECORDS, "consume @ --group @")
QUEUE = (*RECORDS, "share seek @ @ --to start")
DEAD_LETTER = (
    *QUEUE,
    "topic create dlq.@ --set errors.deadletterqueue.group.enable=true",
    "config set group:@ errors.deadletterqueue.topic.name=dlq.@ errors.deadletterqueue.copy.record.enable=true",
    "consume @ --share-group @ --ack reject -n 3",
    "+dlq.@-0 holds 0..3; +group @ is Empty; +group @ has lag 0",
)
SCHEMA = ("schema register @-value int.avsc",)
FROZEN = (*SCHEMA, "schema mode @-value --set READONLY")
TABLE = (*RECORDS, steps.watch_table, "table enable @ commit.ms=3600000", "table flush @")
STOPPED_TABLE = (*TABLE, "topic delete @", "topic create @ --set ottla.table.mode=append --set ottla.table.value=json", "produce @ -f three.json", "+table is stopped")
IN_SOURCE = ("source topic create @", "source produce @ -f three.json")
CREATE_MIRROR = "mirror create @ --from SOURCE topics=@ groups=@ copy=none sync.ms=1000"
MIRROR = (*IN_SOURCE, steps.watch_mirror, CREATE_MIRROR, "+@-0 holds 0..3; +@ is mirroring")
FAILED_OVER = (*MIRROR, "mirror failover @")
TOKEN = ("token create --renewer User:@-least", steps.find_token)
ROLE = (*TOPIC, steps.watch_user, "role add @ User:other", "acl create --principal Role:@ --operation Read --resource topic:@")
TENANT = (*TOPIC, steps.watch_user, "tenant create @ --prefix @ --owner User:@")

# Scenarios that touch only their own resources, and run side by side.
SHARED = [
    does("topic create @ --partitions 2", (), "Create topic:@", r"+@-1 is on \d,\d,\d"),
    refuses("topic create @ --replicas 9"),
    refuses("topic create @ --if-not-exists --set retention.ms=soon"),
    asks("topic delete @", RECORDS, "Delete topic:@", "-topic @"),
    refuses("topic delete __consumer_offsets", GROUP),
    does("topic undelete @", (*RECORDS, "topic delete @"), "Create topic:@, Delete topic:@", "+@-0 holds 0..3"),
    refuses("topic undelete @", (*RECORDS, "topic delete @", *TOPIC)),
    does("topic add-partitions @ --to 2", TOPIC, "Alter topic:@", "+@-1 holds 0..0"),
    asks("topic add-partitions @ --to 2", (*TOPIC, "produce @ --key k --value v"), "Alter topic:@", "+@-1 holds 0..0"),
    refuses("topic add-partitions @ --to 2", ("topic create @ --partitions 3",)),
    asks("topic trim @ --before 2", RECORDS, "Delete topic:@", "+@-0 holds 2..3"),
    refuses("topic trim @ --before end", ("topic create @ --set cleanup.policy=compact", "produce @ --key k --value v")),
    does("topic copy @ @-copy", RECORDS, "Read topic:@, DescribeConfigs topic:@, Create topic:@-copy, Write topic:@-copy", "+@-copy-0 holds 0..3"),
    refuses("topic copy @ @-copy"),
    does("produce @ -f three.json", TOPIC, "Write topic:@", "+@-0 holds 0..3", repeats=True),
    does("produce @ --create -f three.json", (), "Create topic:@, Write topic:@", "+@-0 holds 0..3", repeats=True),
    does("produce @ --txn @ -f three.json", TOPIC, "Write topic:@, Write transactional-id:@", "+transaction @ is CompleteCommit", repeats=True),
    refuses("produce @ -f three.json"),
    refuses("produce @ -f three.json", MIRROR),
    does("bench produce @ --time 200ms --rate 20", TOPIC, "Write topic:@", "-@-0 holds 0..0"),
    refuses("bench produce @ --time 200ms --rate 20", MIRROR),
    does("consume @ --group @", RECORDS, "Read topic:@, Read group:@", "+group @ is at @-0:3"),
    refuses("consume @ --group @"),
    does("consume @ --share-group @", QUEUE, "Read topic:@, Read group:@", "+group @ has lag 0; +group @ is Empty"),
    does("config set topic:@ compression.type=zstd", RECORDS, "AlterConfigs topic:@", "+topic @ has compression.type=zstd"),
    asks("config set topic:@ retention.ms=1", RECORDS, "AlterConfigs topic:@", "+topic @ has retention.ms=1"),
    refuses("config set topic:@ cleanup.policy=never", TOPIC),
    does("config unset topic:@ compression.type", ("topic create @ --set compression.type=lz4",), "AlterConfigs topic:@", "-topic @ has compression.*"),
    refuses("config unset topic:@ compression.type"),
    asks("group seek @ --to start", GROUP, "Read topic:@, Read group:@", "+group @ is at @-0:0"),
    refuses("group seek @ --to start", (*GROUP, steps.member)),
    asks("group delete @", GROUP, "Delete group:@", "-group @ .*"),
    refuses("group delete @", (*GROUP, steps.member)),
    asks("group delete-offsets @ @", GROUP, "Read topic:@, Delete group:@", "-group @ is at .*"),
    refuses("group delete-offsets @ @", (*GROUP, steps.member)),
    asks("group remove-member @ one", (*GROUP, steps.member), "Read group:@", "-group @ has member .*"),
    refuses("group remove-member @ none", (*GROUP, steps.member)),
    asks("txn terminate @", (*TOPIC, steps.open_transaction), "Write transactional-id:@", "-transaction @ is Ongoing; +@-0 holds 0..2"),
    refuses("txn terminate @"),
    does("txn abort @", RECORDS, "Read topic:@"),
    refuses("txn abort @"),
    asks("txn abort @", (*TOPIC, steps.open_transaction), "Read topic:@, Write transactional-id:@", "-transaction @ is Ongoing; +@-0 holds 0..2"),
    asks("share seek @ @ --to end", QUEUE, "Read topic:@, Read group:@", "+group @ is at @-0:3"),
    refuses("share seek @ @ --to start", (*TOPIC, steps.worker)),
    refuses("share seek @ @ --to start", GROUP),
    asks("share delete @", QUEUE, "Delete group:@", "-group @ .*"),
    refuses("share delete @", (*TOPIC, steps.worker)),
    does("share redrive @", DEAD_LETTER, "Read topic:@, Read group:@", "-group @ has lag 0; +@-0 holds 0..3"),
    refuses("share redrive @", TOPIC),
    does("schema register @-value long.avsc", SCHEMA, "Write topic:@", "+subject @-value has version 2"),
    refuses("schema register @-value string.avsc", SCHEMA),
    asks("schema register @-value scale-4.avsc", ("schema register @-value scale-2.avsc",), "Write topic:@", "+subject @-value has version 2"),
    refuses("schema register @-value long.avsc", FROZEN),
    refuses("schema register @-value long.avsc --id 900", SCHEMA),
    asks("schema delete @-value", SCHEMA, "Delete topic:@", "-subject @-value has version 1; +subject @-value keeps version 1"),
    asks("schema delete @-value --permanent", SCHEMA, "Delete topic:@", "-subject .*"),
    refuses("schema delete @-value", FROZEN),
    refuses("schema delete @-value", ("schema register @-value scale-2.avsc", "schema register @-key referrer.avsc -r R=@-value@1")),
    does("schema config @-value --compatibility FULL", SCHEMA, "AlterConfigs topic:@", "+subject @-value has compatibilityLevel=FULL"),
    refuses("schema config @-value --compatibility FULL", FROZEN),
    refuses("schema config @-value --set compatibilityPolicy=LAX", SCHEMA),
    does("schema mode @-value --set READONLY", SCHEMA, "AlterConfigs topic:@", "+subject @-value has mode=READONLY"),
    asks("schema mode @-value --set IMPORT", (*SCHEMA, "schema delete @-value"), "AlterConfigs cluster, DescribeConfigs topic:@", "-subject .*"),
    refuses("schema mode @-value --set IMPORT", SCHEMA),
    does("table enable @", (*RECORDS, steps.watch_table), "Read topic:@, AlterConfigs topic:@", "+table has 3 rows"),
    refuses("table enable @ mode=sideways", RECORDS),
    does("table enable @ invalid=skip", STOPPED_TABLE, "Read topic:@, AlterConfigs topic:@", "+topic @ has ottla.table.invalid=skip"),
    does("table flush @", (*TABLE, "produce @ -f three.json"), "Describe topic:@, AlterConfigs topic:@", "+table has 6 rows"),
    refuses("table flush @", (*TABLE, "table disable @")),
    does("table rewrite @", TABLE, "Describe topic:@, AlterConfigs topic:@", "+table has 3 rows"),
    refuses("table rewrite @", (*TABLE, "table disable @")),
    does("table disable @", TABLE, "Describe topic:@, AlterConfigs topic:@", "+topic @ has ottla.table.mode=off; +table has 3 rows"),
    refuses("table disable @", RECORDS),
    does("table resume @ --from earliest", STOPPED_TABLE, "Describe topic:@, AlterConfigs topic:@", "+table has 6 rows"),
    refuses("table resume @", TABLE),
    refuses("table resume @", STOPPED_TABLE),
    asks("table drop @", TABLE, "Delete topic:@, AlterConfigs topic:@", "-table has .*; +@-0 holds 0..3"),
    refuses("table drop @", RECORDS),
    does("client-metrics set @ --metrics org.", (), "AlterConfigs cluster", "+client_metrics @ has metrics=org."),
    refuses("client-metrics set @ --metrics org. --match colour=red"),
    asks("client-metrics delete @", ("client-metrics set @ --metrics org.",), "AlterConfigs cluster", "-client_metrics .*"),
    refuses("client-metrics delete @"),
    does("user create @", (), ALTER, steps.has_new_password),
    asks("user create @", (*TOPIC, steps.watch_user), ALTER, steps.has_new_password),
    refuses("user create @ --iterations 1"),
    does("user passwd @", (*TOPIC, steps.watch_user), ALTER, steps.has_new_password),
    refuses("user passwd @"),
    asks("user delete @", ("user create @",), ALTER, "-user @ .*"),
    refuses("user delete @"),
    does("acl create --principal User:@ --operation Read --resource topic:@", (*TOPIC, steps.watch_user), ALTER, "+@ may READ"),
    refuses("acl create --principal User:@ --operation Read --resource 'topic:*-@'"),
    asks("acl delete --principal User:@", (*TOPIC, steps.watch_user, "acl create --principal User:@ --operation Read --resource topic:@"), ALTER, "-@ may .*"),
    refuses("acl delete --principal User:@"),
    does("quota set --user @ producer_byte_rate=1000", (), "AlterConfigs cluster", "+quota @ producer_byte_rate=1000"),
    refuses("quota set --user @ connection_creation_rate=1"),
    does("quota delete --user @ producer_byte_rate", ("quota set --user @ producer_byte_rate=1000",), "AlterConfigs cluster", "-quota .*"),
    refuses("quota delete --user @ colour"),
    does("role add @ User:@", ROLE, ALTER, "+@ may READ"),
    refuses("role add @ Role:other"),
    does("role remove @ User:@", (*ROLE, "role add @ User:@"), ALTER, "-@ may .*"),
    refuses("role remove @ User:mistyped", ROLE),
    asks("role delete @", (*ROLE, "role add @ User:@"), ALTER, "-@ may .*; -acl .* Role:@ .*"),
    refuses("role delete @"),
    does("tenant create @ --prefix @ --owner User:@", (*TOPIC, steps.watch_user), ALTER, "+@ may DELETE"),
    refuses("tenant create @-inner --prefix @.inner", TENANT),
    does("tenant set @ --remove-owner User:@", TENANT, ALTER, "-@ may .*"),
    refuses("tenant set @ --remove-owner User:mistyped", TENANT),
    asks("tenant delete @", TENANT, ALTER, "-@ may .*; +topic @"),
    refuses("tenant delete @"),
    does("token create --owner User:@", (), "CreateTokens user:User:@", "+token of @ .*", repeats=True),
    refuses("token create --renewer Group:@"),
    refuses("token create --to three.json"),
    does("token renew TOKEN --for 2h", TOKEN, "", "+token .* lasts 2h .*"),
    refuses("token renew none"),
    asks("token expire TOKEN", TOKEN, "", "-token .*"),
    refuses("token expire TOKEN", ("token create --owner User:@", steps.find_token)),
    does(CREATE_MIRROR, (*IN_SOURCE, steps.watch_mirror), ALTER, "+@-0 holds 0..3; -@ is writable; +@ is mirroring"),
    refuses(CREATE_MIRROR, (*IN_SOURCE, *TOPIC)),
    does("mirror set @ topics=@,@-new", (*MIRROR, "source topic create @-new"), ALTER, "+topic @-new; +@-new is mirroring"),
    refuses("mirror set @ colour=red", MIRROR),
    does("mirror pause @", MIRROR, ALTER, "+@ is paused", steps.is_not_copied),
    refuses("mirror pause @"),
    does("mirror resume @", (*MIRROR, "mirror pause @", "+@ is paused", steps.is_not_copied), ALTER, "+@-0 holds 0..4; +@ is mirroring"),
    refuses("mirror resume @"),
    does("mirror forward @", MIRROR, ALTER, steps.is_forwarded),
    refuses("mirror forward @"),
    does("mirror promote @", MIRROR, ALTER, "+@ is writable"),
    refuses("mirror promote @ --wait 1s", (*MIRROR, "mirror pause @")),
    asks("mirror failover @", MIRROR, ALTER, "+@ is writable"),
    refuses("mirror failover @"),
    asks("mirror revert @", (*FAILED_OVER, "produce @ --value drill"), ALTER, "+@.unmirrored-0 holds 0..1; +@-0 holds 0..3; +@ is mirroring"),
    refuses("mirror revert @"),
    does("mirror resync @", MIRROR, ALTER),
    refuses("mirror resync @"),
    does("mirror delete @", FAILED_OVER, ALTER, "-@ is failed-over; +@-0 holds 0..3"),
    refuses("mirror delete @", MIRROR),
    does("import @ --from SOURCE --only topics", IN_SOURCE, f"{ALTER}, Create topic:@, Write topic:@", "+@-0 holds 0..3"),
    refuses("import @ --from SOURCE --only topics", (*IN_SOURCE, *TOPIC, "produce @ --value other")),
    does("partition skip-damaged @", RECORDS, "Describe topic:@, Describe cluster"),
    asks("partition skip-damaged @", (steps.damage,), f"Describe topic:@, {ALTER}", "-damage"),
    refuses("partition skip-damaged @"),
]

ON_EXTRA = (steps.extra_broker, *RECORDS, "partition move @ --to EXTRA,1,2 --wait", "+@-0 is on EXTRA,1,2")
ON_ONE_TWO = (*RECORDS, "partition move @ --to 1,2 --wait", "partition elect @", "+@-0 is led by 1")
MOVE = "Describe topic:@, Alter cluster"

# Scenarios that concern nodes, and run one at a time. Their steps work in any order.
ALONE = [
    does("schema config @-value --set normalize=true", ("schema config --compatibility FULL", *SCHEMA), "AlterConfigs topic:@",
         "+subject @-value has normalize=True; +subject @-value has compatibilityLevel=FULL", steps.later("schema config --reset")),
    asks("partition move @ --to 3,2 --wait", ON_ONE_TWO, MOVE, "+@-0 is on 3,2; +@-0 holds 0..3"),
    refuses("partition move @ --to 1,99", RECORDS),
    refuses("partition move @ --cancel", RECORDS),
    asks("partition balance --wait", ("topic create @ --partitions 6 --replicas 1", "partition move @ --to 1 --wait", VISIBLE), ALTER, "+@-. is on 2; +@-. is on 3"),
    refuses("partition balance --throttle 0"),
    does("partition elect @", (*ON_ONE_TWO, "partition move @ --to 2,1"), MOVE, "+@-0 is led by 2"),
    refuses("partition elect @", (*ON_EXTRA, steps.stop_extra, "+broker EXTRA is down")),
    refuses("partition elect @ --unclean", (*ON_EXTRA, "partition move @ --to EXTRA --wait", steps.stop_extra, "+@-0 is led by -1")),
    does("broker maintenance 1 --wait 1m", ON_ONE_TWO, ALTER, "+@-0 is led by 2", steps.later("broker maintenance 1 --end")),
    refuses("broker maintenance 99"),
    asks("broker decommission EXTRA --wait 2m", ON_EXTRA, ALTER, "+@-0 is on [123],[123],[123]; -broker EXTRA .*"),
    refuses("broker decommission 3", RECORDS),
    asks("broker drain EXTRA --wait", ON_EXTRA, "Describe topic:*, Alter cluster, AlterConfigs cluster", "+@-0 is on [123],[123],[123]; +broker EXTRA has cordoned.*"),
    refuses("broker drain 3", RECORDS),
    does("broker undrain 3", ("config set broker:3 cordoned.log.dirs=*",), "AlterConfigs cluster", "-broker 3 has cordoned.*"),
    refuses("broker undrain 99"),
    asks("broker forget EXTRA", (steps.extra_broker, steps.stop_extra, "+broker EXTRA is down"), f"{ALTER}, Describe topic:*", "-broker EXTRA .*"),
    refuses("broker forget 3", RECORDS),
    refuses("broker forget 99"),
    asks("broker strays EXTRA --delete", (*ON_EXTRA, steps.stop_extra, "partition move @ --to 1,2,3 --wait", steps.start_extra, steps.watch_strays, "+stray log"), MOVE, "-stray log"),
    refuses("broker strays 99 --delete"),
    asks("feature upgrade streams.version=1", ("feature disable streams.version",), ALTER, "+feature streams.version=1"),
    refuses("feature upgrade streams.version=9"),
    asks("feature downgrade transaction.version=1", (), ALTER, "+feature transaction.version=1", steps.later("feature upgrade transaction.version=2")),
    refuses("feature downgrade metadata.version=3.9"),
    asks("feature disable streams.version", (), ALTER, "+feature streams.version=0", steps.later("feature upgrade streams.version=1")),
    refuses("feature disable metadata.version"),
    does("cluster features --set streams.version=1", ("feature disable streams.version",), ALTER, "+feature streams.version=1"),
    refuses("cluster features --set streams.version=9"),
    asks("cluster remove-controller 3", ("feature upgrade kraft.version=1",), ALTER, "-voter 3", steps.is_observer, steps.later("cluster add-controller 3 --address CONTROLLER")),
    refuses("cluster remove-controller 99"),
    does("cluster add-controller 3 --address CONTROLLER", ("feature upgrade kraft.version=1", "cluster remove-controller 3", steps.is_observer), ALTER, "+voter 3"),
    refuses("cluster add-controller 99 --address CONTROLLER"),
    asks("cluster confirm-original", ("config set brokers ottla.restored.brokers=1:1",), "AlterConfigs cluster", "-broker . has ottla.restored.*"),
    asks("remote delete-unknown", (steps.unknown_object,), "DescribeConfigs cluster, Describe topic:__remote_log_metadata, Describe topic:@", "-unknown object"),
    refuses("remote delete-unknown", (steps.unknown_object, "config set brokers ottla.restored.brokers=1:1", steps.later("cluster confirm-original"))),
]


def check_coverage(root: Command) -> list[str]:
    """Reports each verb of the binary that is neither local nor read-only, and lacks a scenario that allows it or one that refuses it."""
    exempt = {f"ottla {name}" for name in re.split(r",\s+", READ_ONLY)} | {line for kind, line, _ in verbs.entries() if kind == "local"}
    names = {command.name for command in root.walk() if not command.subcommands}
    problems = [f"tests/scenarios/verbs/scenarios.py: `{name}` is no verb" for name in sorted(exempt - names)]
    for name in sorted(names - exempt):
        is_refused = {each.then is None for each in SHARED + ALONE if f"ottla {each.command} ".startswith(f"{name} ")}
        if is_refused != ({False} if name in NEVER_REFUSED else {True, False}):
            problems.append(f"tests/scenarios/verbs/scenarios.py: `{name}` needs a scenario that allows it and one that refuses it, or belongs in READ_ONLY")
    return problems
