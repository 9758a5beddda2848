//! kafkajs and @confluentinc/kafka-javascript. The scenarios and assertions are in `node/`; kcat reads back
//! their records.

use tests::subject::{Subject, unique};
use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs kcat, node"]
fn kafkajs_administers_and_produces_with_its_codecs() {
    let subject = Subject::start();
    let topic = unique("kafkajs");
    Tool::node("kafkajs.js").args([&subject.bootstrap(), &topic]).succeeds();
    let output = read(&subject, &topic);
    let records: Vec<&str> = output.lines().collect();
    assert_eq!(records.len(), 306, "the first five were deleted");
    assert_eq!(records[0], "5 key-5 None-5 h=x 1234567890123");
    assert_eq!(records[95], "100 key-0 GZIP-0 h=x 1234567890123");
    assert_eq!(records[294], "299 key-99 Snappy-99 h=x 1234567890123");
    assert!(records[295].starts_with("300 gone NULL"), "{}", records[295]);
    assert!(records[305].starts_with("310 NULL once-9"), "{}", records[305]);
}

#[test]
#[ignore = "tier 2: needs kcat, node"]
fn confluent_kafka_javascript_administers_and_produces_with_its_codecs() {
    let subject = Subject::start();
    let topic = unique("confluent-js");
    Tool::node("confluent.js").args([&subject.bootstrap(), &topic]).succeeds();
    let output = read(&subject, &topic);
    let records: Vec<&str> = output.lines().collect();
    assert_eq!(records.len(), 395, "the first five were deleted");
    assert_eq!(records[0], "5 key-5 None-5 h=x 1234567890123");
    assert_eq!(records[394], "399 key-99 LZ4-99 h=x 1234567890123");
}

fn read(subject: &Subject, topic: &str) -> String {
    let format = "%o %k %s %h %T\n";
    let reader = ["-C", "-q", "-e", "-t", topic, "-p", "0", "-o", "beginning", "-Z", "-f", format];
    Tool::new("kcat").args(["-b", &subject.bootstrap()]).args(reader).stdout()
}
