//! rdkafka and rskafka. The scenarios and assertions are in `members/rust/src/bin/`.

use tests::subject::{Subject, unique};
use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs rdkafka"]
fn rdkafka_writes_with_every_codec_and_reads_back_by_assignment() {
    let subject = Subject::start();
    let topic = subject.create_topic("rdkafka", 1, &[]);
    Tool::rust_member("rdkafka_round_trip").args([&subject.bootstrap(), &topic]).succeeds();
}

#[test]
#[ignore = "tier 2: needs rdkafka"]
fn rskafka_creates_writes_with_every_codec_reads_back_and_deletes() {
    let subject = Subject::start();
    Tool::rust_member("rskafka_round_trip").args([&subject.bootstrap(), &unique("rskafka")]).succeeds();
}
