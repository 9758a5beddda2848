//! A log whose compaction fails is reported and does not affect other logs.

use std::os::unix::fs::FileExt;

use tests::broker_process::BrokerProcess;
use tests::tool::Tool;
use tests::wait::until;

use super::traffic::{kcat, scrape};

const CONFIGS: [&str; 3] = ["cleanup.policy=compact", "segment.bytes=1048576", "min.cleanable.dirty.ratio=1"];

fn read(broker: &BrokerProcess, topic: &str, offset: &str) -> usize {
    let read = ["-C", "-q", "-e", "-t", topic, "-p", "0", "-o", offset, "-f", "%k\n"];
    kcat(broker, &read).stdout().lines().count()
}

#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn a_damaged_segment_is_reported_and_the_rest_goes_on() {
    const RECORDS: usize = 40_000;
    let mut broker = BrokerProcess::start(&["log.cleaner.backoff.ms=100"]);
    let lines: String = (0..RECORDS).map(|n| format!("{}\t{n:0>100}\n", n % 100)).collect();
    for topic in ["damaged", "whole"] {
        let create = [&*broker.address().to_string(), "create", topic, "1"].map(str::to_owned);
        Tool::python("admin.py").args(create).args(CONFIGS).succeeds();
        kcat(&broker, &["-P", "-q", "-t", topic, "-p", "0", "-K", "\t"]).stdin(lines.clone()).succeeds();
    }
    broker.stop();
    let path = broker.data_dir().join("damaged-0/00000000000000000000.log");
    let segment = std::fs::File::options().write(true).open(path).unwrap();
    segment.write_all_at(b"?", 500_000).unwrap();
    let broker = broker.restart();
    let bootstrap = broker.address().to_string();
    for topic in ["damaged", "whole"] {
        let alter = ["--bootstrap-server", &bootstrap, "--alter", "--entity-type", "topics", "--entity-name"];
        let due = ["--add-config", "min.cleanable.dirty.ratio=0.01"];
        Tool::kafka("kafka-configs").args(alter).arg(topic).args(due).succeeds();
    }
    // A new log's segment may exceed its size limit. The next record rolls it.
    kcat(&broker, &["-P", "-q", "-t", "whole", "-p", "0", "-K", "\t"]).stdin("0\trecord\n").succeeds();
    // Read the log, because idle logs are checked only once a minute.
    assert_eq!(read(&broker, "damaged", &(RECORDS - 1).to_string()), 1);
    until("one is compacted", || read(&broker, "whole", "beginning") < RECORDS / 2);
    let dir = broker.data_dir().to_str().unwrap();
    let set_aside = |what: &str| {
        let name = format!("kafka_log_logcleanermanager_uncleanable_{what}");
        scrape(broker.metrics_address().unwrap()).value(&name, &[("logDirectory", dir)])
    };
    until("the other one is set aside", || set_aside("partitions_count") > 0.0);
    assert_eq!(set_aside("partitions_count"), 1.0);
    assert!(set_aside("bytes") > 2_000_000.0, "{}", set_aside("bytes"));
    // The log still accepts records and serves the undamaged ones.
    kcat(&broker, &["-P", "-q", "-t", "damaged", "-p", "0", "-K", "\t"]).stdin("new\trecord\n").succeeds();
    assert_eq!(read(&broker, "damaged", &(RECORDS - 1_000).to_string()), 1_001);
}
