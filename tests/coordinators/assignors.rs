//! Checks that the reference results for the consumer and share group assignors match Apache Kafka's own.

#[test]
fn kafka_itself_says_who_is_assigned_what() {
    tests::kafka_says::compare("Assignors.java", "../crates/engine/coordinator/testdata/assignor/kafka.tsv");
}

#[test]
fn kafka_itself_says_who_runs_which_task_of_a_streams_group() {
    tests::kafka_says::compare(
        "StreamsAssignors.java",
        "../crates/engine/coordinator/testdata/streams_assignor/kafka.tsv",
    );
}
