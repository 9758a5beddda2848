//! Checks the table of settings that Apache Kafka accepts and rejects against Kafka itself.

#[test]
fn config_validation_matches_kafka_oracle() {
    tests::kafka_tables::compare("ConfigRules.java", "../crates/common/config/src/kafka_rules.tsv");
}
