//! Iceberg tables, as PyIceberg and DuckDB read them. `docs/development/testing.md` lists the runs on demand.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs python"]
fn both_readers_return_the_values_of_all_formats() {
    Tool::tables("values").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_time_means_the_same_in_every_entrance() {
    Tool::tables("spellings").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn each_committed_record_is_in_the_table_once_after_kills_and_lost_responses() {
    Tool::tables("exactly_once").succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn aggregates_over_a_table_of_json_equal_those_over_its_records() {
    Tool::tables("plain_json").args([std::env::var("SEED").unwrap_or_else(|_| "1".to_owned())]).succeeds();
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_table_widens_its_columns_finishes_before_a_deletion_and_erases_rows() {
    Tool::tables("lifecycle").succeeds();
}
