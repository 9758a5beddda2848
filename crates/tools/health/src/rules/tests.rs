use std::collections::BTreeMap;

use client::{Broker, Metadata, Partition, Topic};
use model::{BrokerId, ErrorCode, LeaderEpoch, Uuid};
use protocol::balancing::NodeProgress;
use protocol::messages::describe_log_dirs::DescribeLogDirsResult;
use protocol::messages::describe_quorum::{ReplicaState, ResponsePartitionData};

use super::{evaluate, topic_settings};
use crate::snapshot::{BrokerState, Quorum, Snapshot};
use crate::{NodeReport, checks};

/// Creates a cluster with the topic `orders`. Each partition is given as replicas and ISR; the first ISR member leads.
pub(super) fn cluster(racks: &[&str], partitions: &[(&[i32], &[i32])]) -> Snapshot {
    let ids = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect::<Vec<_>>();
    let partitions = (0..).zip(partitions).map(|(index, (replicas, isr))| Partition {
        index,
        error: ErrorCode::None,
        leader: ids(isr).first().copied(),
        leader_epoch: LeaderEpoch(0),
        replicas: ids(replicas),
        isr: ids(isr),
        offline: Vec::new(),
    });
    let topic = Topic {
        name: "orders".into(),
        id: Uuid::ZERO,
        is_internal: false,
        error: ErrorCode::None,
        partitions: partitions.collect(),
    };
    let brokers = (1..).zip(racks).map(|(id, rack)| Broker {
        id: BrokerId(id),
        host: "host".into(),
        port: 9092,
        rack: Some((*rack).into()),
    });
    Snapshot::new(Metadata {
        cluster_id: None,
        controller: None,
        brokers: brokers.collect(),
        topics: vec![topic],
    })
}

fn messages(snapshot: &Snapshot) -> Vec<String> {
    evaluate(snapshot).into_iter().map(|finding| finding.message).collect()
}

fn failed_checks(snapshot: &Snapshot) -> Vec<String> {
    evaluate(snapshot).into_iter().map(|finding| finding.check).collect()
}

#[test]
fn failures_are_named_with_the_most_urgent_first() {
    let mut snapshot = cluster(&["a", "a"], &[(&[1, 2, 3], &[1, 2]), (&[3], &[]), (&[1, 3], &[1])]);
    snapshot.min_isr.insert("orders".to_owned(), 2);
    snapshot.fenced.push(BrokerId(4));
    snapshot.unreachable.insert(BrokerId(2), "refused".to_owned());
    assert_eq!(
        messages(&snapshot),
        [
            "Broker 2 does not respond: refused",
            "1 partition without a leader: orders-1",
            "Topic orders refuses writes with acks=all: 1 partition below min.insync.replicas=2",
            "Broker 3 is down",
            "Broker 4 is down",
            "2 partitions with fewer replicas in sync than assigned: orders-0, orders-2",
        ]
    );
    assert!(evaluate(&snapshot)[2].remedy.contains("ottla config set topic:orders min.insync.replicas=1"));
}

#[test]
fn min_isr_above_the_replication_factor_is_no_outage() {
    let min_isr = BTreeMap::from([("orders".to_owned(), 3)]);
    for (replicas, command) in [(&[1][..], "move orders --replicas 2"), (&[1, 2], "min.insync.replicas=1")] {
        let mut snapshot = cluster(&["a", "b"], &[(replicas, replicas)]);
        snapshot.min_isr.clone_from(&min_isr);
        assert_eq!(evaluate(&snapshot), []);
        let [warning] = &topic_settings(&snapshot, &min_isr)[..] else { panic!("one warning") };
        assert!(warning.remedy.contains(command) && !warning.remedy.contains("--replicas 4"), "{warning:?}");
    }
}

#[test]
fn a_replica_that_is_being_added_is_not_missing() {
    let mut snapshot = cluster(&["a", "b", "b"], &[(&[1, 2, 3], &[1, 2])]);
    assert_eq!(failed_checks(&snapshot), [checks::UNDER_REPLICATED.name]);
    snapshot.adding.0.insert("orders".to_owned(), BTreeMap::from([(0, vec![3])]));
    assert_eq!(evaluate(&snapshot), []);
}

#[test]
fn replicas_may_share_a_rack_only_when_there_are_too_few_racks() {
    let snapshot = cluster(&["a", "a", "b"], &[(&[1, 2], &[1, 2]), (&[1, 2, 3], &[1, 2, 3])]);
    assert_eq!(messages(&snapshot), ["1 partition with several replicas in one rack: orders-0"]);
}

#[test]
fn a_silent_voter_is_down_even_if_its_log_is_complete() {
    let voter = |replica_id, log_end_offset, last_fetch_timestamp| ReplicaState {
        replica_id,
        log_end_offset,
        last_fetch_timestamp,
        ..ReplicaState::default()
    };
    let mut snapshot = cluster(&["a"], &[]);
    snapshot.quorum = Quorum::Active(ResponsePartitionData {
        leader_id: 1,
        high_watermark: 20_000,
        current_voters: vec![
            voter(1, 20_000, 60_000),
            voter(2, 19_990, 59_000),
            voter(3, 20_000, 40_000),
            voter(4, 100, 60_000),
        ],
        ..ResponsePartitionData::default()
    });
    assert_eq!(
        messages(&snapshot),
        [
            "Controller 3 does not respond to the active controller",
            "Controller 4 is 19900 metadata records behind"
        ]
    );
    snapshot.quorum = Quorum::Active(ResponsePartitionData {
        leader_id: 1,
        current_voters: vec![voter(1, 0, 60_000), voter(2, 0, 59_000), voter(3, 0, 59_000)],
        observers: vec![voter(2, 0, 60_000), voter(3, 0, 1_000)],
        ..ResponsePartitionData::default()
    });
    assert_eq!(messages(&snapshot), ["Controller 2 has a new disk and does not vote yet"]);
    snapshot.quorum = Quorum::Leaderless;
    assert_eq!(failed_checks(&snapshot), [checks::NO_ACTIVE_CONTROLLER.name]);
}

#[test]
fn disks_are_judged_by_their_free_space() {
    for (error_code, usable_bytes, expected) in [
        (0, 500 << 20, None),
        (0, 50 << 20, Some(checks::DISK_SPACE_LOW.name)),
        (0, 0, Some(checks::DISK_FULL.name)),
        (ErrorCode::KafkaStorageError.code(), -1, Some(checks::LOG_DIR_OFFLINE.name)),
    ] {
        let dir =
            DescribeLogDirsResult { error_code, usable_bytes, total_bytes: 1 << 30, ..Default::default() };
        let mut snapshot = cluster(&["a"], &[]);
        snapshot.brokers.insert(BrokerId(1), BrokerState { log_dirs: vec![dir], ..BrokerState::default() });
        assert_eq!(failed_checks(&snapshot), Vec::from_iter(expected));
    }
}

#[test]
fn node_reports_reveal_local_findings_wrong_addresses_and_clock_skew() {
    let state = |node_id, clock_offset_ms| {
        let findings = vec![checks::COMPACTION_FAILED.finding("broker", format!("from {node_id}"))];
        let mut fields = protocol::UnknownTags::default();
        NodeReport { node_id, time_ms: 0, findings }.write(&mut fields);
        let report = NodeReport::read(&fields);
        BrokerState { log_dirs: Vec::new(), report, clock_offset_ms: Some(clock_offset_ms) }
    };
    let mut snapshot = cluster(&["a", "a"], &[]);
    snapshot.brokers = BTreeMap::from([(BrokerId(1), state(1, 0)), (BrokerId(2), state(3, 600_000))]);
    assert_eq!(
        messages(&snapshot),
        [
            "The advertised address of broker 2 leads to broker 3",
            "from 1",
            "The clock of broker 2 is 10m ahead of the clock of broker 1",
        ]
    );
}

#[test]
fn only_a_stuck_decommission_and_a_long_maintenance_are_reported() {
    let node = |node_id, state: &str, stuck: Option<&str>| NodeProgress {
        node_id,
        state: state.into(),
        stuck: stuck.map(Into::into),
        ..NodeProgress::default()
    };
    // Broker 2 leads in place of broker 1.
    let mut snapshot = cluster(&["a"; 4], &[(&[1, 2], &[2, 1])]);
    snapshot.modes = vec![
        node(1, "maintenance", Some("one replica")),
        node(3, "decommissioning", None),
        node(5, "decommissioned", None),
    ];
    snapshot.time_ms = 3_600_000;
    assert_eq!(evaluate(&snapshot), []);
    snapshot.time_ms = 25 * 3_600_000;
    snapshot.modes.push(node(4, "decommissioning", Some("add a broker")));
    assert_eq!(
        messages(&snapshot),
        ["Broker 1 has been in maintenance for 1d1h", "The decommission of broker 4 is stuck: add a broker"]
    );
    let findings = evaluate(&snapshot);
    assert!(!findings.iter().any(crate::Finding::is_failure), "they would block a rolling restart");
    assert!(findings[0].remedy.contains("`ottla broker maintenance 1 --end`"), "{}", findings[0].remedy);
}

#[test]
fn a_name_in_a_remedy_is_one_shell_word() {
    let finding = checks::GROUP_REBALANCING.finding("group", "").with("GROUP", "a; rm b");
    assert!(finding.remedy.contains("ottla group describe 'a; rm b'"), "{}", finding.remedy);
    let finding = checks::GROUP_BEHIND.finding("group", "").with("GROUP", "--all");
    assert!(
        finding.remedy.contains("`ottla group lag --partitions --sample 10s -- --all`"),
        "{}",
        finding.remedy
    );
}

#[test]
fn remedies_name_no_last_resort_that_would_be_refused_or_is_unproven() {
    let recommends =
        |snapshot: &Snapshot, command| evaluate(snapshot).iter().any(|it| it.remedy.contains(command));
    assert!(
        !recommends(&cluster(&["a", "a"], &[(&[1, 2, 3], &[1, 2])]), "decommission"),
        "no broker is left for its replicas"
    );
    let mut snapshot = cluster(&["a", "a"], &[(&[1, 3], &[1]), (&[3], &[])]);
    assert!(recommends(&snapshot, "decommission 3") && recommends(&snapshot, "--unclean"));

    for (replica_directory_id, is_dynamic) in [(Uuid::ZERO, false), (Uuid([7; 16]), true)] {
        let voter = |replica_id, last_fetch_timestamp| ReplicaState {
            replica_id,
            replica_directory_id,
            last_fetch_timestamp,
            ..ReplicaState::default()
        };
        let current_voters = vec![voter(1, 60_000), voter(3, 0)];
        snapshot.quorum =
            Quorum::Active(ResponsePartitionData { leader_id: 1, current_voters, ..Default::default() });
        assert_eq!(
            ["decommission", "remove-controller"].map(|it| recommends(&snapshot, it)),
            [is_dynamic; 2]
        );
    }

    snapshot.quorum = Quorum::Leaderless;
    assert_eq!(
        ["decommission", "--unclean", "recover-quorum"].map(|it| recommends(&snapshot, it)),
        [false; 3]
    );
}

#[test]
fn balancing_is_advised_if_one_broker_would_inherit_many_leaderships() {
    let message = |orders: &[[i32; 3]], times| {
        let partitions: Vec<_> = orders.iter().map(|it| (&it[..], &it[..])).collect();
        super::uneven_leadership(&cluster(&["a", "b", "c"], &partitions.repeat(times))).map(|it| it.message)
    };
    let orders = [[1, 2, 3], [2, 3, 1], [3, 1, 2], [1, 3, 2], [2, 1, 3], [3, 2, 1]];
    assert!(message(&orders[..3], 40).unwrap().ends_with("up to 80 partitions; balancing lowers that to 60"));
    assert_eq!((message(&orders[..3], 4), message(&orders, 40)), (None, None));
}

#[test]
fn under_replicated_partitions_have_the_reasons_that_their_brokers_report() {
    let reason = "On broker 2, orders-0 is catching up, with a lag of 7";
    let lacking = format!("1 partition with fewer replicas in sync than assigned: orders-0. {reason}");
    for (isr, expected) in [(&[1][..], vec![lacking]), (&[1, 2], Vec::new())] {
        let mut snapshot = cluster(&["a", "b"], &[(&[1, 2], isr)]);
        let findings = vec![checks::UNDER_REPLICATED.finding("broker 2", reason.to_owned())];
        let report = Some(NodeReport { node_id: 2, time_ms: 0, findings });
        snapshot
            .brokers
            .insert(BrokerId(2), BrokerState { log_dirs: Vec::new(), report, clock_offset_ms: None });
        assert_eq!(messages(&snapshot), expected);
    }
}

#[test]
fn no_unclean_election_is_advised_for_replicas_that_name_their_own_remedy() {
    let mut snapshot = cluster(&["a"], &[(&[1], &[])]);
    let is_advised =
        |snapshot: &Snapshot| evaluate(snapshot).iter().any(|it| it.remedy.contains("--unclean"));
    assert!(is_advised(&snapshot));
    let findings = vec![checks::REPLICA_OFFLINE.finding("broker 1", "It lacks a snapshot")];
    let report = Some(NodeReport { node_id: 1, time_ms: 0, findings });
    snapshot.brokers.insert(BrokerId(1), BrokerState { log_dirs: Vec::new(), report, clock_offset_ms: None });
    assert!(!is_advised(&snapshot));
}
