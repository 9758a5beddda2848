//! Checks each alert rule with series that first appear at a high value, and that vanish. A drill's series mostly exist from its start.

use std::collections::BTreeSet;
use std::time::Duration;

use testkit::alerts::{self, Replay};
use tests::broker_process::binary;
use tests::tool::Tool;

/// By alert: the minutes within which it fires, and the samples that appear, separated by `; `. `{G` stands for the labels of a group and topic.
const FIRING: &str = r#"
KafkaNoActiveController 2 kafka_controller_kafkacontroller_activecontrollercount 0
KafkaControllerDown 6 ottla_quorum_unavailable_voters 1
KafkaVoterListDiffers 16 ottla_quorum_voters_mismatched 1
KafkaMetadataLost 1 ottla_metadata_entries_lost 9
KafkaBrokerFenced 6 kafka_controller_kafkacontroller_fencedbrokercount 1
KafkaMetricsWithheld 6 ottla_scrape_names_withheld 1
KafkaDecommissionStuck 16 ottla_decommissions_stuck 1
KafkaMaintenanceForgotten 1441 ottla_brokers_in_maintenance 1
KafkaTaskPanicked 1 ottla_task_panics_total{policy="restarted"} 9; ottla_uptime_seconds 20
KafkaRequestPanicked 1 ottla_task_panics_total{policy="isolated"} 9; ottla_uptime_seconds 20
KafkaPartitionsOffline 2 kafka_controller_kafkacontroller_offlinepartitionscount 9
KafkaWritesRefused 2 kafka_server_replicamanager_underminisrpartitioncount 9
KafkaUnderReplicated 11 kafka_server_replicamanager_underreplicatedpartitions 9
KafkaRecordsMayBeLost 1 kafka_controller_controllerstats_uncleanleaderelections_total 9; ottla_uptime_seconds 20
KafkaRecordsMissing 1 ottla_logs_missing_records 9
KafkaRecordsDamaged 6 ottla_log_dir_damaged_ranges 9
KafkaMirrorFailed 3 ottla_mirror_partitions{mirror="m",state="failed"} 9
KafkaMirrorBehind 2 ottla_mirror_recovery_point_age_seconds{mirror="m"} 9000
KafkaMirrorIncomplete 11 ottla_mirror_problems{mirror="m"} 9
KafkaTableFailing 11 ottla_table_state{table="t",state="stopped"} 1
KafkaTableIncomplete 2 ottla_table_last_incident_age_seconds{table="t"} 5
KafkaLogDirectoryOffline 1 kafka_log_logmanager_offlinelogdirectorycount 1
KafkaDiskRefusesRecords 1 ottla_log_dir_refuses_records 1
KafkaDiskStalled 2 ottla_log_dir_stalled 1
KafkaDiskFillsUp 31 ottla_log_dir_free_bytes 5; ottla_log_dir_size_bytes 100
KafkaRetentionOverdue 6 ottla_retention_overdue_seconds 9000
KafkaLogsNotCompacted 6 ottla_compaction_overdue_seconds 9000
KafkaErasureOverdue 6 ottla_erasure_overdue_seconds 9000
KafkaRemoteWritesFail 6 ottla_remote_upload_overdue_seconds 9000
KafkaUnknownRemoteObjects 61 ottla_remote_unknown_objects 9
KafkaGroupLostRecords 1 ottla_group_lost_records{G} 9
KafkaUnreadRecordsExpire 3 ottla_group_partitions{G,state="expiring"} 1
KafkaGroupFarBehind 11 ottla_group_lag_seconds_max{G} 9000; ottla_group_partitions{G,state="behind"} 1
KafkaGroupStandsStill 2 kafka_consumergroup_lag{G} 9; ottla_group_partitions{G,state="stuck"} 1; ottla_group_needs_attention{G} 1
KafkaGroupStandsStill 17 kafka_consumergroup_lag{G} 9; kafka_consumergroup_current_offset{G} 9000
KafkaClientsRefused 11 ottla_client_refusals{user="a",reason="denied"} 9000
KafkaTransactionOpen 2 kafka_server_replicamanager_partitionswithlatetransactionscount 1
KafkaJobsDiscarded 1 ottla_share_group_last_discarded_offset{group="g"} 9000
KafkaJobLocksExpire 1 ottla_share_group_locks_expiring{group="g"} 1
KafkaQueueWindowFull 6 ottla_share_group_window_held_offset{group="g"} 9000
KafkaDeadLetterTopicMisconfigured 6 ottla_share_group_dead_letter_topic_misconfigured{group="g"} 1
KafkaDeadLettersDropped 1 ottla_share_group_dead_letter_last_drop_age_seconds{group="g"} 5
KafkaSchemaRegistryStalled 2 ottla_registry_stalled_seconds 9000
KafkaSchemaRecordsMalformed 16 ottla_registry_malformed_records 9
KafkaCertificateEnds 61 ottla_certificate_expiry_timestamp_seconds 90000; ottla_certificate_start_timestamp_seconds -9000000
KafkaBrokerBusy 16 kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent 0
KafkaFilesRunOut 11 process_open_fds 99; process_max_fds 100
"#;

/// Likewise, with the minutes for which the alert stays quiet. These values are the history of a node that has run for long.
const QUIET: &str = r#"
KafkaWrongAddress 30 ottla_peer_misdirected_connections_total 9000
KafkaClockSkew 30 ottla_clock_steps_total 9
KafkaTaskPanicked 30 ottla_task_panics_total{policy="restarted"} 9; ottla_uptime_seconds 9000
KafkaRecordsMayBeLost 30 kafka_controller_controllerstats_uncleanleaderelections_total 9; ottla_uptime_seconds 9000
KafkaInSyncReplicasFlap 30 kafka_server_replicamanager_isrshrinks_total 9000
KafkaTableIncomplete 30 ottla_table_last_incident_age_seconds{table="t"} 9000
KafkaGroupStandsStill 15 kafka_consumergroup_lag{G} 9; kafka_consumergroup_current_offset{G} 9000
KafkaClientsRefused 30 ottla_client_troubles_total{reason="denied"} 9000
KafkaLoginsFail 30 kafka_server_socket_server_metrics_failed_authentication_total 9000
"#;

const NOT_SCRAPED: &str = "KafkaNotScraped";
const ABSENT: &str = "KafkaClusterAbsent";

/// Iterates over the alert, the minutes and the scrape of each line.
fn cases(table: &str) -> impl Iterator<Item = (&str, u64, String)> {
    table.trim().lines().map(|line| {
        let (alert, rest) = line.split_once(' ').unwrap();
        let (minutes, samples) = rest.split_once(' ').unwrap();
        let scrape = samples.replace("; ", "\n").replace("{G", r#"{consumergroup="g",topic="t""#);
        (alert, minutes.parse().unwrap(), scrape)
    })
}

fn rules() -> String {
    Tool::new(binary()).args(["generate", "alerts"]).stdout()
}

fn scrape_for(replay: &mut Replay, minutes: u64, scrape: &str) {
    replay.add(&[("node".to_owned(), Some(scrape.to_owned()))]);
    replay.hold(Duration::from_mins(minutes));
}

/// Replays a script after a quiet start.
fn check(name: &str, script: impl FnOnce(&mut Replay)) {
    let rules = rules();
    let mut replay = Replay::new(&rules, 0);
    scrape_for(&mut replay, 2, "");
    script(&mut replay);
    let dir = tempfile::tempdir().unwrap();
    alerts::run(dir.path(), &rules, &replay.to_test()).unwrap_or_else(|error| panic!("{name}: {error}"));
}

#[test]
fn every_rule_has_a_case_of_sudden_series() {
    let rules = rules();
    let all: BTreeSet<&str> =
        rules.lines().filter_map(|line| Some(line.split_once("- alert: ")?.1)).collect();
    let covered = cases(FIRING).chain(cases(QUIET)).map(|(alert, ..)| alert).chain([NOT_SCRAPED, ABSENT]);
    assert_eq!(covered.collect::<BTreeSet<_>>(), all);
}

#[test]
#[ignore = "tier 2: needs prometheus"]
fn a_fault_in_a_first_sample_fires_its_alert_until_the_series_vanishes() {
    for (alert, minutes, scrape) in cases(FIRING) {
        check(alert, |replay| {
            scrape_for(replay, minutes, &scrape);
            replay.expect_firing(&[alert]);
            scrape_for(replay, 6, "");
            replay.expect_firing(&[]);
        });
    }
}

#[test]
#[ignore = "tier 2: needs prometheus"]
fn old_events_in_a_first_sample_fire_nothing() {
    for (alert, minutes, scrape) in cases(QUIET) {
        check(alert, |replay| {
            scrape_for(replay, minutes, &scrape);
            scrape_for(replay, 6, "");
            replay.expect_fired(&[], &[]);
        });
    }
}

#[test]
#[ignore = "tier 2: needs prometheus"]
fn a_cluster_whose_targets_vanish_is_absent() {
    check(ABSENT, |replay| {
        replay.add(&[("node".to_owned(), None)]);
        replay.hold(Duration::from_mins(4));
        replay.expect_firing(&[NOT_SCRAPED]);
        replay.add(&[]);
        replay.hold(Duration::from_mins(4));
        replay.expect_firing(&[ABSENT]);
        scrape_for(replay, 1, "");
        replay.expect_firing(&[]);
    });
}

#[test]
#[ignore = "tier 2: needs prometheus"]
fn a_user_who_is_always_refused_does_not_hide_another() {
    let refused = |user| format!("ottla_client_refusals{{user=\"{user}\",reason=\"denied\"}} 9\n");
    let firing = |user| format!(r#"ALERTS{{alertstate="firing",user="{user}"}}"#);
    check("KafkaClientsRefused", |replay| {
        scrape_for(replay, 30, &refused("tool"));
        scrape_for(replay, 11, &(refused("tool") + &refused("app")));
        replay.expect_sum(&firing("tool"), &(1.0..=1.0));
        replay.expect_sum(&firing("app"), &(1.0..=1.0));
    });
}
