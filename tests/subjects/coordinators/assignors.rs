//! Checks that the reference results for the consumer and share group assignors match Apache Kafka's own.

#[test]
fn partition_assignments_match_kafka_oracle() {
    tests::kafka_tables::compare(
        "Assignors.java",
        "../crates/engine/coordinator/testdata/assignor/kafka.tsv",
    );
}

#[test]
fn streams_task_assignments_match_kafka_oracle() {
    tests::kafka_tables::compare(
        "StreamsAssignors.java",
        "../crates/engine/coordinator/testdata/streams_assignor/kafka.tsv",
    );
}
