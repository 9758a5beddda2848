//! franz-go in a share group (KIP-932). See `members/go/franz_share` for how it acknowledges each record.

use tests::subject::{Subject, unique};
use tests::tool::Tool;

use super::members::{Members, produce};

const PARTITIONS: u32 = 4;
/// Records produced to each partition per phase.
const RECORDS: u64 = 50;

/// A joins and reads ─▶ B joins, both read ─▶ A leaves, B reads ─▶ B is killed ─▶ C reads.
#[test]
#[ignore = "tier 2: needs go, java, kcat"]
fn franz_go_accepts_releases_and_rejects_share_group_records() {
    let subject = Subject::start_with(&[
        "group.share.min.session.timeout.ms=6000",
        "group.share.session.timeout.ms=6000",
        "group.share.min.heartbeat.interval.ms=500",
        "group.share.heartbeat.interval.ms=500",
    ]);
    let mut group = ShareGroup::new(subject);
    let a = group.start_member();
    group.all_is_read();
    group.members.wait_until("what was given back is read again", |members| {
        members.read.iter().all(|((_, offset), times)| offset % 10 != 3 || *times > 1)
    });
    for (&(partition, offset), &times) in &group.members.read {
        let expected = if offset % 10 == 3 { 2 } else { 1 };
        assert_eq!(
            times, expected,
            "offset {offset} of partition {partition}: given back once, or not at all"
        );
    }
    let b = group.start_member();
    while !group.members.has_read(b) {
        group.all_is_read();
    }
    group.members.leave(a);
    group.all_is_read();
    group.members.kill(b);
    let c = group.start_member();
    group.all_is_read();
    assert!(group.members.has_read(c));
    group.members.leave(c);
}

struct ShareGroup {
    subject: Subject,
    topic: String,
    group: String,
    members: Members,
    /// Records in each partition.
    produced: u64,
}

impl ShareGroup {
    fn new(subject: Subject) -> Self {
        let (topic, group) = (subject.create_topic("shared", PARTITIONS, &[]), unique("share"));
        // Otherwise the group only sees records produced after its first member joined.
        Tool::kafka("kafka-configs")
            .args(["--bootstrap-server", &subject.bootstrap(), "--alter", "--entity-type", "groups"])
            .args(["--entity-name", &group, "--add-config", "share.auto.offset.reset=earliest"])
            .succeeds();
        Self { subject, topic, group, members: Members::new(), produced: 0 }
    }

    fn start_member(&mut self) -> usize {
        let program = Tool::go_member("franz_share");
        self.members.start(program.args([&self.subject.bootstrap(), &self.group, &self.topic]))
    }

    /// Produces records and waits until all have been delivered.
    fn all_is_read(&mut self) {
        produce(&self.subject, &self.topic, PARTITIONS, self.produced..self.produced + RECORDS);
        self.produced += RECORDS;
        let records = u64::from(PARTITIONS) * self.produced;
        self.members.wait_until(&format!("{records} records are read"), |members| {
            members.read.len() as u64 == records
        });
    }
}
