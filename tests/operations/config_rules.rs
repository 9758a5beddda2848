//! Checks the table of settings that Apache Kafka accepts and rejects against Kafka itself.

#[test]
fn kafka_itself_says_which_settings_it_takes() {
    tests::kafka_says::compare("ConfigRules.java", "../crates/common/config/src/kafka_rules.tsv");
}
