//! A client that repeatedly writes a record and reads it back, measuring the latency.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use protocol::Records;
use protocol::messages::fetch::FetchRequest;
use testkit::requests;
use testkit::{RawBatch, RawClient};
use tests::broken_batches::NOW;

pub(super) const TOPIC: &str = "good";

const PAUSE: Duration = Duration::from_millis(5);
/// Generous: the machine is shared with the attackers and with other tests.
const SLOW: Duration = Duration::from_secs(1);

pub(super) struct GoodClient {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<Duration>>,
}

impl GoodClient {
    pub(super) fn start(address: SocketAddr) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&stop);
        Self { stop, thread: std::thread::spawn(move || work(address, &flag)) }
    }

    /// Stops the client and returns a latency summary.
    pub(super) fn finish(self, wrong: &mut Vec<String>) -> String {
        self.stop.store(true, Ordering::Relaxed);
        match self.thread.join() {
            Ok(mut times) => {
                times.sort_unstable();
                let at = |percent: usize| times.get(times.len() * percent / 100).copied().unwrap_or_default();
                let (rounds, median, p99) = (times.len(), at(50), at(99));
                let text = format!("{rounds} rounds, median {median:?}, 99 % within {p99:?}");
                if rounds == 0 || p99 > SLOW {
                    wrong.push(format!("the good client suffered: {text}"));
                }
                text
            }
            Err(_) => {
                wrong.push("the good client failed, see above".to_owned());
                "failed".to_owned()
            }
        }
    }
}

/// Runs until stopped and returns the duration of each round.
#[allow(clippy::disallowed_methods)]
fn work(address: SocketAddr, stop: &AtomicBool) -> Vec<Duration> {
    let mut client = RawClient::open_as(address, "good");
    let mut times = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        let value = format!("round {}", times.len());
        let started = Instant::now();
        round(&mut client, &value);
        times.push(started.elapsed());
        std::thread::sleep(PAUSE);
    }
    times
}

fn round(client: &mut RawClient, value: &str) {
    let offset =
        client.produce(&requests::produce(TOPIC, 0, RawBatch::of(&[value], NOW).encode())).expect(value);
    let fetched =
        client.fetch(&FetchRequest { max_wait_ms: 1000, ..requests::fetch(TOPIC, 0, offset, 1 << 20) });
    let Records::Bytes(records) = &fetched.records else { panic!("{value}: nothing to read: {fetched:?}") };
    let is_there = records.windows(value.len()).any(|window| window == value.as_bytes());
    assert!(is_there, "{value} is not in {records:?}");
}
