//! Repeatedly kills the broker with SIGKILL during transactions. Nothing may be lost, partially committed,
//! duplicated or visible too early.
//!
//! `SUBJECT=kafka` runs the same tests against Apache Kafka.

mod consecutive;
mod disruptions;
pub(crate) mod history;
mod known_bugs;
mod markers;
pub(crate) mod producer;
mod undelete;

use std::hash::{BuildHasher, RandomState};
use std::io::{BufRead, BufReader};

use tests::subject::Subject;
use tests::tool::Tool;

use history::{History, Topics};

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn transactions_stay_atomic_when_the_broker_is_killed() {
    survive(3, 60, 3);
}

/// `cargo test --test all transactions_stay_atomic_under_many_kills -- --ignored`
#[test]
#[ignore = "takes many minutes"]
fn transactions_stay_atomic_under_many_kills() {
    survive(5, 2_000, 40);
}

/// Each producer runs `transactions` transactions over two multi-partition topics, and a group copies the
/// committed records to a third topic. Meanwhile the broker is killed `kills` times.
fn survive(producers: usize, transactions: usize, kills: usize) {
    let mut subject =
        Subject::start_with(&["group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000"]);
    let topics = Topics {
        input: subject.create_topic("input", 3, &[]),
        side: subject.create_topic("side", 2, &[]),
        output: subject.create_topic("output", 2, &[]),
    };
    let (bootstrap, counts) = (subject.bootstrap(), [producers.to_string(), transactions.to_string()]);
    let mut program = Tool::java_member("Transactions.java")
        .args([&bootstrap, &topics.input, &topics.side, &topics.output])
        .args(&counts)
        .spawn();
    let lines = BufReader::new(program.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut history = History::new(topics);
    let between_kills = producers * transactions / (kills + 1);
    let (mut ended, mut next_kill) = (0, between_kills / 2 + random_below(between_kills / 2));
    let mut kills_left = kills;
    for line in lines {
        let is_end = history.add(&line);
        ended += usize::from(is_end);
        if kills_left > 0 && ended >= next_kill {
            println!("kill after {ended} transactions");
            subject.kill();
            subject = subject.restart();
            kills_left -= 1;
            next_kill = ended + 1 + random_below(between_kills);
        }
    }
    assert!(program.wait().unwrap().success());
    let found = history.verify_history();
    println!(
        "committed {}, aborted {}, unknown {}, records {}",
        found.committed, found.aborted, found.unknown, found.records
    );
    assert!(found.is_clean(), "{found:#?}");
    assert!(found.committed > producers * transactions / 2, "{found:?}");
}

/// Uses the standard library's randomly seeded hasher. The result is printed, but the outcome depends on
/// timing rather than on this number.
fn random_below(limit: usize) -> usize {
    usize::try_from(RandomState::new().hash_one(0) % limit.max(1) as u64).unwrap()
}
