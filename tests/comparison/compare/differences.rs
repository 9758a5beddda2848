//! Values that may differ between any two brokers, and Ottla's intentional differences.

use tests::broken_batches::NOW;

/// Fields with a broker-specific ID, time or amount. Only whether they are set is compared.
const BROKER_SPECIFIC: [&str; 22] = [
    "assignment_epoch",
    "cluster_id",
    "controller_id",
    "finalized_features_epoch",
    "group_epoch",
    "host",
    "last_caught_up_timestamp",
    "last_fetch_timestamp",
    "last_timestamp",
    "last_update_timestamp",
    "log_append_time_ms",
    "log_dir",
    "member_epoch",
    "port",
    "producer_id",
    "session_id",
    "throttle_time_ms",
    "topic_id",
    "total_bytes",
    "transaction_start_time_ms",
    "usable_bytes",
    "voter_directory_id",
];

/// Arrays whose order clients cannot rely on.
pub(super) const UNORDERED: [&str; 23] = [
    "active_producers",
    "api_keys",
    "brokers",
    "config_resources",
    "configs",
    "entity",
    "entries",
    "finalized_features",
    "groups",
    "members",
    "partition_responses",
    "partitions",
    "partitions_by_user_endpoint",
    "replica_election_results",
    "responses",
    "results",
    "results_by_partition",
    "results_by_topic_v3_and_below",
    "supported_features",
    "topic_results",
    "topics",
    "transaction_states",
    "values",
];

/// Intentional differences: the API, a substring of the case name, a path prefix without array indices or
/// configuration names, and the reason.
pub(super) const INTENTIONAL: &[(&str, &str, &str, &str)] = &[
    (
        "ApiVersions",
        "",
        "supported_features",
        "feature levels are not compared; those of a new cluster match Kafka's",
    ),
    ("ApiVersions", "", "finalized_features", "as above"),
    (
        "ApiVersions",
        "",
        "api_keys",
        "Ottla also advertises the client telemetry APIs, for which Kafka needs a plug-in, and request versions that Kafka 4 has removed",
    ),
    (
        "ListOffsets",
        "the time of a record in version 0",
        "",
        "Ottla searches the records' timestamps, and Kafka 3.9 the modification times of its segments",
    ),
    ("DescribeConfigs", "is_default of a default", "", "Kafka 3.9 never sets this field of version 0"),
    ("Produce", "", "throttle_time_ms", "the throttle time depends on timing"),
    (
        "Produce",
        "",
        "responses.partition_responses.error_message",
        "Kafka returns only the error code; Ottla adds a message",
    ),
    (
        "Produce",
        "a partition twice",
        "responses",
        "Kafka writes the last batch and drops the others; Ottla writes all of them",
    ),
    (
        "Produce",
        "batch of no bytes",
        "responses",
        "Ottla returns INVALID_RECORD where Kafka returns UNKNOWN_SERVER_ERROR",
    ),
    ("Produce", "that is cut short", "responses", "as above"),
    ("Produce", "that is not compressed", "responses", "as above"),
    ("Produce", "codec ", "responses", "as above"),
    ("Produce", "records of one bits", "responses", "as above"),
    ("Produce", "a record of two billion bytes", "responses", "as above"),
    ("Produce", "a batch length of two billion", "responses", "as above"),
    (
        "Produce",
        "a negative timestamp to produce-gzip",
        "responses",
        "Kafka accepts such a batch unchanged, but fails when it has to recompress it",
    ),
    ("Produce", "a producer without an epoch to produce-gzip", "responses", "as above"),
    (
        "Produce",
        "with bytes behind it",
        "responses",
        "Ottla does not store trailing bytes that no consumer can read",
    ),
    ("Produce", "offset delta", "responses", "Kafka rewrites such a batch; no client sends one"),
    (
        "Fetch",
        "bytes",
        "responses",
        "Ottla returns only complete batches, and treats a negative limit as zero",
    ),
    (
        "Fetch",
        "a partition twice",
        "responses",
        "Kafka responds only to the last entry of a repeated partition",
    ),
    ("DeleteRecords", "a partition twice", "topics", "as above"),
    (
        "Fetch",
        ", when it is ",
        "responses.partitions.records",
        "the records contain broker-specific producer IDs and marker timestamps",
    ),
    ("Fetch", "with markers alone", "responses.partitions.records", "as above"),
    (
        "EndTxn",
        "commit true after commit false",
        "error_code",
        "a commit after a coordinator abort is fenced, as in later releases: INVALID_TXN_STATE is fatal to clients",
    ),
    ("EndTxn", "a commit after an abort of nothing", "error_code", "as above"),
    (
        "EndTxn",
        "a commit of nothing",
        "",
        "an empty transaction can be committed, as in later releases (KAFKA-21181)",
    ),
    (
        "Metadata",
        "by the zero id",
        "",
        "a topic with neither a name nor an ID is ignored, as in later releases (KAFKA-21786)",
    ),
    (
        "StreamsGroupHeartbeat",
        "another topology",
        "error_",
        "another topology with the same epoch gets STREAMS_INVALID_TOPOLOGY_EPOCH, as in later releases (KAFKA-21370)",
    ),
    (
        "StreamsGroupDescribe",
        "one task given up",
        "groups.members.assignment.active_tasks",
        "a member is described with the tasks that it has yet to revoke, as in later releases (KAFKA-21182)",
    ),
    (
        "DescribeConfigs",
        "",
        "results.configs.documentation",
        "Ottla has its own descriptions of configuration keys",
    ),
    (
        "DescribeConfigs",
        "",
        "results.configs(flush.messages).value",
        "by default, Ottla flushes records to disk before it acknowledges them",
    ),
    ("DescribeConfigs", "", "results.configs(flush.messages).synonyms", "as above"),
    ("CreateTopics", "", "topics.configs(flush.messages).value", "as above"),
    ("DescribeConfigs", "", "results.configs(log.flush.interval.messages).value", "as above"),
    (
        "DescribeConfigs",
        "",
        "results.configs(share.isolation.level).value",
        "by default, a queue delivers no aborted job",
    ),
    ("DescribeConfigs", "", "results.configs(share.isolation.level).synonyms", "as above"),
    (
        "DescribeQuorum",
        "",
        "topics.partitions.leader_epoch",
        "offsets, epochs and timestamps of the metadata log are broker-specific",
    ),
    ("DescribeQuorum", "", "topics.partitions.high_watermark", "as above"),
    ("DescribeQuorum", "", "topics.partitions.current_voters.log_end_offset", "as above"),
    ("DescribeQuorum", "", "topics.partitions.current_voters.last_", "as above"),
    (
        "DescribeQuorum",
        "",
        "nodes.listeners",
        "unlike Kafka, Ottla does not require a separate controller listener",
    ),
    ("IncrementalAlterConfigs", "broker \"1\" listeners", "", "as above"),
    (
        "IncrementalAlterConfigs",
        "(\"retention.ms\", 4,",
        "",
        "Ottla does not return UNKNOWN_SERVER_ERROR for an unknown operation",
    ),
    ("IncrementalAlterConfigs", "(\"retention.ms\", -1,", "", "as above"),
    (
        "ConsumerGroupHeartbeat",
        "joins again though it is there",
        "",
        "a member may rejoin with its own ID; Kafka rejects it until its session expires",
    ),
    (
        "ConsumerGroupHeartbeat",
        "the pattern",
        "error_message",
        "the error message for an invalid pattern comes from the regular expression library",
    ),
    (
        "CreatePartitions",
        "100000 partitions",
        "results",
        "Ottla returns POLICY_VIOLATION, as both do for CreateTopics, instead of UNKNOWN_SERVER_ERROR",
    ),
];

/// Normalizes a value so that it should be equal on both sides.
pub(super) fn replace(name: &str, value: &str) -> String {
    const NOTHING: [&str; 5] = ["0", "-1", "None", "\"\"", "AAAAAAAAAAAAAAAAAAAAAA"];
    if BROKER_SPECIFIC.contains(&name) && !NOTHING.contains(&value) {
        return format!("some {name}");
    }
    // The texts differ on purpose, so Kafka's need not be recorded.
    if name == "documentation" && !NOTHING.contains(&value) {
        return "some documentation".to_owned();
    }
    if let Some(given) = member_id(value) {
        return given;
    }
    // Detect wall-clock times. The timestamps that cases supply are all close to `NOW`.
    let is_now = value.parse::<i64>().is_ok_and(|time| (NOW + 100_000..NOW + NOW / 2).contains(&time));
    if let Some((start, _)) = value.split_once("doesn't match the cluster id") {
        return format!("{start}doesn't match the cluster id");
    }
    // Kafka describes the whole request, its connection included.
    if let Some((_, needs)) = value.split_once(" needs ").filter(|_| value.starts_with("\"Request ")) {
        return format!("a request needs {needs}");
    }
    if value.contains("the one known by the group coordinator (") {
        return value.replace(|letter: char| letter.is_ascii_digit(), "");
    }
    match value.split_once(" should be within [") {
        _ if name == "timestamp" && is_now => "now".to_owned(),
        Some((start, _)) => format!("{start} should be within [some time]"),
        None => value.to_owned(),
    }
}

/// Normalizes a member ID to its deterministic prefix, replacing the random UUID.
fn member_id(value: &str) -> Option<String> {
    const UUID_LEN: usize = 36;
    let text = value.strip_prefix('"')?.strip_suffix('"')?;
    let (given, random) = text.split_at_checked(text.len().checked_sub(UUID_LEN)?)?;
    let is_uuid = random.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && given.ends_with('-');
    is_uuid.then(|| format!("\"{given}some uuid\""))
}

/// Returns whether a difference is intentional.
pub(super) fn is_intentional(api: &str, what: &str, path: &str, values: (&str, &str)) -> bool {
    // When one side intentionally rejects an invalid batch, later batches get different offsets.
    let is_offset = |value: &str| value.parse::<i64>().is_ok_and(|offset| offset >= 0);
    if api == "Produce"
        && path.ends_with("base_offset")
        && !what.starts_with("sequence")
        && is_offset(values.0)
        && is_offset(values.1)
    {
        return true;
    }
    let plain = without(path, '[', ']');
    let bare = without(&plain, '(', ')');
    INTENTIONAL.iter().any(|(one, case, start, _)| {
        *one == api && what.contains(case) && (plain.starts_with(start) || bare.starts_with(start))
    })
}

/// Returns `text` without the bracketed parts. Brackets are never nested.
fn without(text: &str, open: char, close: char) -> String {
    let mut out = String::new();
    let mut inside = false;
    for character in text.chars() {
        inside |= character == open;
        if !inside {
            out.push(character);
        }
        inside &= character != close;
    }
    out
}
