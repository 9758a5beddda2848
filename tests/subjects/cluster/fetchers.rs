//! The number of fetchers with which a broker follows a leader.

use testkit::RawBatch;
use testkit::requests::{ConfigResource, assigned_topic};
use tests::cluster::Cluster;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait;

use crate::subjects::operations::metrics::http;
use crate::subjects::operations::metrics::samples::Samples;

/// Returns the number of fetch sessions on broker 1. That of a stopped fetcher stays until it is evicted.
fn sessions(cluster: &Cluster) -> f64 {
    let samples = Samples::parse(&http::get(cluster.metrics_address(1), "/metrics").body);
    samples.value("kafka_server_fetchsessioncache_numincrementalfetchsessions", &[])
}

/// Starts two brokers. Broker 2 follows all partitions of the topic `t`, and must acknowledge each record.
fn start(partitions: usize, settings: &[&str]) -> Cluster {
    let cluster = Cluster::start(2, &[settings, &["min.insync.replicas=2", KEEPS_OLD_RECORDS]].concat());
    cluster.create_topic(assigned_topic("t", &vec![&[1, 2][..]; partitions]));
    cluster
}

#[test]
fn number_of_fetchers_changes_at_run_time() {
    let cluster = start(4, &[]);
    let mut client = cluster.client();
    wait::until("the follower has a session", || sessions(&cluster) >= 1.0);
    for count in [2, 4, 2] {
        let expected = sessions(&cluster) + f64::from(count);
        client.set_configs(ConfigResource::Broker, "", &[("num.replica.fetchers", &count.to_string())]);
        wait::until("each fetcher has a session", || sessions(&cluster) >= expected);
        for partition in 0..4 {
            client.produce("t", partition, RawBatch::of(&["x"], 0));
        }
    }
}

#[test]
fn leader_with_the_smallest_budget_is_followed_in_more_partitions_than_one_request_may_have() {
    // Without sessions, every fetch is a full one. It waits for longer than the test does, so it must not keep another one out.
    let settings = [
        "ottla.memory.budget.bytes=16777216",
        "max.incremental.fetch.session.cache.slots=0",
        "replica.fetch.wait.max.ms=600000",
        "replica.lag.time.max.ms=600000",
        "replica.socket.timeout.ms=600000",
    ];
    let cluster = start(2_200, &settings);
    let mut client = cluster.client();
    for partition in [0, 1_100, 2_199] {
        client.produce("t", partition, RawBatch::of(&["x"], 0));
    }
}
