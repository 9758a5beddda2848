//! The limits between an incident and ordinary life. `tests/incidents` stages the incidents with real clients.

use std::sync::Arc;

use diagnosis::clients::{ClientTable, Identity, Occurrence, Reason, Resource};
use diagnosis::progress::{ABANDONED_MS, Member, Partition};
use diagnosis::resources::Resources;

use super::*;

fn identity(client_id: &str) -> Identity {
    Identity::new([10, 0, 0, 1].into(), client_id, "alice")
}

fn group(id: &str, members: &[&str]) -> Group {
    let member =
        |id: &&str| Member { client_id: (*id).to_owned(), address: "10.0.0.1".to_owned(), partitions: 1 };
    Group { id: id.to_owned(), members: members.iter().map(member).collect(), ..Group::default() }
}

#[test]
fn a_deployment_is_no_rebalance_storm() {
    let findings = |members: &[&str], size: usize, departures: u32, gap_s: u32| {
        let table = ClientTable::default();
        for number in 0..departures {
            table.advance(number * gap_s);
            table.note(
                &identity("a"),
                "",
                Occurrence::new(Reason::LeftGroup, Resource::Group("g"), &"").with_amount(size),
            );
        }
        evaluate(&Facts { clients: table.report(), groups: vec![group("g", members)], ..Facts::default() })
            .len()
    };
    assert_eq!(findings(&["a", "b", "c"], 3, 6, 10), 1);
    assert_eq!(findings(&["a"; 10], 10, 20, 10), 0, "two deployments of ten members on one host");
    assert_eq!(findings(&["a"], 10, 9, 10), 0, "scaling down");
    assert_eq!(findings(&["a", "b"], 2, 4, 300), 0, "a few deployments in a row");
    assert_eq!(findings(&["a", "b"], 2, 12, 330), 1, "an hour of exceeding the default max.poll.interval.ms");
}

#[test]
fn numbered_producers_are_one_leak_but_a_start_is_none() {
    for (gap_s, expected) in
        [(1, &["Client producer-* (10.0.0.1) of user alice creates 60 producers a minute"][..]), (0, &[])]
    {
        let table = Arc::new(ClientTable::default());
        for number in 0..60 {
            table.advance(number * gap_s);
            table.connect(identity(&format!("producer-{number}"))).created_producer();
        }
        table.advance(60);
        let findings = evaluate(&Facts { clients: table.report(), ..Facts::default() });
        assert_eq!(findings.iter().map(|it| &it.message).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_certificate_that_is_renewed_at_one_broker_is_renewed_at_all() {
    let findings = |connected_at: u32, is_renewed: bool| {
        let [first, second] = [(); 2].map(|()| Arc::new(ClientTable::default()));
        let expiry = Occurrence::new(Reason::CertificateExpiring, Resource::Cluster, &"listener A");
        first.advance(100);
        first.note(&identity(""), "", expiry);
        second.advance(connected_at);
        if !is_renewed {
            second.note(&identity(""), "", expiry);
        }
        let _connection = second.connect(identity("meter"));
        let report = |(id, table): (i32, Arc<ClientTable>)| {
            table.advance(300);
            (BrokerId(id), table.report())
        };
        let of_brokers = [(1, first), (2, second)].map(report).into();
        let reports = crate::evidence::Reports { of_brokers, errors: Vec::new() };
        evaluate(&Facts { clients: reports.merged(), ..Facts::default() }).len()
    };
    assert_eq!(findings(200, true), 0);
    assert_eq!(findings(200, false), 1);
    assert_eq!(findings(50, true), 1, "a connection from before the warning proves no renewal");
}

#[test]
fn only_a_long_unused_group_may_be_deleted_and_its_name_stays_one_word() {
    let remedy = |state, committed_ms_ago| {
        let partitions = vec![Partition { topic: "t".to_owned(), state, ..Partition::default() }];
        let groups =
            vec![Group { partitions, committed_ms_ago: Some(committed_ms_ago), ..group("-a. $(b)", &[]) }];
        evaluate(&Facts { groups, ..Facts::default() }).remove(0).remedy
    };
    assert_eq!(remedy(State::Stopped, 3_600_000), "Start its consumers.");
    assert!(remedy(State::Stopped, ABANDONED_MS).ends_with("`ottla group delete -- '-a. $(b)'`."));
    assert!(remedy(State::Stuck, 0).ends_with("`ottla group seek --topic t:0 --to 1 -- '-a. $(b)'`."));
}

#[test]
fn many_findings_are_counted_and_the_loudest_is_kept() {
    let table = ClientTable::default();
    for topic in (0..100).chain([77]).map(|number| number.to_string()) {
        table.note(
            &identity(&topic),
            "",
            Occurrence::new(Reason::InvalidRecord, Resource::Topic(&topic), &""),
        );
    }
    let findings = evaluate(&Facts { clients: table.report(), ..Facts::default() });
    assert_eq!((findings.len(), &*findings[0].subject), (FINDINGS_MAX, "77"));
    assert!(findings[FINDINGS_MAX - 1].message.contains("80 more"));
}

#[test]
fn a_filling_disk_is_blamed_on_a_topic_of_its_broker() {
    let (table, mut facts) = (Arc::new(ClientTable::default()), Facts::default());
    for (topic, broker, bytes) in [("local", 1, 1_000), ("remote", 2, 9_000)] {
        table.connect(identity(topic)).wrote(&Arc::from(topic), bytes);
        facts.brokers_of_topics.insert(topic.to_owned(), HashSet::from([BrokerId(broker)]));
    }
    facts.clients = table.report();
    let filling_dirs = vec![("/data".to_owned(), 60)];
    facts.resources.push((BrokerId(1), Resources { filling_dirs, ..Resources::default() }));
    let remedy = evaluate(&facts).remove(0).remedy;
    assert!(remedy.contains("topic:local retention.bytes"), "{remedy}");
}

#[test]
fn a_hanging_transaction_is_aborted_only_in_the_blocked_partition() {
    let blocked =
        Partition { topic: "t".to_owned(), partition: 3, state: State::Blocked, ..Partition::default() };
    let facts = Facts {
        groups: vec![Group { partitions: vec![blocked], ..group("g", &[]) }],
        transactions: HashMap::from([(("t".to_owned(), 3), (7, None))]),
        ..Facts::default()
    };
    let remedy = evaluate(&facts).remove(0).remedy;
    assert!(remedy.contains("`ottla txn abort t:3 --producer 7`"), "{remedy}");
}

#[test]
fn a_transaction_that_is_being_committed_is_left_to_its_coordinator() {
    for (state, is_unfinished) in [("Ongoing", true), ("PrepareCommit", true), ("CompleteAbort", false)] {
        let listed =
            TransactionState { producer_id: 7, transaction_state: state.into(), ..Default::default() };
        assert_eq!(unfinished_ids([listed]).contains_key(&7), is_unfinished, "{state}");
    }
}
