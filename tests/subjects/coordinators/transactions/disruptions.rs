//! Disrupted transactions: a deleted topic, two producers with one ID, and a timeout.

use std::sync::atomic::{AtomicUsize, Ordering};

use tests::subject::{KEEPS_OLD_RECORDS, Subject, unique};
use tests::wait::until;

use super::known_bugs::{committed, ends};
use super::producer::{ClientKind, Producer};

const INVALID_PRODUCER_EPOCH: i16 = 47;
const INVALID_TXN_STATE: i16 = 48;
const PRODUCER_FENCED: i16 = 90;

/// Markers for the deleted topic are skipped, the others are written, and the producer continues.
#[test]
fn transaction_completes_when_one_of_its_topics_is_deleted() {
    let subject = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    for client in [ClientKind::Old, ClientKind::New] {
        let (gone, stays) = (subject.create_topic("gone", 3, &[]), subject.create_topic("stays", 1, &[]));
        let mut producer = Producer::start(&subject.bootstrap(), &unique("deleting"), client);
        for round in 0..2 {
            for topic in [&gone, &stays].into_iter().skip(round) {
                if client == ClientKind::Old {
                    producer.add(topic, 1);
                }
                producer.write(topic, producer.next_sequence(topic), &["a"]).unwrap();
            }
            if round == 0 {
                subject.client().delete_topic(&gone);
            }
            assert_eq!(producer.end(true), 0);
            let end = 2 * (round as i64 + 1);
            until("the other topic has its marker", || ends(&subject, &stays) == (end, end));
        }
        assert_eq!(committed(&subject, &stays), ["a", "a"]);
    }
}

/// Two producers keep fencing each other. Every transaction must be atomic, and every acknowledged one must
/// be present.
#[test]
fn producers_with_the_same_transactional_id_fence_each_other_atomically() {
    const TRANSACTIONS: usize = 40;
    let subject = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    let (topic, id) = (subject.create_topic("shared", 1, &[]), unique("shared"));
    let ended = AtomicUsize::new(0);
    let run = |name: &str| {
        let mut acknowledged = Vec::new();
        let mut producer = Producer::start(&subject.bootstrap(), &id, ClientKind::New);
        for number in 0.. {
            if ended.load(Ordering::Relaxed) >= TRANSACTIONS {
                break;
            }
            let values = [format!("{name} {number} first"), format!("{name} {number} second")];
            let written: Vec<_> =
                (0..).zip(&values).map(|(at, value)| producer.write(&topic, at, &[value])).collect();
            let refused =
                written.iter().find_map(|outcome| outcome.err()).unwrap_or_else(|| producer.end(true));
            match refused {
                0 => {
                    ended.fetch_add(1, Ordering::Relaxed);
                    acknowledged.extend(values);
                }
                // The other producer has taken over.
                INVALID_PRODUCER_EPOCH | PRODUCER_FENCED | INVALID_TXN_STATE => producer.init(),
                other => panic!("error {other}"),
            }
        }
        acknowledged
    };
    let mut acknowledged = std::thread::scope(|scope| {
        let other = scope.spawn(|| run("one"));
        let mut acknowledged = run("two");
        acknowledged.extend(other.join().unwrap());
        acknowledged
    });
    until("all markers are there", || ends(&subject, &topic).0 == ends(&subject, &topic).1);
    let mut found = committed(&subject, &topic);
    assert!(found.chunks(2).all(|pair| pair[0].replace("first", "second") == pair[1]), "{found:?}");
    acknowledged.sort();
    found.sort();
    assert_eq!(found, acknowledged);
}
