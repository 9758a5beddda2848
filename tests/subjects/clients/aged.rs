//! Every client reads compacted, transactional, trimmed and tiered topics. The test is in `aged/`.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs go, java, kcat, node, python, rdkafka"]
fn every_client_reads_aged_topics() {
    Tool::clients("aged").succeeds();
}

#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn streams_mirror_maker_and_the_console_consumer_read_aged_topics() {
    Tool::clients("aged").arg("--wide").succeeds();
}
