use std::sync::Arc;

use client::admin::copies::Appended;
use client::{ClientError, ClientOptions, Cluster};
use model::ErrorCode;

use super::super::copy_positions::{CopyPosition, Key};
use super::{Copier, Sent};

/// Returns a copier for topics that end at offset 5 in the target and 9 in the source. It sends no requests.
fn copier(topics: &[&str]) -> Copier {
    let cluster = Arc::new(Cluster::new(ClientOptions::new("127.0.0.1", 1)));
    let copy_positions =
        topics.iter().map(|topic| (key(topic), CopyPosition { start: 0, end: 9, next: 5, epoch: 0 }));
    Copier::new(&cluster, &cluster, copy_positions.collect(), true)
}

fn key(topic: &str) -> Key {
    (topic.into(), 0)
}

fn sent(end: i64) -> Sent {
    Sent { records: 1, bytes: 70, end, epoch: 1 }
}

fn has_moved() -> ClientError {
    let what = "copies".to_owned();
    ClientError::Refused { code: ErrorCode::NotLeaderOrFollower, message: None, what }
}

#[test]
fn batches_appended_before_a_leader_change_are_not_foreign() {
    let mut copier = copier(&["t"]);
    assert!(copier.settle(&key("t"), &sent(8), Err(has_moved())), "it is tried again");
    // The new leader had received some of the records.
    assert!(!copier.settle(&key("t"), &sent(8), Ok(Appended::Taken(7))));
    assert_eq!((copier.copy_positions[&key("t")].position.next, copier.failed.len()), (7, 0));
}

#[test]
fn unconfirmed_batches_keep_the_epoch_in_which_they_were_first_read() {
    let mut copier = copier(&["t"]);
    copier.settle(&key("t"), &sent(8), Err(has_moved()));
    // The source has replaced these records since. The next fetch must reveal that.
    copier.settle(&key("t"), &Sent { epoch: 2, ..sent(9) }, Ok(Appended::Taken(8)));
    let (next, epochs) = copier.copy_positions[&key("t")].position.in_source();
    assert_eq!((next, epochs.last()), (8, 1));
}

#[test]
fn foreign_records_fail_the_topic() {
    let mut copier = copier(&["t", "late"]);
    copier.settle(&key("t"), &sent(8), Ok(Appended::Taken(6)));
    copier.settle(&key("late"), &sent(8), Err(has_moved()));
    copier.settle(&key("late"), &sent(8), Ok(Appended::Taken(9)));
    let codes: Vec<&str> = copier.failures.iter().map(|failure| &*failure.code).collect();
    assert_eq!(codes, ["OTHER_WRITERS", "OTHER_WRITERS"]);
    assert!(copier.is_done(), "nothing is read for them any more");
}

#[test]
fn failed_topic_still_counts_towards_lag() {
    let mut copier = copier(&["good", "bad"]);
    copier.settle(&key("bad"), &sent(8), Ok(Appended::Taken(6)));
    copier.settle(&key("good"), &sent(9), Ok(Appended::Until(9)));
    assert_eq!((copier.lag(), copier.is_caught_up()), (4, true));
}
