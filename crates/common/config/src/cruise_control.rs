//! The settings of the metrics reporter for Cruise Control.
//!
//! Its keys belong to a plugin of Kafka, so they are not declared.

use std::time::Duration;

use super::error::Problem;
use super::{Config, keys};

/// The prefix of the plugin's keys.
pub(super) const PREFIX: &str = "cruise.control.metrics.";

const INTERVAL_MS: &str = "reporter.metrics.reporting.interval.ms";
const PARTITIONS: &str = "topic.num.partitions";
const REPLICATION_FACTOR: &str = "topic.replication.factor";
const MIN_INSYNC_REPLICAS: &str = "topic.min.insync.replicas";
const RETENTION_MS: &str = "topic.retention.ms";

/// The numeric keys with their bounds. -1 is the plugin's value for a topic setting that is not given.
const BOUNDS: [(&str, i64, i64); 5] = [
    (INTERVAL_MS, 1, i64::MAX),
    (PARTITIONS, -1, i32::MAX as i64),
    (REPLICATION_FACTOR, -1, i16::MAX as i64),
    (MIN_INSYNC_REPLICAS, -1, i16::MAX as i64),
    (RETENTION_MS, -1, i64::MAX),
];

/// The plugin's defaults.
const DEFAULT_TOPIC: &str = "__CruiseControlMetrics";
const DEFAULT_INTERVAL_MS: i64 = 60_000;
const DEFAULT_RETENTION_MS: i64 = 5 * 3_600_000;

/// How a broker writes its metrics for Cruise Control. The topic's settings apply when the broker creates it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CruiseControlConfig {
    /// `None` if the broker writes no metrics.
    pub interval: Option<Duration>,
    pub topic: String,
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    pub min_insync_replicas: Option<i16>,
    pub retention_ms: i64,
}

impl CruiseControlConfig {
    #[must_use]
    pub fn new(config: &Config) -> Self {
        let own_interval = keys::OTTLA_CRUISE_CONTROL_INTERVAL_MS;
        let reporters = config.value(keys::METRIC_REPORTERS.name()).to_string();
        let interval = if names_reporter(&reporters) && !config.is_set(own_interval) {
            model::clamp::timeout(number(config, INTERVAL_MS).unwrap_or(DEFAULT_INTERVAL_MS))
        } else {
            config.get_duration(own_interval)
        };
        Self {
            interval: Some(interval).filter(|interval| !interval.is_zero()),
            topic: text(config, "topic").unwrap_or(DEFAULT_TOPIC).to_owned(),
            partitions: number(config, PARTITIONS).filter(|count| *count > 0),
            replication_factor: number(config, REPLICATION_FACTOR).filter(|count| *count > 0),
            min_insync_replicas: number(config, MIN_INSYNC_REPLICAS).filter(|count| *count > 0),
            retention_ms: number(config, RETENTION_MS).unwrap_or(DEFAULT_RETENTION_MS),
        }
    }
}

/// Returns whether a class is Cruise Control's reporter. Forks have it in other packages.
pub(super) fn is_reporter(class: &str) -> bool {
    class.trim().ends_with(".CruiseControlMetricsReporter")
}

/// Returns whether a value of `metric.reporters` includes Cruise Control's reporter.
pub(super) fn names_reporter(reporters: &str) -> bool {
    reporters.split(',').any(is_reporter)
}

/// Checks the plugin's keys, if the broker reads them.
pub(super) fn check(config: &Config, problems: &mut Vec<Problem>) {
    let reporters = config.value(keys::METRIC_REPORTERS.name()).to_string();
    if !names_reporter(&reporters) && CruiseControlConfig::new(config).interval.is_none() {
        return;
    }
    for (name, min, max) in BOUNDS {
        let key = format!("{PREFIX}{name}");
        let Some((text, origin)) = config.extra.get(&key) else { continue };
        if !number(config, name).is_some_and(|number: i64| (min..=max).contains(&number)) {
            problems.push(Problem::with_remedy(
                format!("{key} = {text} ({origin}) is not a number from {min} to {max}"),
                "correct it, or remove it to use the default",
            ));
        }
    }
}

fn text<'a>(config: &'a Config, name: &str) -> Option<&'a str> {
    config.extra(&format!("{PREFIX}{name}")).map(str::trim)
}

fn number<T: std::str::FromStr>(config: &Config, name: &str) -> Option<T> {
    text(config, name)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPORTER: (&str, &str) =
        ("metric.reporters", "com.linkedin.kafka.cruisecontrol.metricsreporter.CruiseControlMetricsReporter");

    fn interval(pairs: &[(&str, &str)]) -> Option<u128> {
        CruiseControlConfig::new(&Config::from_pairs(pairs).unwrap()).interval.map(|it| it.as_millis())
    }

    #[test]
    fn naming_the_reporter_enables_ours_unless_our_key_says_otherwise() {
        let its_interval = ("cruise.control.metrics.reporter.metrics.reporting.interval.ms", "5000");
        assert_eq!(interval(&[its_interval]), None);
        assert_eq!(interval(&[REPORTER]), Some(60_000));
        assert_eq!(interval(&[REPORTER, its_interval]), Some(5000));
        assert_eq!(interval(&[REPORTER, its_interval, ("ottla.cruise.control.interval.ms", "7")]), Some(7));
        assert_eq!(interval(&[REPORTER, ("ottla.cruise.control.interval.ms", "0")]), None);
    }

    #[test]
    fn only_other_reporters_are_said_to_have_no_effect() {
        let is_noted = |reporters: &str| {
            let config = Config::from_pairs(&[("metric.reporters", reporters)]).unwrap();
            config.advice().iter().any(|advice| advice.starts_with("metric.reporters"))
        };
        assert!(!is_noted(REPORTER.1));
        assert!(is_noted(&format!("{},other.Reporter", REPORTER.1)));
    }

    #[test]
    fn invalid_number_is_refused_only_if_it_would_be_read() {
        let invalid = ("cruise.control.metrics.topic.replication.factor", "three");
        let error = Config::from_pairs(&[REPORTER, invalid]).unwrap_err().to_string();
        assert!(error.contains("replication.factor = three") && error.contains("-1 to 32767"), "{error}");
        Config::from_pairs(&[invalid]).unwrap();
    }
}
