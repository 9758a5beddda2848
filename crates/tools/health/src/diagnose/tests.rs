//! The limits between an incident and ordinary life. `tests/scenarios/incidents` stages the incidents with real clients.

use std::sync::Arc;

use diagnosis::clients::{ClientTable, Failure, Identity, Occurrence, Reason, Resource};
use diagnosis::progress::{Cause, ExpectedDelay, Member, Partition, State};
use diagnosis::resources::Resources;
use diagnosis::timeline::{Departure, Process};

use super::facts::Transaction;
use super::*;
use crate::Severity;

fn identity(client_id: &str) -> Identity {
    Identity::new([10, 0, 0, 1].into(), client_id, "alice")
}

fn group(id: &str, members: &[&str]) -> Group {
    let member = |id: &&str| Member {
        client_id: (*id).to_owned(),
        address: "10.0.0.1".to_owned(),
        partitions: 1,
        ..Member::default()
    };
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

/// Returns the first finding about a group with one partition, owned by `worker`.
fn judged(id: &str, partition: Partition, facts: Facts) -> Finding {
    let partitions = vec![Partition { topic: "t".to_owned(), partition: 3, owner: Some(0), ..partition }];
    evaluate(&Facts { groups: vec![Group { partitions, ..group(id, &["worker"]) }], ..facts }).remove(0)
}

#[test]
fn a_skip_shows_the_range_leaves_the_offset_to_the_operator_and_keeps_a_name_one_word() {
    let partition = Partition {
        state: State::Stuck,
        cause: Some(Cause::LeftOut),
        next: 40,
        end: 200,
        records: 160,
        fetched: Some((100, 0)),
        ..Partition::default()
    };
    let remedy = judged("-a. $(b)", partition, Facts::default()).remedy;
    for words in [
        "offsets 40 to 99; `ottla consume t:3 --from 40 --count 60`",
        "`ottla group seek --topic t:3 --to OFFSET -- '-a. $(b)'`",
        "skips every record from 40 up to OFFSET",
    ] {
        assert!(remedy.contains(words), "{remedy}");
    }
}

#[test]
fn a_note_names_the_setting_and_a_muted_group_has_no_finding() {
    let partition =
        Partition { state: State::Waiting, cause: Some(Cause::Reads), is_note: true, ..Partition::default() };
    let note = judged("g", partition.clone(), Facts::default());
    assert_eq!(note.severity, Severity::Note);
    assert!(
        note.advice.unwrap().contains("`ottla config set group:GROUP ottla.group.expected.delay.ms=DELAY`")
    );
    assert!(!note.remedy.contains("seek") && !note.remedy.contains("expected.delay"));
    let muted =
        Group { partitions: vec![partition], expected_delay: ExpectedDelay::Muted, ..group("g", &[]) };
    assert_eq!(evaluate(&Facts { groups: vec![muted], ..Facts::default() }), []);
}

fn fatal_denial() -> Occurrence<'static> {
    Occurrence { is_fatal: true, ..Occurrence::new(Reason::Denied, Resource::Topic("t"), &"Read") }
}

#[test]
fn a_fatal_error_is_reported_at_once_and_until_its_client_is_back() {
    let severities = |occurrence, now: u32, returns_at: Option<u32>| {
        let table = Arc::new(ClientTable::default());
        table.connect(identity("app")).note(occurrence);
        let _connection = returns_at.map(|second| {
            table.advance(second);
            table.connect(Identity::new([10, 0, 0, 1].into(), "app", "bob"))
        });
        table.advance(now);
        evaluate(&Facts { clients: table.report(), ..Facts::default() })
            .iter()
            .map(|it| it.severity)
            .collect::<Vec<_>>()
    };
    assert_eq!(severities(fatal_denial(), 0, None), [Severity::Warning]);
    assert_eq!(severities(fatal_denial(), 500, None), [Severity::Warning]);
    assert_eq!(severities(fatal_denial(), 100, Some(30)), []);
    assert_eq!(severities(Occurrence { is_fatal: false, ..fatal_denial() }, 0, None), [], "it only tries");
    for (reason, resource, error) in [
        (Reason::Fenced, Resource::TransactionalId("t"), &"PRODUCER_FENCED"),
        (Reason::JoinRefused, Resource::Group("g"), &"FENCED_INSTANCE_ID"),
    ] {
        assert_eq!(
            severities(Occurrence::new(reason, resource, error), 0, None),
            [Severity::Note],
            "a deployment"
        );
    }
}

#[test]
fn a_stopped_group_keeps_the_last_error_of_its_member_and_goes_beneath_it() {
    let table = ClientTable::default();
    table.note(&identity("worker"), "", fatal_denial());
    let departure = Departure {
        process: Process { client_id: "worker".to_owned(), address: "10.0.0.1".to_owned() },
        last_error: table.last_error([10, 0, 0, 1].into(), "worker", "g", 0).map(Box::new),
        ..Departure::default()
    };
    let partitions = vec![Partition { state: State::Stopped, ..Partition::default() }];
    let groups = vec![Group { partitions, last_departure: Some((departure, 0)), ..group("g", &[]) }];
    let problems = crate::by_client(evaluate(&Facts { groups, clients: table.report(), ..Facts::default() }));
    let [problem] = &*problems else { panic!("{problems:?}") };
    assert!(problem.causes[0].message.ends_with("was denied access to topic:t once, 0s ago"), "{problem:?}");
    assert!(problem.consequences[0].message.ends_with("was a denial of access to topic:t"), "{problem:?}");
}

#[test]
fn a_consumer_that_may_not_read_is_not_told_to_skip_a_record() {
    let table = ClientTable::default();
    table.note(&identity("worker"), "", fatal_denial());
    let partition =
        Partition { state: State::Stuck, cause: Some(Cause::Halted), end: 9, ..Partition::default() };
    let offers_skip = |clients| {
        judged("g", partition.clone(), Facts { clients, ..Facts::default() }).remedy.contains("seek")
    };
    assert_eq!([Vec::new(), table.report()].map(offers_skip), [true, false]);
}

#[test]
fn a_group_that_is_behind_goes_beneath_the_quota_of_its_member() {
    let table = ClientTable::default();
    let throttle = Occurrence::new(Reason::Throttled, Resource::Cluster, &"consumer_byte_rate");
    table.note(&identity("worker"), "", throttle.with_amount(60_000));
    let partition =
        |partition| Partition { partition, state: State::Behind, owner: Some(0), ..Partition::default() };
    let mut groups = vec![Group { partitions: vec![partition(0), partition(1)], ..group("g", &["worker"]) }];
    groups[0].members[0].partitions = 2;
    let problems = crate::by_client(evaluate(&Facts { groups, clients: table.report(), ..Facts::default() }));
    let [problem] = &*problems else { panic!("{problems:?}") };
    assert_eq!(problem.causes[0].check, checks::CLIENT_THROTTLED.name);
    assert!(problem.consequences[0].remedy.starts_with("Find what slows"), "{problem:?}");
}

#[test]
fn only_the_partition_that_stopped_first_is_suspected_of_a_bad_record() {
    let stuck = |partition, cause| Partition {
        topic: "t".to_owned(),
        partition,
        state: State::Stuck,
        cause: Some(cause),
        owner: Some(0),
        end: 9,
        ..Partition::default()
    };
    for (cause, evidence_ms_ago) in [(Cause::Fails, Some(60_000)), (Cause::Halted, None)] {
        let first = Partition { has_stopped_first: true, evidence_ms_ago, ..stuck(1, cause) };
        let groups =
            vec![Group { partitions: vec![first, stuck(0, Cause::Halted)], ..group("g", &["worker"]) }];
        let findings = evaluate(&Facts { groups, ..Facts::default() });
        let [finding] = &*findings else { panic!("{findings:?}") };
        assert!(
            finding.message.contains("of t-1.") && finding.message.contains("stopped first, and 1 other"),
            "{finding:?}"
        );
        assert!(finding.remedy.contains("`ottla consume t:1 "), "{finding:?}");
    }
}

#[test]
fn an_unassigned_partition_is_reported_with_the_idle_members() {
    let findings = |cause| {
        let partition = Partition {
            topic: "t".to_owned(),
            state: State::Unassigned,
            cause,
            records: 326,
            ..Partition::default()
        };
        let mut group = Group { partitions: vec![partition], ..group("g", &["busy", "idle"]) };
        group.members[1].partitions = 0;
        evaluate(&Facts { groups: vec![group], ..Facts::default() })
    };
    assert_eq!(findings(None), []);
    let message = &findings(Some(Cause::NoOwner))[0].message;
    for words in
        ["t-0 to none of its members", "326 records", "Client idle (10.0.0.1) is a member without partitions"]
    {
        assert!(message.contains(words), "{message}");
    }
}

#[test]
fn retention_is_raised_only_for_a_consumer_that_reads() {
    let retention = Some(("retention.ms".to_owned(), 1_000));
    let partition =
        Partition { topic: "t".to_owned(), state: State::Expiring, retention, ..Partition::default() };
    assert!(judged("g", partition.clone(), Facts::default()).remedy.contains("topic:t retention.ms=2000`"));
    let leftover = Group { partitions: vec![partition], ..group("g", &[]) };
    assert!(!evaluate(&Facts { groups: vec![leftover], ..Facts::default() })[0].remedy.contains("retention"));
}

#[test]
fn an_error_without_a_rule_is_reported_once_it_lasts() {
    let findings = |request, error, seconds: &[u32]| {
        let table = ClientTable::default();
        for second in seconds {
            table.advance(*second);
            let failure = Some(Failure { request, error });
            let occurrence = Occurrence::new(Reason::RequestFailed, Resource::Topic("t"), &"It is too long.");
            table.note(&identity("app"), "", Occurrence { failure, ..occurrence });
        }
        let findings = evaluate(&Facts { clients: table.report(), ..Facts::default() });
        findings.into_iter().map(|it| (it.severity, it.message)).collect::<Vec<_>>()
    };
    let message = "Client app (10.0.0.1) of user alice got POLICY_VIOLATION from CreateTopics for topic t 3 times in 40s: It is too long";
    assert_eq!(
        findings("CreateTopics", "POLICY_VIOLATION", &[0, 20, 40]),
        [(Severity::Warning, message.to_owned())]
    );
    assert_eq!(findings("CreateTopics", "POLICY_VIOLATION", &[0, 1, 1, 2]), [], "one burst");
    assert_eq!(findings("DescribeConfigs", "UNKNOWN_TOPIC_OR_PARTITION", &[0, 20, 40])[0].0, Severity::Note);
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
    let findings = limited(evaluate(&Facts { clients: table.report(), ..Facts::default() }), false);
    assert_eq!((findings.len(), &*findings[0].subject), (FINDINGS_MAX, "77"));
    assert!(findings[FINDINGS_MAX - 1].message.contains("70 more"));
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
fn an_abort_is_offered_only_for_an_overdue_transaction_without_a_coordinator() {
    let finding = |id: Option<&str>, is_note, clients| {
        let transaction =
            Transaction { producer_id: 7, id: id.map(str::to_owned), timeout_in_ms: Some(60_000) };
        let transactions = HashMap::from([(("t".to_owned(), 3), transaction)]);
        let facts = Facts { transactions, clients, has_all_clients: true, ..Facts::default() };
        let finding =
            judged("g", Partition { state: State::Blocked, is_note, ..Partition::default() }, facts);
        let aborts = finding.remedy.contains("`ottla txn abort t:3 --producer 7`");
        assert!(!finding.remedy.contains("terminate"));
        (finding.severity, aborts)
    };
    assert_eq!(finding(None, false, Vec::new()), (Severity::Degraded, true));
    assert_eq!(finding(None, true, Vec::new()), (Severity::Note, false));
    let table = Arc::new(ClientTable::default());
    let producer = table.connect(identity("sink"));
    producer.set_transactional_id("sink-7");
    assert_eq!(finding(Some("sink-7"), true, table.report()), (Severity::Note, false));
    drop(producer);
    assert_eq!(finding(Some("sink-7"), true, table.report()), (Severity::Warning, false));
}
