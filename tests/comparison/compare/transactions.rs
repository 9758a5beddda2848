//! Transactional IDs: InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn, and the APIs that describe
//! them.
//!
//! Each version uses its own transactional ID, so that it does not affect the next.

use protocol::UnknownTags;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_transactions::ListTransactionsRequest;

use super::create_topics::create;
use super::pair::Pair;
use super::side::{Number, Side};

const TOPIC: &str = "transactions";
/// The newest versions that producers without `transaction.version` 2 use.
const ADD: i16 = 3;
const END: i16 = 4;
/// The first EndTxn version that bumps the epoch with each transaction.
const END_WITH_EPOCH: i16 = 5;
const ADD_BATCH: i16 = 4;
const INIT: i16 = 5;

/// A transactional producer's identity.
#[derive(Clone)]
pub(super) struct Producer {
    pub(super) transactional_id: String,
    pub(super) id: Number<i64>,
    pub(super) epoch: Number<i16>,
}

pub(super) fn cases(pair: &mut Pair) {
    create(pair, TOPIC, 2);
    find(pair);
    load(pair);
    initialisations(pair);
    let known = initialise(pair, "known");
    unknown_producers(pair, &known);
    lifecycles(pair);
    lifecycles_with_epochs(pair);
    fences(pair);
    batches(pair);
    lists(pair);
    // Last, because only Ottla's producer gets a new epoch.
    pair.ask("a commit of nothing", END_WITH_EPOCH, |side| end(side, &known, true));
}

fn find(pair: &mut Pair) {
    let request = |key: &str| FindCoordinatorRequest {
        key: key.into(),
        key_type: 1,
        coordinator_keys: vec![key.into()],
        ..FindCoordinatorRequest::default()
    };
    let is_there = |error: i16| error == 0;
    pair.settle(
        "the coordinator",
        3,
        &FindCoordinatorRequest { coordinator_keys: vec![], ..request("t") },
        |it| is_there(it.error_code),
    );
    for key in ["t", "", "another"] {
        for version in 1..=6 {
            pair.ask(&format!("of transactional id {key:?}"), version, |_| {
                let mut request = request(key);
                if version < 4 {
                    request.coordinator_keys.clear();
                } else {
                    request.key = "".into();
                }
                request
            });
        }
    }
}

/// Waits until the transaction coordinator has loaded.
pub(super) fn load(pair: &mut Pair) {
    let request =
        FindCoordinatorRequest { key: "t".into(), key_type: 1, ..FindCoordinatorRequest::default() };
    pair.settle("the coordinator", 3, &request, |it| it.error_code == 0);
    pair.settle("the coordinator is loaded", INIT, &init("warm-up"), |it| it.error_code == 0);
}

fn initialisations(pair: &mut Pair) {
    describe(pair, "not there", "t");
    for timeout in [i32::MIN, -1, 0, 1, 900_000, 900_001, i32::MAX] {
        pair.ask_all(&format!("a timeout of {timeout}"), |_, _| InitProducerIdRequest {
            transaction_timeout_ms: timeout,
            ..init("timeouts")
        });
    }
    for version in 0..=INIT {
        let id = format!("init-{version}");
        for time in 1..=3 {
            pair.ask(&format!("time {time}"), version, |_| init(&id));
        }
    }
    // KIP-360
    for version in 3..=INIT {
        let mut producer = initialise(pair, &format!("goes-on-{version}"));
        for (what, epoch) in
            [("its epoch", 0), ("again", 0), ("the next", 1), ("a fenced one", 0), ("a later one", 9)]
        {
            producer.epoch = Number::fixed(epoch);
            pair.ask(&format!("that goes on with {what}"), version, |side| reinit_request(side, &producer));
        }
        producer.id = Number::fixed(77);
        pair.ask("that goes on with another id", version, |side| reinit_request(side, &producer));
        producer.transactional_id.push_str("-new");
        pair.ask("that goes on with a new transactional id", version, |side| reinit_request(side, &producer));
    }
}

/// Requests from unknown producers and from producers with a wrong identity.
fn unknown_producers(pair: &mut Pair, known: &Producer) {
    let with = |name: &str, id, epoch| Producer {
        transactional_id: name.to_owned(),
        id,
        epoch: Number::fixed(epoch),
    };
    for (what, producer) in [
        ("nobody", with("nobody", Number::fixed(5), 0)),
        ("an empty id", with("", Number::fixed(5), 0)),
        ("another producer", with("known", Number::fixed(77), 0)),
        ("no producer", with("known", Number::fixed(-1), -1)),
        ("a later epoch", with("known", known.id, 1)),
        ("a negative epoch", with("known", known.id, -1)),
    ] {
        ask_everything(pair, what, &producer);
    }
    // The newest version would end an empty transaction.
    ask_ends(pair, "without a transaction", known, END);
}

/// Sends all of a producer's transactional requests, in every version.
fn ask_everything(pair: &mut Pair, what: &str, producer: &Producer) {
    for version in 0..=ADD {
        pair.ask(what, version, |side| add(side, producer, &[(TOPIC, &[0])]));
    }
    for version in ADD_BATCH..=5 {
        for verify_only in [true, false] {
            pair.ask(what, version, |side| AddPartitionsToTxnRequest {
                transactions: vec![batched(side, producer, verify_only, &[(TOPIC, &[0])])],
                ..AddPartitionsToTxnRequest::default()
            });
        }
    }
    pair.ask_all(what, |side, _| add_offsets(side, producer, "g"));
    ask_ends(pair, what, producer, END_WITH_EPOCH);
}

fn ask_ends(pair: &mut Pair, what: &str, producer: &Producer, version_max: i16) {
    for version in 0..=version_max {
        for committed in [true, false] {
            let what = format!("{what}, commit {committed}");
            pair.ask(&what, version, |side| end(side, producer, committed));
        }
    }
}

fn lifecycles(pair: &mut Pair) {
    for version in 0..=ADD {
        let producer = initialise(pair, &format!("life-{version}"));
        for (what, topics) in [
            ("a missing partition", &[(TOPIC, &[0, 7][..])][..]),
            ("a missing topic", &[(TOPIC, &[0]), ("missing", &[0])]),
            ("a bad name", &[("a b", &[0])]),
            ("no topics", &[]),
            ("no partitions", &[(TOPIC, &[])]),
            ("a partition", &[(TOPIC, &[0])]),
            ("it again", &[(TOPIC, &[0])]),
            ("one more", &[(TOPIC, &[0, 1])]),
            ("one twice", &[(TOPIC, &[1, 1])]),
        ] {
            pair.ask(what, version, |side| add(side, &producer, topics));
            describe(pair, what, &producer.transactional_id);
        }
        for group in ["g", "", "another"] {
            pair.ask(&format!("offsets of {group:?}"), version, |side| add_offsets(side, &producer, group));
        }
        describe(pair, "with offsets", &producer.transactional_id);
        let committed = version % 2 == 0;
        pair.ask("the end", version, |side| end(side, &producer, committed));
        completed(pair, &producer, committed);
        describe(pair, "that has ended", &producer.transactional_id);
        for again in [committed, !committed] {
            pair.ask(&format!("ends again, {}", again == committed), version, |side| {
                end(side, &producer, again)
            });
        }
    }
}

fn lifecycles_with_epochs(pair: &mut Pair) {
    for committed in [true, false] {
        let mut producer = initialise(pair, &format!("epochs-{committed}"));
        let before = producer.clone();
        end_and_learn(pair, "an abort of nothing", &mut producer, false);
        pair.ask("an abort of nothing again", END_WITH_EPOCH, |side| end(side, &before, false));
        pair.ask("a commit after an abort of nothing", END_WITH_EPOCH, |side| end(side, &before, true));
        for _ in 0..2 {
            let before = producer.clone();
            pair.ask("a partition", 5, |side| AddPartitionsToTxnRequest {
                transactions: vec![batched(side, &producer, false, &[(TOPIC, &[0])])],
                ..AddPartitionsToTxnRequest::default()
            });
            describe(pair, "that is open", &producer.transactional_id);
            end_and_learn(pair, "the end", &mut producer, committed);
            describe(pair, "that has ended", &producer.transactional_id);
            for again in [committed, !committed] {
                let what = format!("the end again, commit {again} after commit {committed}");
                pair.ask(&what, END_WITH_EPOCH, |side| end(side, &before, again));
            }
            ask_everything_of_fenced(pair, &before);
        }
    }
}

/// Sends requests with the previous transaction's epoch.
fn ask_everything_of_fenced(pair: &mut Pair, producer: &Producer) {
    for version in 0..=ADD {
        pair.ask("of the epoch before", version, |side| add(side, producer, &[(TOPIC, &[0])]));
    }
    pair.ask_all("of the epoch before", |side, _| add_offsets(side, producer, "g"));
}

fn fences(pair: &mut Pair) {
    let first = initialise(pair, "fenced");
    pair.ask("a partition", ADD, |side| add(side, &first, &[(TOPIC, &[0])]));
    pair.ask("while a transaction is open", INIT, |_| init("fenced"));
    completed(pair, &first, false);
    describe(pair, "of the fenced", "fenced");
    let second = initialise(pair, "fenced");
    describe(pair, "of who fenced", "fenced");
    ask_everything(pair, "of the fenced", &first);
    pair.ask("of the fenced", INIT, |side| reinit_request(side, &first));
    pair.ask("a partition", ADD, |side| add(side, &second, &[(TOPIC, &[0])]));
    ask_everything(pair, "of the fenced again", &first);
    pair.ask("that goes on while a transaction is open", INIT, |side| reinit_request(side, &second));
    completed(pair, &second, false);
    pair.ask("that goes on", INIT, |side| reinit_request(side, &second));
}

fn batches(pair: &mut Pair) {
    let (one, two) = (initialise(pair, "batch-1"), initialise(pair, "batch-2"));
    for version in ADD_BATCH..=5 {
        for (what, first, second) in [
            ("two to verify", true, true),
            ("one to add, one to verify", false, true),
            ("verified", true, true),
        ] {
            let topics: &[(&str, &[i32])] = &[(TOPIC, &[0, 1])];
            pair.ask(what, version, |side| AddPartitionsToTxnRequest {
                transactions: vec![batched(side, &one, first, topics), batched(side, &two, second, topics)],
                ..AddPartitionsToTxnRequest::default()
            });
        }
        pair.ask("a missing one to verify", version, |side| AddPartitionsToTxnRequest {
            transactions: vec![batched(side, &one, true, &[(TOPIC, &[0, 7]), ("missing", &[0])])],
            ..AddPartitionsToTxnRequest::default()
        });
    }
    pair.ask("of the first", END, |side| end(side, &one, true));
    completed(pair, &one, true);
    for version in ADD_BATCH..=5 {
        pair.ask("to verify after the end", version, |side| AddPartitionsToTxnRequest {
            transactions: vec![batched(side, &one, true, &[(TOPIC, &[0])])],
            ..AddPartitionsToTxnRequest::default()
        });
    }
}

fn lists(pair: &mut Pair) {
    let open = initialise(pair, "listed-open");
    pair.ask("a partition", ADD, |side| add(side, &open, &[(TOPIC, &[0])]));
    let all = ListTransactionsRequest::default();
    pair.ask_all("all", |_, _| all.clone());
    for states in [
        &["Ongoing"][..],
        &["Empty", "CompleteCommit"],
        &["ongoing"],
        &["Ongoing", "Odd", "Odd"],
        &["Dead"],
        &[""],
    ] {
        pair.ask_all(&format!("in {states:?}"), |_, _| ListTransactionsRequest {
            state_filters: states.iter().map(|&state| state.into()).collect(),
            ..all.clone()
        });
    }
    pair.ask_all("of a producer", |side, _| ListTransactionsRequest {
        producer_id_filters: vec![side.pick(open.id), -1, 999_999],
        ..all.clone()
    });
    for version in 1..=2 {
        for duration_filter in [-2, -1, 1_000_000, i64::MAX] {
            pair.ask(&format!("longer than {duration_filter}"), version, |_| ListTransactionsRequest {
                duration_filter,
                state_filters: vec!["Ongoing".into()],
                ..all.clone()
            });
        }
    }
    for pattern in ["listed.*", "listed", ".*open", "", "(", "[a-", "(?i)LISTED.*", r"\d+", "a{1,1000}"] {
        pair.ask(&format!("that match {pattern}"), 2, |_| ListTransactionsRequest {
            transactional_id_pattern: Some(pattern.into()),
            ..all.clone()
        });
    }
    pair.ask("several", 0, |_| DescribeTransactionsRequest {
        transactional_ids: ["listed-open", "nobody", "", "listed-open"].iter().map(|&id| id.into()).collect(),
        ..DescribeTransactionsRequest::default()
    });
    pair.ask("none", 0, |_| DescribeTransactionsRequest::default());
    pair.ask("of the open one", END, |side| end(side, &open, false));
}

fn init(transactional_id: &str) -> InitProducerIdRequest {
    InitProducerIdRequest {
        transactional_id: Some(transactional_id.into()),
        transaction_timeout_ms: 60_000,
        ..InitProducerIdRequest::default()
    }
}

fn reinit_request(side: &Side, producer: &Producer) -> InitProducerIdRequest {
    InitProducerIdRequest {
        producer_id: side.pick(producer.id),
        producer_epoch: side.pick(producer.epoch),
        ..init(&producer.transactional_id)
    }
}

pub(super) fn initialise(pair: &mut Pair, transactional_id: &str) -> Producer {
    let response = pair.ask("a producer", INIT, |_| init(transactional_id));
    let (id, epoch) = response.map_or((-1, -1), |it| (it.producer_id, it.producer_epoch));
    Producer {
        transactional_id: transactional_id.to_owned(),
        id: Number::varying(id),
        epoch: Number::varying(epoch),
    }
}

fn topics(topics: &[(&str, &[i32])]) -> Vec<AddPartitionsToTxnTopic> {
    let topic = |(name, partitions): &(&str, &[i32])| AddPartitionsToTxnTopic {
        name: (*name).into(),
        partitions: partitions.to_vec(),
        unknown_tags: UnknownTags::default(),
    };
    topics.iter().map(topic).collect()
}

pub(super) fn add(
    side: &Side,
    producer: &Producer,
    partitions: &[(&str, &[i32])],
) -> AddPartitionsToTxnRequest {
    AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: producer.transactional_id.as_str().into(),
        v3_and_below_producer_id: side.pick(producer.id),
        v3_and_below_producer_epoch: side.pick(producer.epoch),
        v3_and_below_topics: topics(partitions),
        ..AddPartitionsToTxnRequest::default()
    }
}

fn batched(
    side: &Side,
    producer: &Producer,
    verify_only: bool,
    partitions: &[(&str, &[i32])],
) -> AddPartitionsToTxnTransaction {
    AddPartitionsToTxnTransaction {
        transactional_id: producer.transactional_id.as_str().into(),
        producer_id: side.pick(producer.id),
        producer_epoch: side.pick(producer.epoch),
        verify_only,
        topics: topics(partitions),
        unknown_tags: UnknownTags::default(),
    }
}

pub(super) fn add_offsets(side: &Side, producer: &Producer, group: &str) -> AddOffsetsToTxnRequest {
    AddOffsetsToTxnRequest {
        transactional_id: producer.transactional_id.as_str().into(),
        producer_id: side.pick(producer.id),
        producer_epoch: side.pick(producer.epoch),
        group_id: group.into(),
        ..AddOffsetsToTxnRequest::default()
    }
}

pub(super) fn end(side: &Side, producer: &Producer, committed: bool) -> EndTxnRequest {
    EndTxnRequest {
        transactional_id: producer.transactional_id.as_str().into(),
        producer_id: side.pick(producer.id),
        producer_epoch: side.pick(producer.epoch),
        committed,
        ..EndTxnRequest::default()
    }
}

pub(super) fn end_and_learn(pair: &mut Pair, what: &str, producer: &mut Producer, committed: bool) {
    let answers = pair.ask(what, END_WITH_EPOCH, |side| end(side, producer, committed));
    if let Some(response) = answers {
        producer.id = Number::varying(response.producer_id);
        producer.epoch = Number::varying(response.producer_epoch);
    }
    completed(pair, producer, committed);
}

/// Waits until the transaction's markers have reached every partition.
pub(super) fn completed(pair: &mut Pair, producer: &Producer, committed: bool) {
    let name = if committed { "CompleteCommit" } else { "CompleteAbort" };
    let request = DescribeTransactionsRequest {
        transactional_ids: vec![producer.transactional_id.as_str().into()],
        ..DescribeTransactionsRequest::default()
    };
    let what = format!("{} to be {name}", producer.transactional_id);
    pair.settle(&what, 0, &request, |it| {
        it.transaction_states.first().is_some_and(|state| &*state.transaction_state == name)
    });
}

pub(super) fn describe(pair: &mut Pair, what: &str, transactional_id: &str) {
    pair.ask(what, 0, |_| DescribeTransactionsRequest {
        transactional_ids: vec![transactional_id.into()],
        ..DescribeTransactionsRequest::default()
    });
}
