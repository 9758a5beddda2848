//! Readers whose partition loses its tail in an unclean election, and then grows past their position.

use std::io::Read as _;
use std::process::Child;

use testkit::requests::{assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::tool::{Finished, Tool, signal};
use tests::wait::until;

use super::Fixture;

/// Reads `text` from a command's output.
fn expect(child: &mut Child, text: &str) {
    let mut bytes = vec![0; text.len()];
    child.stdout.as_mut().unwrap().read_exact(&mut bytes).unwrap();
    assert_eq!(String::from_utf8_lossy(&bytes), text);
}

fn finish(child: Child) -> Finished {
    child.wait_with_output().unwrap().into()
}

#[test]
fn readers_notice_that_their_records_were_replaced() {
    let settings = [
        "offsets.topic.num.partitions=1",
        "offsets.topic.replication.factor=1",
        "group.initial.rebalance.delay.ms=0",
    ];
    let (mut source, target) = (Cluster::start_with_separate_roles(3, 1, &settings), Fixture::new(&[]));
    let configs = [("unclean.leader.election.enable", "true"), ("min.insync.replicas", "1")];
    source.create_topic(with_configs(assigned_topic("t", &[&[1, 2]]), &configs));
    let address = source.address(3).to_string();
    let ottla = |line: &str| Tool::ottla(&address, &[]).args(line.split(' '));
    let import = |more: &[&str]| target.tool(&["import", "--from", &address, "--only", "topics"]).args(more);
    ottla("produce t").stdin("a\n").succeeds();
    source.stop(2);
    ottla("produce t").stdin("lost\n").succeeds();

    // The second import resumes, and has read nothing itself when the records are replaced.
    import(&[]).succeeds();
    let mut importer = import(&["--follow"]).spawn();
    importer.stderr.as_mut().unwrap().read_exact(&mut [0; "The copy has caught up".len()]).unwrap();
    let mut consumer = ottla("consume t --from start --follow -n 4").spawn();
    expect(&mut consumer, "a\nlost\n");
    assert_eq!(ottla("consume t --group g --from start").stdout(), "a\nlost\n");

    for child in [&importer, &consumer] {
        signal(child, "STOP");
    }
    source.stop(1);
    source.restart(2);
    until("broker 2 leads", || source.partitions(3, "t")[0].leader_id == 2);
    ottla("produce t").stdin("b\nc\n").succeeds();
    // It may be the group's coordinator.
    source.restart(1);
    for child in [&importer, &consumer] {
        signal(child, "CONT");
    }

    let lost = "has lost the records at offsets 1 to 1";
    let consumed = finish(consumer);
    assert!(consumed.stdout == "b\nc\n" && consumed.stderr.contains(lost), "{consumed}");
    let resumed = ottla("consume t --group g").run();
    assert!(resumed.stdout == "b\nc\n" && resumed.stderr.contains(lost), "{resumed}");
    let imported = finish(importer);
    assert!(imported.code == Some(1) && imported.stderr.contains(lost), "{imported}");
    assert_eq!(target.stdout_of(&["consume", "t"]), "a\nlost\n");
    assert_eq!(import(&[]).run().code, Some(1));
}
