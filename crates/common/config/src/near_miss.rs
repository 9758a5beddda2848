//! Refuses a near miss of a key for retention, replication or durability. With a mere warning, the node would run with the default,
//! and its operator would find out when the records are gone.

use super::error::Problem;
use super::guarded_keys::{GUARDED, is_guarded};
use super::origin::Origin;
use super::{Config, environment, keys, nearest};

/// Last words that someone may write in place of a key's own unit, in the singular.
const TIME_UNITS: &[&str] = &[
    "ms",
    "milli",
    "millisecond",
    "sec",
    "second",
    "min",
    "minute",
    "hr",
    "hour",
    "day",
    "week",
    "month",
    "year",
    "time",
];
const SIZE_UNITS: &[&str] = &["byte", "size", "kb", "mb", "gb"];
/// Characters of a key for each edit that still counts as a typo, and the most edits.
const CHARACTERS_PER_EDIT: usize = 7;
const EDITS_MAX: usize = 2;

/// Returns a problem for each undeclared setting that was meant for a guarded key.
pub(super) fn check(config: &Config, is_container: bool) -> Vec<Problem> {
    let problems = config.extra.iter().filter_map(|(name, (value, origin))| {
        let value = value.trim();
        if value.is_empty() || nearest::is_known_undeclared(name) {
            return None;
        }
        // Outside a container, a variable with the name of a topic's key may belong to an application.
        let is_ours = is_container || !matches!(origin, Origin::Environment(_));
        let of_topic = || keys::topic_key(name)?.broker_key.filter(|key| is_ours && is_guarded(key));
        let converted = with_other_unit(name);
        let intended = converted.or_else(|| misspelt(name)).or_else(of_topic)?;
        // `log.retention.days=30` must not become 30 milliseconds.
        let conversion = if converted.is_some() { ", with the value converted to its unit" } else { "" };
        let is_redundant = config.static_value(intended).is_some_and(|set| set.to_string() == value);
        (!is_redundant).then(|| {
            Problem::with_remedy(
                format!("{origin}: {name} is not a broker key, and would have no effect"),
                format!("write {}{conversion}, or remove it", environment::spelling(intended, origin)),
            )
        })
    });
    problems.collect()
}

fn misspelt(name: &str) -> Option<&'static str> {
    let written = nearest::letters(name);
    let edits = |key: &str| strsim::osa_distance(&written, &nearest::letters(key));
    // Of `log.dir` and `log.dirs`, the guarded one wins a tie.
    let closest = keys::broker_keys().map(|key| key.name).min_by_key(|key| (edits(key), !is_guarded(key)))?;
    let edits_max = (closest.len() / CHARACTERS_PER_EDIT).min(EDITS_MAX);
    (is_guarded(closest) && edits(closest) <= edits_max).then_some(closest)
}

/// Finds the key for a name such as `log.retention.days` or `log.retention`, unless a key has the name's unit.
fn with_other_unit(name: &str) -> Option<&'static str> {
    let name = name.to_lowercase();
    let (stem, unit) = split_unit(&name).unwrap_or((&name, ""));
    let is_size = |unit: &str| SIZE_UNITS.contains(&unit);
    let keys =
        GUARDED.iter().filter_map(|key| Some((*key, split_unit(key).filter(|(own, _)| *own == stem)?.1)));
    let mut alike = keys.filter(|(_, own)| is_size(own) == is_size(unit));
    if alike.clone().any(|(_, own)| own == unit) { None } else { alike.next().map(|(key, _)| key) }
}

/// Returns a name without its last word, and the unit that this word names.
fn split_unit(name: &str) -> Option<(&str, &'static str)> {
    let (stem, last) = name.rsplit_once('.')?;
    let mut units = TIME_UNITS.iter().chain(SIZE_UNITS);
    Some((stem, units.find(|unit| last == **unit || last.strip_suffix('s') == Some(unit))?))
}

#[cfg(test)]
mod tests {
    use crate::{Config, Sources};

    fn load(sources: &Sources) -> Result<(), String> {
        Config::load(sources).map(drop).map_err(|errors| errors.to_string())
    }

    fn load_file(text: &str) -> Result<(), String> {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("server.properties");
        std::fs::write(&file, text).unwrap();
        load(&Sources { file: Some(file), ..Sources::default() })
    }

    #[test]
    fn a_near_miss_is_refused_with_the_intended_key() {
        for (written, intended) in [
            ("log.retention.hour", "log.retention.hours"),
            ("log.retentoin.hours", "log.retention.hours"),
            ("log_retention_ms", "log.retention.ms"),
            ("logs.retention.byte", "log.retention.bytes"),
            ("retention.ms", "log.retention.ms"),
            ("cleanup.policy", "log.cleanup.policy"),
            ("offset.topic.replication.factor", "offsets.topic.replication.factor"),
            ("default.replication-factor", "default.replication.factor"),
            ("min.in.sync.replica", "min.insync.replicas"),
            ("unclean.leader.election.enabled", "unclean.leader.election.enable"),
            ("log.flush.interval.message", "log.flush.interval.messages"),
            ("log.dris", "log.dirs"),
        ] {
            let error = load_file(&format!("log.retention.hours=168\n{written}=2")).expect_err(written);
            let has_fix = error.contains(&format!("write {intended}, or"));
            assert!(has_fix && error.contains("server.properties:2"), "{written}: {error}");
        }
    }

    #[test]
    fn another_unit_leads_to_a_key_of_its_kind_and_to_a_conversion() {
        for (written, intended) in [
            ("log.retention.days", "log.retention.ms"),
            ("log.retention", "log.retention.ms"),
            ("offsets.retention.ms", "offsets.retention.minutes"),
            ("log.retention.mb", "log.retention.bytes"),
            ("log.retention.size", "log.retention.bytes"),
        ] {
            let error = load_file(&format!("{written}=2")).expect_err(written);
            assert!(
                error.contains(&format!("write {intended}, with the value converted")),
                "{written}: {error}"
            );
        }
    }

    #[test]
    fn variables_and_overrides_are_checked_too() {
        let with_variable = |name: &str, is_container| {
            let environment = vec![(name.to_owned(), "8760".to_owned())];
            load(&Sources { environment, is_container, ..Sources::default() })
        };
        for name in ["KAFKA_LOG_RETENTION_HOUR", "KAFKA_CFG_LOG_RETENTION_HOUR", "kafka_log_retention_hours"]
        {
            assert!(
                with_variable(name, false).unwrap_err().contains("write KAFKA_LOG_RETENTION_HOURS"),
                "{name}"
            );
        }
        assert!(with_variable("KAFKA_RETENTION_MS", true).unwrap_err().contains("KAFKA_LOG_RETENTION_MS"));
        assert_eq!(with_variable("KAFKA_RETENTION_MS", false), Ok(()));
        let error = Config::from_pairs(&[("log.retention.hour", "8760")]).unwrap_err().to_string();
        assert!(error.contains("log.retention.hours"), "{error}");
    }

    #[test]
    fn keys_of_plugins_and_of_older_brokers_are_accepted() {
        for name in [
            "confluent.license.topic.replication.factor",
            "confluent.tier.local.hotset.ms",
            "cruise.control.metrics.topic.replication.factor",
            "remote.log.metadata.topic.replication.factor",
            "rlmm.config.remote.log.metadata.topic.retention.ms",
            "offset.storage.replication.factor",
            "offset-syncs.topic.replication.factor",
            "offsets.topic.retention.minutes",
            "offsets.commit.required.acks",
            "log.cleanup.interval.mins",
            "log.retention.check.interval",
            "replication.factor",
            "kafka.logs.dir",
            "logs.dir",
            "num.partition",
        ] {
            assert_eq!(load_file(&format!("{name}=2")), Ok(()), "{name}");
        }
        assert_eq!(load_file("log.retention.hour=8760\nlog.retention.hours=8760"), Ok(()));
    }
}
