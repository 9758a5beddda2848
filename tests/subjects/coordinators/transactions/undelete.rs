//! Transactions that end while their topic is deleted, and the topic is restored afterwards.

use model::{Compression, Uuid};
use protocol::tags;
use testkit::requests;
use tests::cluster::Cluster;
use tests::proxy::Link;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::producer::{ClientKind, NOT_ENOUGH_REPLICAS, Producer};

#[test]
fn a_restored_topic_has_the_outcomes_of_transactions_that_ended_while_it_was_deleted() {
    let mut cluster = Cluster::start(
        1,
        &[KEEPS_OLD_RECORDS, "transaction.state.log.num.partitions=2", "log.segment.delete.delay.ms=600000"],
    );
    let run = |cluster: &Cluster, args: &[&str]| cluster.ottla(args).stdout();
    let write = |producer: &mut Producer, kind, value: &str| {
        if kind == ClientKind::Old {
            producer.add("orders", 1);
        }
        producer.write("orders", producer.next_sequence("orders"), &[value]).unwrap();
    };
    cluster.create_topic(requests::topic("orders", 1, 1));
    let mut producers = Vec::new();
    for (kind, is_commit) in
        [(ClientKind::Old, false), (ClientKind::New, false), (ClientKind::Old, true), (ClientKind::New, true)]
    {
        let name = format!("{kind:?}-{is_commit}");
        let mut producer = Producer::start(&cluster.bootstrap(), &name, kind);
        write(&mut producer, kind, &name);
        producers.push((producer, kind, is_commit));
    }
    run(&cluster, &["topic", "delete", "orders", "--yes"]);
    let deleted: serde_json::Value =
        serde_json::from_str(&run(&cluster, &["topic", "undelete", "--list", "-o", "json"])).unwrap();
    for (position, (producer, _, is_commit)) in producers.iter_mut().enumerate() {
        if position == 1 {
            // The remaining transactions end in a new topic of the same name, as after its automatic creation.
            cluster.create_topic(requests::topic("orders", 1, 1));
        }
        assert_eq!(producer.end(*is_commit), 0);
        until("the deleted topic does not block the producer", || producer.is_complete());
    }
    run(&cluster, &["topic", "delete", "orders", "--yes"]);
    cluster.stop(1);
    cluster.restart(1);
    run(&cluster, &["topic", "undelete", deleted["items"][0]["id"].as_str().unwrap()]);

    for (producer, kind, is_commit) in &mut producers {
        producer.connect_again(&cluster.bootstrap());
        write(producer, *kind, "later");
        assert_eq!(producer.end(!*is_commit), 0);
        until("the markers are written", || producer.is_complete());
    }
    let read = run(&cluster, &["consume", "orders", "--committed"]);
    assert_eq!(read, "Old-true\nNew-true\nlater\nlater\n");
}

/// A cluster in which the transaction coordinator's metadata can lag behind that of the leader of `orders`.
struct Lagging {
    cluster: Cluster,
    /// Also the active controller.
    leader: i32,
    coordinator: i32,
}

impl Lagging {
    fn start() -> Self {
        let settings = [
            KEEPS_OLD_RECORDS,
            "log.segment.delete.delay.ms=600000",
            "broker.session.timeout.ms=600000",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=1",
        ];
        let cluster = Cluster::start_subject(3, &settings, &[], |_, _| {});
        let leader = cluster.active_controller();
        let coordinator = leader % 3 + 1;
        cluster.create_topic(requests::assigned_topic("__transaction_state", &[&[coordinator]]));
        Self { cluster, leader, coordinator }
    }

    /// Keeps the metadata from the coordinator. The brokers still reach each other.
    fn stop_metadata(&self) {
        for other in self.cluster.ids().filter(|id| *id != self.coordinator) {
            for (from, to) in [(other, self.coordinator), (self.coordinator, other)] {
                self.cluster.set_link(from, to, Link { is_cut: true, ..Link::default() });
                self.cluster.set_replication_link(from, to, Link::default());
            }
        }
    }

    fn topic_id(&self, by: i32) -> Uuid {
        self.cluster.connect(by).answer(&requests::metadata("orders"), 12).topics[0].topic_id
    }

    fn create(&self) -> Uuid {
        self.cluster.submit_topic(self.leader, requests::assigned_topic("orders", &[&[self.leader]]));
        self.topic_id(self.leader)
    }

    fn delete(&self) {
        let request = requests::delete_topic("orders");
        let response = self.cluster.connect(self.leader).answer(&request, requests::DELETE_TOPICS_VERSION);
        assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    }

    fn restore(&self, topic_id: Uuid) {
        let mut topic = requests::topic("orders", 0, -1);
        topic.unknown_tags.set(tags::UNDELETE, &topic_id);
        self.cluster.submit_topic(self.leader, topic);
        until("the restored topic has its leader", || {
            self.cluster.partitions(self.leader, "orders").iter().any(|it| it.leader_id == self.leader)
        });
    }

    /// Creates `orders`, and opens a transaction there with one record.
    fn open_transaction(&self, value: &str) -> (Uuid, Producer) {
        let topic_id =
            self.cluster.client().create_topic(requests::assigned_topic("orders", &[&[self.leader]]));
        let mut producer =
            Producer::start(&self.cluster.address(self.leader).to_string(), "app", ClientKind::Old);
        producer.add("orders", 1);
        producer.write("orders", 0, &[value]).unwrap();
        (topic_id, producer)
    }

    /// Writes a second record, ends its transaction, and returns the committed records.
    fn finish(&self, producer: &mut Producer, value: &str, is_commit: bool) -> String {
        until("the coordinator has caught up", || {
            self.topic_id(self.coordinator) == self.topic_id(self.leader)
        });
        producer.write("orders", 1, &[value]).unwrap();
        assert_eq!(producer.end(is_commit), 0);
        until("the markers are written", || producer.is_complete());
        self.cluster.ottla_via(self.leader, &["consume", "orders", "--committed"]).stdout()
    }
}

#[test]
fn a_lagging_coordinator_does_not_give_the_marker_to_a_new_topic_of_the_same_name() {
    let lagging = Lagging::start();
    let (old, mut producer) = lagging.open_transaction("committed");
    lagging.stop_metadata();
    lagging.delete();
    lagging.create();
    assert_eq!(producer.end(true), 0);
    until("the leader has received the marker", || {
        producer.is_complete()
            || lagging.cluster.log(lagging.leader).contains("another topic of the same name")
    });
    assert_eq!(lagging.topic_id(lagging.coordinator), old);
    lagging.cluster.restore_links();
    until("the transaction is complete", || producer.is_complete());

    lagging.delete();
    lagging.restore(old);
    producer.add("orders", 1);
    assert_eq!(lagging.finish(&mut producer, "aborted", false), "committed\n");
}

#[test]
fn a_transaction_that_spans_the_restore_does_not_join_the_deferred_one() {
    let lagging = Lagging::start();
    let (old, mut producer) = lagging.open_transaction("aborted");
    lagging.delete();
    let new = lagging.create();
    until("the coordinator knows the new topic", || lagging.topic_id(lagging.coordinator) == new);
    assert_eq!(producer.end(false), 0);
    producer.add("orders", 1);

    // This holds back the deferred marker.
    lagging.stop_metadata();
    lagging.delete();
    lagging.restore(old);
    let early = producer.try_write(("orders", 1), 1, &["committed"], Compression::None);
    assert_eq!(lagging.topic_id(lagging.coordinator), new);
    lagging.cluster.restore_links();
    assert_eq!(early, [Err(NOT_ENOUGH_REPLICAS)], "the deferred marker would abort this record");
    assert_eq!(lagging.finish(&mut producer, "committed", true), "committed\n");
}
