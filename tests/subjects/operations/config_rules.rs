//! Checks the table of settings that Apache Kafka accepts and rejects against Kafka itself, and likewise the table of
//! container variables.

#[test]
fn config_validation_matches_kafka_oracle() {
    tests::kafka_tables::compare("ConfigRules.java", "../crates/common/config/src/kafka_rules.tsv");
}

#[test]
fn container_variables_match_kafka_oracle() {
    tests::kafka_tables::compare(
        "ImageVariables.java",
        "../crates/common/config/src/environment/kafka_values.tsv",
    );
}
