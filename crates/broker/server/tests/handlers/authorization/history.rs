//! The history sections of the private Diagnostics API: what they record, and who may read it.

use ::chart_history::{HOUR_MS, LAG_SECTION, LagReport, Report, SECTION, Traffic};
use model::ErrorCode;
use protocol::diagnostics::DiagnosticsRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::offset_commit::OffsetCommitRequest;
use security::acl::Operation::{ClusterAction, Describe};
use security::acl::ResourceType::{Cluster, Group, Topic};
use serde::de::DeserializeOwned;
use testkit::requests;

use super::secured::{Listener, Secured};
use crate::client::{Client, batch, poll};

const LONG_POLL_MS: i32 = 4000;

fn request(section: &str, names: &[&str]) -> DiagnosticsRequest {
    let names = names.iter().map(|name| (*name).into()).collect();
    new!(DiagnosticsRequest { section: section.into(), names, range_ms: HOUR_MS })
}

fn read<T: DeserializeOwned>(client: &mut Client, section: &str, names: &[&str]) -> T {
    serde_json::from_slice(&client.ok(&request(section, names)).body).unwrap()
}

fn sum(report: &Report, value: fn(Traffic) -> f32) -> f32 {
    report.points.iter().filter_map(|point| point.traffic).map(value).sum()
}

/// One test, because it waits for the node's next sample.
#[test]
fn history_is_recorded_unasked_and_shown_only_to_those_who_may_describe() {
    let mut node = Secured::start_with(&[("log.retention.ms", "-1")]);
    let (admin, records) = (&mut node.admin, batch(&["a", "b", "c"]));
    let topic = admin.create_topic("t", 1);
    admin.produce(&topic, &records);
    admin.find_group_coordinator();
    let mut commit: OffsetCommitRequest = requests::offset_commit("g", "t", 0, 1);
    commit.topics[0].topic_id = topic.id;
    admin.ok(&commit);
    admin.ok(&FetchRequest { max_wait_ms: LONG_POLL_MS, min_bytes: 1, ..topic.fetch(3) });
    admin.fetch(&topic.fetch(0));

    let report: Report = poll(
        || read(admin, SECTION, &["t"]),
        |it| sum(it, |it| it.records_out) == 3.0 && sum(it, |it| it.bytes_out) > 0.0,
    );
    let bytes = records.encode().len() as f32;
    assert_eq!((sum(&report, |it| it.records_in), sum(&report, |it| it.produces)), (3.0, 1.0));
    assert_eq!((sum(&report, |it| it.bytes_in), sum(&report, |it| it.bytes_out)), (bytes, bytes));
    assert_eq!(report.points.last().unwrap().disk_bytes, Some(bytes as u64));
    let fetch_ms = sum(&report, |it| it.fetch_us) / 1e3;
    assert!(fetch_ms > 0.0 && fetch_ms < LONG_POLL_MS as f32, "a long poll is not latency: {fetch_ms}");
    let lag: LagReport = poll(|| read(admin, LAG_SECTION, &["g"]), |it: &LagReport| !it.curves.is_empty());
    assert_eq!((lag.curves["g"].0[0].1, lag.curves["g"].0[0].2.is_some()), (2, true));
    for (request, error) in [
        (request(SECTION, &["nowhere"]), ErrorCode::UnknownTopicOrPartition),
        (request(SECTION, &["t", "t"]), ErrorCode::InvalidRequest),
        (request("future", &[]), ErrorCode::UnsupportedVersion),
    ] {
        assert_eq!(admin.error(&request), error);
    }

    let mut user = node.user(Listener::Broker);
    node.allow_all_but(&[(Describe, Cluster)], "");
    assert_eq!(user.error(&request(SECTION, &[])), ErrorCode::ClusterAuthorizationFailed);
    node.allow_only(&[(Describe, Cluster)]);
    assert!(!read::<Report>(&mut user, SECTION, &[]).points.is_empty());
    for name in ["t", "nowhere"] {
        assert_eq!(user.error(&request(SECTION, &[name])), ErrorCode::TopicAuthorizationFailed);
    }
    let both = [(Describe, Group), (Describe, Topic)];
    for (allowed, is_shown) in [(&both[..1], false), (&both[1..], false), (&both[..], true)] {
        node.allow_only(allowed);
        for names in [&[][..], &["g"]] {
            assert_eq!(read::<LagReport>(&mut user, LAG_SECTION, names).curves.contains_key("g"), is_shown);
        }
    }
    user.ok(&request(SECTION, &["t"]));
}

#[test]
fn private_apis_are_counted_and_console_sessions_need_cluster_action() {
    let mut node = Secured::start();
    let (mut user, session) = (node.user(Listener::Broker), request("console-session", &["use", "id"]));
    node.allow_all_but(&[(ClusterAction, Cluster)], "");
    assert_eq!(user.error(&session), ErrorCode::ClusterAuthorizationFailed);
    let metrics = node.admin.ok(&request("metrics", &[])).body;
    let is_counted =
        |line: &str| line.contains("\"Diagnostics\"") && line.contains("CLUSTER_AUTHORIZATION_FAILED");
    assert!(String::from_utf8_lossy(&metrics).lines().any(is_counted));
}
