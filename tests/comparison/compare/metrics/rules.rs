//! The series that need not equal Apache Kafka's. A series that is absent equals 0.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::RegexSet;

use super::Values;

#[derive(Clone, Copy, Debug)]
enum Rule {
    /// The values may differ by this much, or by this share of Kafka's.
    Within(f64, f64),
    /// Both or neither must be above 0.
    Positive,
    /// Both or neither must exist.
    Present,
    /// The value depends on the run or on the implementation.
    Unrelated,
    /// It differs on purpose. `docs/metrics.md` has this text.
    Listed(&'static str),
}

use Rule::{Listed, Positive, Present, Unrelated, Within};

/// Each pattern is matched against `STAGE NODE SERIES`, and the first that matches counts.
const RULES: &[(&str, Rule)] = &[
    ("__cluster_metadata", Listed("The metadata log has no")),
    (
        r"standby .*_(global|offline|preferred|activebroker|fencedbroker)",
        Listed("Only the active controller reports"),
    ),
    ("uncleanleaderelections", Listed("is no unclean election")),
    (
        r#"error="NONE"|errors_total.*request="Fetch|(requests_total|_count)\{request="Fetch""#,
        Listed("Fetches are counted as"),
    ),
    (r#"kafka_log_Log_Value\{name="[^S]"#, Listed("has only `Size`")),
    ("purgatorysize", Listed("counts each waiting request once")),
    ("numlogsegments", Listed("An empty log has no segment")),
    ("latestsnapshotgeneratedagems", Listed("Absent if there is none")),
    // Requests. Kafka calls its coordinators and controllers over the network, and Ottla within the process where it can.
    (r#"errors_total.*request="Produce""#, Within(0.0, 0.0)),
    (
        r#"(traffic|return) . .*_count\{request="(Produce|DeleteRecords|EndTxn|JoinGroup|SyncGroup)""#,
        Within(2.0, 0.0),
    ),
    (r#" [ac] .*_count\{request="FetchConsumer""#, Within(0.0, 0.0)),
    (r#"_count\{request="Fetch(Consumer|Follower)""#, Positive),
    (r#"traffic b .*timems\{.*request="(Produce|Fetch|FetchConsumer|FetchFollower)""#, Present),
    ("(?i)requestmetrics", Unrelated),
    (r"setup .*totalfetchrequests|totalfetchrequests_total\{", Unrelated),
    ("totalfetchrequests|minfetchrate|maxlag", Positive),
    (r#"numdelayedoperations\{delayedOperation="Fetch""#, Unrelated),
    (r#"connection_count\{listener="PLAINTEXT""#, Positive),
    (r#"(traffic|return) b .*incoming_byte_total\{listener="PLAINTEXT""#, Within(0.0, 0.1)),
    ("socket_server_metrics_(connection|incoming|outgoing)|numincrementalfetchpartitions", Unrelated),
    ("MinuteRate", Unrelated),
    // The number of commits depends on the time, and that of share states on the order of two requests.
    ("__consumer_offsets|__share_group_state", Positive),
    (r"b .*(messagesin|totalproducerequests)_total$", Within(0.0, 0.5)),
    (r"move .*replicationbytes|move c .*moved", Unrelated),
    (r"(bytesin|bytesout)_total$", Within(10_000.0, 0.01)),
    // Kafka misses a change of the ISR whose metadata arrives before the controller's response.
    ("isrexpands", Unrelated),
    ("current_epoch|high_watermark|log_end_offset|last_applied_record_offset|idle_percent", Positive),
    (r"traffic [bc] .*(flushrateandtimems|time_since_last_run|max_clean_time|linux_disk)", Present),
    ("(?i)logflushstats|time_since_last_run|max_clean_time|linux_disk", Unrelated),
    ("_rate$|raftchannel|commit_latency|eventqueue|lastappliedrecordlagms|partition_load_time", Unrelated),
];

fn rule(stage: &str, (node, series): &(String, String)) -> Rule {
    static PATTERNS: LazyLock<RegexSet> =
        LazyLock::new(|| RegexSet::new(RULES.iter().map(|rule| rule.0)).unwrap());
    let first = PATTERNS.matches(&format!("{stage} {node} {series}")).iter().next();
    first.map_or(Within(0.0, 0.0), |index| RULES[index].1)
}

/// Keeps only what is compared.
pub(super) fn reduce(stage: &str, values: &mut Values) {
    values.retain(|key, value| {
        match rule(stage, key) {
            Within(..) => {}
            Positive => *value = f64::from(*value > 0.0),
            Present => *value = 1.0,
            Unrelated | Listed(_) => *value = 0.0,
        }
        *value != 0.0
    });
}

/// Compares values that are [reduced](reduce).
pub(super) fn differences(stage: &str, kafka: &Values, ottla: &Values) -> Vec<String> {
    let difference = |key: &(String, String)| {
        let [theirs, ours] = [kafka, ottla].map(|values| values.get(key).copied().unwrap_or(0.0));
        let tolerance =
            if let Within(amount, share) = rule(stage, key) { amount.max(share * theirs) } else { 0.0 };
        ((theirs - ours).abs() > tolerance)
            .then(|| format!("{} {}: Kafka {theirs}, Ottla {ours}", key.0, key.1))
    };
    kafka.keys().chain(ottla.keys()).collect::<BTreeSet<_>>().into_iter().filter_map(difference).collect()
}

#[test]
fn the_manual_lists_each_difference() {
    let page = std::fs::read_to_string(tests::dir().join("../docs/metrics.md")).unwrap();
    for (pattern, rule) in RULES {
        assert!(!matches!(rule, Listed(text) if !page.contains(text)), "{pattern}: {rule:?}");
    }
}
