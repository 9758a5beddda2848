//! Runs malicious clients one after another, alongside a well-behaved client.
//!
//! The broker must neither exit nor exceed a memory limit, and the well-behaved client must be unaffected.
//! `SUBJECT=kafka` runs the same tests against Apache Kafka, without the memory check.

mod bombs;
mod broken_batches;
mod floods;
mod frames;
mod good_client;
mod requests;
mod target;

use protocol::messages::fetch_snapshot::FetchSnapshotRequest;
use protocol::messages::metadata::MetadataRequest;
use testkit::{Outcome, RawClient};
use tests::broker_process::BrokerProcess;
use tests::ports::free_ports;

use good_client::GoodClient;
use target::Target;

/// Limit on the broker's peak resident memory, in bytes.
const RESIDENT_MAX: u64 = 512 << 20;

/// An attack's name and implementation.
type Attack = (&'static str, fn(&Target));

#[test]
#[ignore = "tier 2: slow"]
fn hostile_clients_do_no_harm() {
    let mut target = Target::start();
    let good = GoodClient::start(target.address());
    let connections = target.open_files();
    let attacks: Vec<Attack> = [frames::ATTACKS, requests::ATTACKS, bombs::ATTACKS, floods::ATTACKS].concat();
    let chosen = std::env::var("OTTLA_HOSTILE").unwrap_or_default();
    let mut wrong = Vec::new();
    for (name, attack) in attacks.iter().filter(|(name, _)| name.contains(&chosen)) {
        target.forget_resident_bytes();
        let done = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| attack(&target)));
        if done.is_err() {
            wrong.push(format!("{name}: not what was expected, see above"));
        }
        assert!(target.is_running(), "{name}: the broker ended\n{wrong:?}");
        let resident = target.resident_bytes_max();
        println!("{name}: done, the broker has had up to {} MiB", resident >> 20);
        if resident > RESIDENT_MAX {
            wrong.push(format!("{name}: the broker has grown to {} MiB", resident >> 20));
        }
    }
    println!("{} attacks; the good client: {}", attacks.len(), good.finish(&mut wrong));
    target.wait_for_open_files(connections, &mut wrong);
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

#[test]
fn cve_2026_83525_controller_survives_fetching_a_missing_snapshot() {
    let controller = ([127, 0, 0, 1], free_ports(1)).into();
    let mut broker =
        BrokerProcess::start(&[&format!("listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{controller}")]);
    for version in 0..=1 {
        drop(RawClient::open(controller).ask(&FetchSnapshotRequest::default(), version));
    }
    assert!(broker.is_running());
    let outcome = broker.connect().ask(&MetadataRequest::default(), 9);
    assert!(matches!(outcome, Outcome::Answer(_)), "{outcome:?}");
}
