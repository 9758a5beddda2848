//! Ottla's own console producer and consumer, while the cluster changes under them.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::process::Child;

use testkit::RawBatch;
use testkit::requests::topic;
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::tool::end;
use tests::wait;

use super::connections::Tools;

const QUICK_GROUPS: [&str; 4] = [
    "offsets.topic.num.partitions=1",
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.heartbeat.interval.ms=200",
    "group.consumer.min.heartbeat.interval.ms=200",
];

fn type_line(producer: &mut Child, line: &str) {
    writeln!(producer.stdin.as_mut().unwrap(), "{line}").unwrap();
}

#[test]
fn consumers_find_new_partitions_and_topics_and_repeat_nothing() {
    let (tools, broker) = (Tools::install(), BrokerProcess::start(&QUICK_GROUPS));
    let (mut client, to) = (broker.client(), format!("--bootstrap-server {}", broker.address()));
    let consumers = ["classic", "consumer"].map(|protocol| {
        let path = tools.write(protocol, "");
        let consumer = tools.call(&format!(
            "console-consumer {to} --include orders.* --from-beginning --command-property metadata.max.age.ms=100 \
             --command-property group.protocol={protocol}"
        ));
        (consumer.spawn_logging(std::fs::File::create(&path).unwrap()), path)
    });
    for (name, partition) in [("orders", 0), ("orders", 1), ("orders-eu", 0)] {
        if partition == 0 {
            client.create_topic(topic(name, 1, 1));
        } else {
            tools.call(&format!("topics {to} --alter --topic {name} --partitions 2")).succeeds();
        }
        let value = format!("value of {name}-{partition}");
        client.produce(name, partition, RawBatch::of(&[value.as_str()], client::now_ms()));
        for (_, path) in &consumers {
            wait::until(&value, || std::fs::read_to_string(path).unwrap().contains(&value));
        }
    }
    for (consumer, path) in consumers {
        end(consumer);
        let printed = std::fs::read_to_string(path).unwrap();
        assert_eq!(printed.matches("value of").count(), 3, "{printed}");
    }
}

#[test]
fn producers_find_new_partitions() {
    let (tools, broker) = (Tools::install(), BrokerProcess::start(&[]));
    let to = format!("--bootstrap-server {}", broker.address());
    let key = ["a", "b", "c", "d"]
        .into_iter()
        .find(|key| client::producer::partition_of(key.as_bytes(), 2) == 1)
        .unwrap();
    broker.client().create_topic(topic("t", 1, 1));
    let console = format!(
        "console-producer {to} --topic t --timeout 0 --metadata-expiry-ms 100 --reader-property parse.key=true"
    );
    let mut console = tools.call(&console).spawn_with_input();
    let mut verb = broker.ottla(&["produce", "t", "--key", key]).spawn_with_input();
    let mut await_both_in = |partition: &str| {
        wait::until(partition, || {
            type_line(&mut console, &format!("{key}\tconsole"));
            type_line(&mut verb, "verb");
            broker.ottla(&["consume", partition]).stdout().lines().collect::<BTreeSet<_>>().len() == 2
        });
    };
    await_both_in("t:0");
    tools.call(&format!("topics {to} --alter --topic t --partitions 2")).succeeds();
    await_both_in("t:1");
    assert!(console.wait().unwrap().success() && verb.wait().unwrap().success());
}

#[test]
fn records_without_keys_are_spread_although_no_batch_fills() {
    let (tools, broker) = (Tools::install(), BrokerProcess::start(&[]));
    broker.client().create_topic(topic("t", 3, 1));
    let line = format!(
        "console-producer --bootstrap-server {} --topic t --sync --timeout 0 --batch-size 150",
        broker.address()
    );
    tools.call(&line).stdin("0123456789\n".repeat(20)).succeeds();
    for partition in ["t:0", "t:1", "t:2"] {
        assert_ne!(broker.ottla(&["consume", partition]).stdout(), "", "{partition}");
    }
}

#[test]
fn tools_follow_a_leader_change() {
    let (tools, mut cluster) = (Tools::install(), Cluster::start(3, &[]));
    let to = format!("--bootstrap-server {}", cluster.address(1));
    tools.call(&format!("topics {to} --create --topic t --replica-assignment 1")).succeeds();
    let producer = tools.call(&format!(
        "console-producer {to} --topic t --timeout 0 --request-required-acks 0 --request-timeout-ms 60000"
    ));
    let mut producer = producer.spawn_with_input();
    let await_records =
        |values: &str| wait::until(values, || cluster.ottla(&["consume", "t"]).run().stdout == values);
    type_line(&mut producer, "before");
    await_records("before\n");
    let plan = tools
        .write("plan.json", r#"{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}"#);
    tools.call(&format!("reassign-partitions {to} --execute --reassignment-json-file")).arg(plan).succeeds();
    wait::until("broker 2 leads", || {
        tools.call(&format!("topics {to} --describe --topic t")).stdout().contains("Leader: 2")
    });
    type_line(&mut producer, "after");
    assert!(producer.wait().unwrap().success());
    await_records("before\nafter\n");

    cluster.stop(2);
    let offsets =
        tools.write("offsets.json", r#"{"version":1,"partitions":[{"topic":"t","partition":0,"offset":1}]}"#);
    let deletion = tools.call(&format!("delete-records {to} --offset-json-file")).arg(offsets).spawn();
    cluster.restart(2);
    let output = deletion.wait_with_output().unwrap();
    assert!(output.stdout.ends_with(b"low_watermark: 1\n"), "{output:?}");
}

#[test]
fn group_that_starts_at_the_end_gets_every_record_written_between_runs() {
    let broker = BrokerProcess::start(&QUICK_GROUPS);
    let mut client = broker.client();
    client.create_topic(topic("t", 3, 1));
    let consume = || broker.ottla(&["consume", "t", "--group", "g", "--from", "end"]);
    assert_eq!(consume().stdout(), "");
    for partition in 0..3 {
        client.produce("t", partition, RawBatch::of(&["a", "b"], client::now_ms()));
    }
    // This fetches all six, and must commit only one.
    assert_eq!(consume().args(["-n", "1"]).stdout(), "a\n");
    assert_eq!(consume().stdout().lines().count(), 5);
}

#[test]
fn only_properties_without_an_effect_cause_a_warning() {
    let (tools, broker) = (Tools::install(), BrokerProcess::start(&[]));
    let file = tools.write("client.properties", "client.id=a\nsasl.password=secret");
    let with_file = format!("--command-config {}", file.display());
    let (producer, consumer) = ("console-producer --topic t", "console-consumer --topic t --max-messages 0");
    for (tool, options, expected) in [
        (producer, "--command-property acks=1 --reader-property parse.key=true", None),
        (producer, "--command-property retries=1", Some(": retries")),
        (producer, "--command-property partitioner.class=my.Own", Some("partitioner.class=my.Own")),
        (producer, "--command-property compression.type=lz4", Some("--compression-codec")),
        (producer, "--reader-property parse.keys=true", Some(": parse.keys")),
        (consumer, "--from-beginning --formatter-property print.key=true", None),
        (
            consumer,
            "--command-property partition.assignment.strategy=x",
            Some(": partition.assignment.strategy"),
        ),
        (consumer, "--formatter-property print.keys=true", Some(": print.keys")),
        (consumer, "--value-deserializer my.Own", Some("value.deserializer=my.Own")),
        ("consumer-groups", "--list", None),
        ("topics --list", with_file.as_str(), Some(": sasl.password\n")),
    ] {
        let line = format!("{tool} {options} --bootstrap-server {}", broker.address());
        let finished = tools.call(&line).env("KAFKA_OPTS", "-Djavax.net.ssl.trustStore=/unused").run();
        let warnings = finished.stderr.matches("WARN").count();
        assert_eq!((finished.code, warnings), (Some(0), usize::from(expected.is_some())), "{finished}");
        assert!(finished.stderr.contains(expected.unwrap_or_default()), "{finished}");
    }
    let verb = broker.ottla(&["topic", "list", "-X", "acks=0", "-X", "client.id=a"]).run();
    assert!(verb.stderr.contains("-X acks is ignored") && !verb.stderr.contains("client.id"), "{verb}");
}
