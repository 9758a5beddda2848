//! Java consumer features beyond sequential reading (`members/Consuming.java`), and a Java producer whose
//! broker address starts leading to another cluster (`members/Rebootstrapping.java`).

use std::io::{BufRead, BufReader, Write};

use tests::broker_process::BrokerProcess;
use tests::proxy::Proxy;
use tests::subject::{Subject, unique};
use tests::tool::{Tool, kafka_home};

#[test]
#[ignore = "tier 2: needs java"]
fn java_static_membership_patterns_seek_pause_and_async_commit_work() {
    let subject = Subject::start_with(&["group.initial.rebalance.delay.ms=0"]);
    let done = Tool::java("Consuming.java").args([&subject.bootstrap(), &unique("consuming")]).stdout();
    let parts = [
        "static membership",
        "pattern subscription",
        "seek to beginning, end and timestamp",
        "pause and resume",
        "asynchronous commits",
    ];
    assert_eq!(done.lines().collect::<Vec<_>>(), parts);
}

#[test]
#[ignore = "tier 2: needs java"]
fn java_rebootstraps_when_its_broker_address_leads_to_another_cluster() {
    // The proxy keeps a broker at the address at all times. A client that finds none would rebootstrap by
    // itself.
    let proxy = Proxy::start(([127, 0, 0, 1], 0).into());
    let address = proxy.address().to_string();
    let advertised = format!("advertised.listeners=PLAINTEXT://{address}");
    let [first, second] = [(); 2].map(|()| BrokerProcess::start(&[&advertised]));
    proxy.set_target(first.address());
    let logging = kafka_home().join("config/log4j2.yaml");
    let options = format!("-Dkafka.log.level=INFO -Dlog4j2.configurationFile={}", logging.display());
    let java = Tool::java("Rebootstrapping.java").arg(&address).env("JAVA_TOOL_OPTIONS", &options);
    let mut client = java.spawn_with_input();
    let mut lines = BufReader::new(client.stdout.take().expect("stdout")).lines().map_while(Result::ok);
    assert!(lines.any(|line| line == "first"));
    proxy.set_target(second.address());
    drop(first);
    writeln!(client.stdin.take().expect("stdin")).expect("the client reads");
    let log: Vec<String> = lines.by_ref().take_while(|line| line != "second").collect();
    assert!(client.wait().expect("the client ends").success(), "{}", log.join("\n"));
    let reason = "Rebootstrap requested by server due to cluster metadata mismatch";
    assert!(log.iter().any(|line| line.contains(reason)), "{}", log.join("\n"));
}
