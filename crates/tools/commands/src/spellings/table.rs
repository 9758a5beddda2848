//! Other tools' options, and what each means here.

use std::path::Path;

use super::{is_option, positions};
use crate::saved_profiles;
use Meaning::{Advice, EntityType, Flag, Header, List, Name, Partitions, Position, Value, Without};

pub(super) struct ForeignOption {
    /// Commands, separated by `|`. `*` stands for all that connect to a cluster.
    pub(super) commands: &'static str,
    /// The option's names, separated by spaces.
    pub(super) spellings: &'static str,
    /// A condition on the value. Only a foreign option that has one can replace an option of ours, so the condition must hold
    /// only for values that our option rejects.
    pub(super) condition: Option<fn(&str) -> bool>,
    pub(super) meaning: Meaning,
}

/// In the texts, `{}` stands for the option's value.
#[derive(Clone, Copy)]
pub(super) enum Meaning {
    /// Takes no value, and becomes this option. An empty one is our default.
    Flag(&'static str),
    /// Takes no value, and removes this option if another foreign option has added it.
    Without(&'static str),
    /// Becomes this option, or else this operand after the others.
    Value(&'static str),
    /// Like `Value`, for each element of a list such as `a=1,b=[2,3]`.
    List(&'static str),
    /// Becomes this operand before the others.
    Name(&'static str),
    /// Restricts the topics to these partitions.
    Partitions,
    /// Gives the type of the resource that the first operand names.
    EntityType,
    /// Where to start or stop consuming.
    Position,
    /// A header as `NAME:VALUE`.
    Header,
    /// Has no exact counterpart. The text says what to use.
    Advice(&'static str),
}

const fn on(commands: &'static str, spellings: &'static str, meaning: Meaning) -> ForeignOption {
    ForeignOption { commands, spellings, condition: None, meaning }
}

impl ForeignOption {
    const fn when(self, condition: fn(&str) -> bool) -> Self {
        Self { condition: Some(condition), ..self }
    }
}

fn is_no_profile(value: &str) -> bool {
    !saved_profiles::exists(value)
}

fn is_number(value: &str) -> bool {
    !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_numbers(value: &str) -> bool {
    value.split(',').all(is_number) && is_no_profile(value)
}

fn is_setting(value: &str) -> bool {
    value.split_once('=').is_some_and(|(key, _)| !key.contains('/')) && !Path::new(value).exists()
}

fn is_position(value: &str) -> bool {
    positions::options(value).is_some()
}

fn is_missing(value: &str) -> bool {
    value.is_empty() || (is_option(value) && is_no_profile(value))
}

fn is_rpk_header(value: &str) -> bool {
    value.contains(':') && !value.contains('=')
}

/// Our `NAME*` is a prefix, and theirs is a literal name. To rpk, `A,B` is two names.
fn is_literal(value: &str) -> bool {
    value == "*" || !(value.ends_with('*') || value.contains(','))
}

const ACLS: &str = "acl list|acl create|acl delete|acl check";
const CONFIGS: &str = "config get|config set|config unset";
const GROUPS: &str = "group describe|group lag|group seek|group delete|group delete-offsets|group remove-member|\
                      share describe|share seek|share delete|streams describe";
const SEEKS: &str = "group seek|share seek";
/// Commands whose last operand is `TOPIC[:PARTITIONS]`.
const ON_PARTITIONS: &str =
    "consume|topic trim|partition move|partition elect|partition skip-damaged|txn producers|txn abort";
const ON_TOPICS: &str = "topic list|topic describe|topic create|topic delete|topic undelete|topic add-partitions|produce|\
                         partition list|bench produce|bench consume|group delete-offsets|share seek";

/// The first foreign option that fits applies.
#[rustfmt::skip]
pub(super) const FOREIGN_OPTIONS: &[ForeignOption] = &[
    // Topics
    on(ON_TOPICS, "-t --topic", Value("{}")),
    on(ON_PARTITIONS, "-t --topic", Value("{}")),
    on(ON_PARTITIONS, "--partition --partitions", Partitions),
    on(ON_PARTITIONS, "-p", Partitions).when(is_numbers),
    on("topic create", "-p", Value("--partitions={}")).when(is_numbers),
    on("topic create", "--config", Value("--set={}")).when(is_setting),
    on("topic create", "--topic-config", Value("--set={}")),
    on("topic create", "-d --dry", Flag("--dry-run")),
    on("topic create", "--replica-assignment", Advice("create the topic, then use ottla partition move TOPIC:PARTITION --to ID,…")),
    on("topic list", "-i", Flag("--internal")),
    on("topic list", "-d --detailed", Flag("--output=wide")),
    on("topic list", "-r --regex --exclude-internal", Flag("")),
    on("topic describe", "-a --print-all -c --print-configs --print-partitions -s --print-summary", Flag("")),
    on("topic describe", "-p", Advice("it takes a profile; the partitions are always shown")).when(is_missing),
    on("topic describe", "--under-replicated-partitions --unavailable-partitions --under-min-isr-partitions", Advice("use ottla partition list --unhealthy")),
    on("topic describe", "-Q", Advice("use ottla consume TOPIC:PARTITION --from @MILLISECONDS -n 1 -f '%o\\n'")),
    on("topic describe|topic delete", "-r --regex", Advice("pass the names that ottla topic list PATTERN -o name prints")),
    on("topic add-partitions", "--partitions", Value("--to={}")),
    on("topic add-partitions", "-n --num", Value("--by={}")),
    // Other positions differ: rpk's `@NUMBER` need not be milliseconds.
    on("topic trim", "--offset", Value("--before={}")).when(|offset| is_number(offset) || offset == "end"),
    on("topic trim", "--offset", Advice("use --before with an offset, end, or a time such as @MILLISECONDS")),
    on("topic trim", "-o", Advice("use --before POSITION")).when(is_position),
    // Consuming
    on("consume", "--from-beginning", Flag("--from=start")),
    on("consume", "-o --offset", Position).when(is_position),
    on("consume", "--offset", Advice("use --from and --to with start, end, -100, an offset or a time")),
    on("consume", "-c --num --max-messages", Value("--count={}")),
    on("consume", "-G", Value("--group={}")),
    on("consume", "-J", Flag("--output=json")),
    on("consume", "-e", Without("--follow")),
    on("consume", "-u", Flag("")),
    on("consume", "--read-committed", Flag("--committed")),
    on("consume", "--isolation-level", Value("--committed")).when(|level| level == "read_committed"),
    on("consume", "--isolation-level", Value("--uncommitted")).when(|level| level == "read_uncommitted"),
    on("consume", "--isolation-level", Advice("use --uncommitted for read_uncommitted, and nothing for read_committed")),
    on("consume", "--include --whitelist", Advice("use --regex PATTERN")),
    on("consume", "--timeout-ms", Advice("ottla consume stops at the end of the topic, unless you pass --follow")),
    on("consume", "-s --use-schema-registry", Advice("records that have a schema are decoded by default; see --decode and --registry")),
    on("consume", "-K -D -O --property --formatter-property --formatter", Advice("use --format, such as -f '%k:%v\\n', or -o wide")),
    // Producing
    on("produce", "-p", Value("--partition={}")).when(is_numbers),
    on("produce", "-H --header", Header).when(is_rpk_header),
    on("produce", "-l", Value("--file={}")),
    on("produce", "--compression-codec", Value("--compression={}")),
    on("produce", "--request-required-acks", Value("--acks={}")),
    on("produce", "--allow-auto-topic-creation", Flag("--create")),
    on("produce", "--schema-id", Value("--value-schema={}")),
    on("produce", "--schema-key-id", Value("--key-schema={}")),
    on("produce", "--property --reader-property", Advice("to read keys, use --key-delimiter TEXT")),
    on("bench produce", "--record-size", Value("--size={}")),
    on("bench produce", "--throughput", Value("--rate={}")),
    on("bench produce", "--num-records", Advice("use --time TIME")),
    // Groups
    on(GROUPS, "-g --group", Name("{}")),
    on("group describe", "--members --offsets --state --verbose -s --print-summary -c --print-commits", Flag("")),
    on("group describe", "--all-groups", Advice("use ottla group lag")),
    on(SEEKS, "--to-earliest", Flag("--to=start")),
    on(SEEKS, "--to-latest", Flag("--to=end")),
    // Kafka takes a negative offset for the start, and we count back from the end.
    on(SEEKS, "--to-offset", Value("--to={}")).when(is_number),
    on(SEEKS, "--to-offset", Advice("use --to with start, end or an offset")),
    on(SEEKS, "--to-datetime", Value("--to={}")),
    on(SEEKS, "--by-duration", Advice("use --to '2h ago'")),
    on("group seek", "--shift-by", Value("--by={}")),
    on("group seek", "-t", Value("--topic={}")),
    on("group seek", "--topics", List("--topic={}")),
    on("group seek", "--all-topics", Flag("")),
    // Configuration
    on(CONFIGS, "--entity-type", EntityType),
    on(CONFIGS, "--entity-name", Name("{}")),
    on(CONFIGS, "--entity-default --broker-defaults", Advice("the resource for all brokers is brokers: ottla config get brokers")),
    on(CONFIGS, "-t --topic", Name("topic:{}")),
    on(CONFIGS, "--broker", Name("broker:{}")),
    on(CONFIGS, "--group", Name("group:{}")),
    on(CONFIGS, "--user --client --ip", Advice("use ottla quota for quotas, and ottla user for credentials")),
    on("config set", "-s --set", Value("{}")),
    on("config set", "--add-config", List("{}")),
    on("config set", "-d --delete --delete-config", Advice("use ottla config unset RESOURCE KEY")),
    on("config set|config unset", "--append --subtract", Advice("set the whole list with ottla config set RESOURCE KEY=A,B")),
    on("config unset", "-d --delete --delete-config", List("{}")),
    on("quota set", "--add", List("{}")),
    on("quota set", "--delete", Advice("use ottla quota delete")),
    on("quota delete", "--delete", List("{}")),
    on("quota set|quota delete", "--name --default", Advice("use --user NAME, --client-id ID or --ip ADDRESS; the name may be default")),
    // Security
    on(ACLS, "--topic", Value("--resource=topic:{}")).when(is_literal),
    on(ACLS, "--group", Value("--resource=group:{}")).when(is_literal),
    on(ACLS, "--transactional-id", Value("--resource=transactional-id:{}")).when(is_literal),
    on(ACLS, "--cluster", Flag("--resource=cluster")),
    on("acl create", "--allow-principal", Value("--principal={}")).when(|principal| !principal.contains(",User:")),
    on("acl create", "--allow-host", Value("--host={}")),
    on("acl create", "--deny-principal --deny-host", Advice("use --deny with --principal and --host")),
    on(ACLS, "--allow-principal --deny-principal --allow-host --deny-host", Advice("use --principal and --host, with --allow or --deny to select one kind")),
    on(ACLS, "--topic --group --transactional-id --resource-pattern-type", Advice("use --resource TYPE:NAME, or 'TYPE:PREFIX*' for a prefix")),
    on(ACLS, "--producer --consumer", Advice("name each operation with --operation, such as Write, Read and Describe")),
    on("user create|user passwd", "--password --new-password", Advice("the new password is read from stdin, so that it stays out of the shell's history")),
    on("user create|user passwd", "-p", Advice("it takes the name of an existing profile; the new password is read from stdin")).when(is_no_profile),
    // Others
    on("client-metrics list|client-metrics set|client-metrics delete", "--name", Name("{}")),
    on("feature upgrade|feature downgrade|feature disable", "--feature", Value("{}")),
    on("feature upgrade|feature downgrade", "--metadata", Value("metadata.version={}")),
    on("broker forget", "-i --id", Value("{}")),
    on("txn describe", "--transactional-id", Value("{}")),
    on("schema register|schema check", "--schema", Value("{}")),
    on("schema get|schema check|schema delete", "--schema-version", Value("--version={}")),
    on("profile create", "-b --brokers --bootstrap-server", Value("bootstrap.servers={}")),
    on("profile create", "-X -s --set", Value("{}")),
    on("profile create", "--config --command-config", Value("--from={}")),
    // Connection and output
    on("*", "--bootstrap --bootstrap-servers --broker-list", Value("--brokers={}")),
    on("*", "--command-config --consumer.config --producer.config", Value("--config={}")),
    on("*", "--config", Advice("it takes a file; use -X KEY=VALUE for a client setting, or ottla config set topic:NAME KEY=VALUE")).when(is_setting),
    on("*", "--command-property --consumer-property --producer-property", Value("-X{}")),
    on("*", "--user --password --sasl-mechanism", Advice("use -X user=NAME -X pass=PASSWORD -X sasl.mechanism=MECHANISM")),
    on("*", "--tls-enabled", Flag("-Xtls.enabled=true")),
    on("*", "--timeout-ms", Value("--timeout={}ms")),
    on("*", "--zookeeper --bootstrap-controller", Advice("use -b HOST:PORT with the address of a broker")),
    on("*", "--format", Value("--output={}")),
    on("*", "-J", Flag("--output=json")),
    on("*", "--no-confirm", Flag("--yes")),
];

/// Other names of verbs, for any noun that has the verb.
pub(super) const VERBS: [(&str, &str); 6] = [
    ("ls", "list"),
    ("rm", "delete"),
    ("remove", "delete"),
    ("show", "describe"),
    ("info", "describe"),
    ("reset-offsets", "seek"),
];
