//! A group's consumers switch one by one from the classic protocol to KIP-848 and back, under load. No record
//! is lost, and none is read twice because every handover is clean.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use testkit::RawBatch;
use tests::subject::{KEEPS_OLD_RECORDS, Subject, unique};
use tests::tool::Tool;
use tests::wait::until;

use super::members::{Members, is_stable, type_of_group};

#[test]
#[ignore = "tier 2: needs java, python"]
fn four_consumers_change_their_protocol_under_load_and_back() {
    rolling_upgrade(4);
}

/// `cargo test --test all ten_consumers -- --ignored`
#[test]
#[ignore = "takes minutes; the test above is a short one of the same"]
fn ten_consumers_change_their_protocol_under_load_and_back() {
    rolling_upgrade(10);
}

fn rolling_upgrade(count: usize) {
    let subject = Subject::start_with(&[
        KEEPS_OLD_RECORDS,
        "group.initial.rebalance.delay.ms=0",
        "group.consumer.min.heartbeat.interval.ms=500",
        "group.consumer.heartbeat.interval.ms=500",
    ]);
    // More partitions than consumers, so that each gets some with any assignor.
    let partitions = u32::try_from(count).unwrap() + 2;
    let (topic, group) = (subject.create_topic("upgraded", partitions, &[]), unique("upgraded"));
    let start = |members: &mut Members, place, protocol| {
        members.start(program(place, protocol).args([&subject.bootstrap(), &group, &topic]))
    };
    let load = Load::start(&subject, &topic, partitions);
    let mut members = Members::new();
    let mut running: Vec<usize> = (0..count).map(|place| start(&mut members, place, "classic")).collect();
    members.wait_until("all read", |members| running.iter().all(|member| members.has_read(*member)));
    for protocol in ["consumer", "classic"] {
        for (place, member) in running.iter_mut().enumerate() {
            // Overlapping handovers are not clean. The last consumer-protocol member may nevertheless leave
            // while others are still revoking partitions, and the group must let them commit.
            let is_last_of_consumer = protocol == "classic" && place + 1 == count;
            if !is_last_of_consumer {
                until("the group is stable", || is_stable(&subject, &group));
            }
            members.leave(*member);
            *member = start(&mut members, place, protocol);
            members.wait_until("the new one reads", |members| members.has_read(*member));
        }
        // A group is downgraded to classic once its members have caught up.
        until("the group is of the protocol", || type_of_group(&subject, &group) == protocol);
    }
    let produced = load.stop();
    members.wait_until("everything is read", |members| members.read.len() as u64 >= produced);
    members.assert_read_once("all left before another came");
    assert_eq!(members.read.len() as u64, produced);
}

/// Only one member in five is a Java program, because those start slowly.
fn program(place: usize, protocol: &str) -> Tool {
    let is_classic = protocol == "classic";
    if place.is_multiple_of(5) {
        Tool::java_member("Member.java").arg(if is_classic { "CooperativeStickyAssignor" } else { protocol })
    } else {
        let strategy = if is_classic { "cooperative-sticky" } else { protocol };
        Tool::python_member("confluent_member.py").arg(strategy)
    }
}

/// Produces to all partitions in turn until it is stopped.
struct Load {
    is_enough: Arc<AtomicBool>,
    thread: JoinHandle<u64>,
}

/// Enough for at least ten minutes, while ensuring that a stuck test still ends.
const BATCHES_MAX: u64 = 60_000;
const BETWEEN_BATCHES: Duration = Duration::from_millis(10);

impl Load {
    fn start(subject: &Subject, topic: &str, partitions: u32) -> Self {
        let mut client = subject.client();
        let (is_enough, topic) = (Arc::new(AtomicBool::new(false)), topic.to_owned());
        let asked = Arc::clone(&is_enough);
        let thread = std::thread::spawn(move || {
            let values = ["1", "2", "3", "4", "5"];
            let mut records = 0;
            for (_, partition) in (0..BATCHES_MAX).zip((0..partitions).cycle()) {
                if asked.load(Ordering::Relaxed) {
                    break;
                }
                client.produce(&topic, partition.cast_signed(), RawBatch::of(&values, 1_700_000_000_000));
                records += values.len() as u64;
                std::thread::sleep(BETWEEN_BATCHES);
            }
            records
        });
        Self { is_enough, thread }
    }

    /// Stops the load and returns the number of acknowledged records.
    fn stop(self) -> u64 {
        self.is_enough.store(true, Ordering::Relaxed);
        self.thread.join().expect("every record was acknowledged")
    }
}
