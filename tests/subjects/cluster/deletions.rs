//! Followers learn of the records that retention deletes.

use testkit::RawBatch;
use testkit::requests::{ConfigResource, assigned_topic, fetch, with_configs};
use tests::cluster::Cluster;
use tests::wait;

#[test]
fn retention_ends_a_followers_wait_and_removes_its_segment() {
    // A fetch waits for longer than the test does.
    let settings = [
        "replica.fetch.wait.max.ms=600000",
        "replica.lag.time.max.ms=600000",
        "replica.socket.timeout.ms=600000",
        "log.initial.task.delay.ms=0",
        "log.retention.check.interval.ms=100",
        "log.flush.offset.checkpoint.interval.ms=200",
    ];
    let cluster = Cluster::start_with_separate_roles(2, 1, &settings);
    let mut client = cluster.client();
    client.create_topic(with_configs(assigned_topic("t", &[&[1, 2]]), &[("retention.ms", "-1")]));
    client.produce("t", 0, RawBatch::of(&["secret"], 1));
    let segment = cluster.data_dir(2).join("t-0/00000000000000000000.log");
    wait::until("the follower has the record", || segment.exists());

    client.set_configs(ConfigResource::Topic, "t", &[("retention.ms", "1")]);
    let mut follower = cluster.connect(2);
    wait::until("the follower has the log start", || {
        follower.fetch(&fetch("t", 0, 1, 100)).log_start_offset == 1
    });
    wait::until("the follower has removed the segment", || !segment.exists());
}
