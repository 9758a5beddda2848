//! Generates a Prometheus configuration with the scrape targets and the labels that dashboards filter by.

use std::fmt::Write as _;

use super::{Dashboards, PrometheusArgs};

const OWN_PATH: &str = "/metrics";

pub(super) fn config(args: &PrometheusArgs) -> String {
    let PrometheusArgs { targets, cluster, dashboards } = args;
    let (path, jobs): (&str, &[&str]) = match dashboards {
        Dashboards::Ottla => (OWN_PATH, &["kafka"]),
        // A node may have both roles, and Confluent's dashboards query each role by its own job.
        Dashboards::Confluent => ("/metrics/confluent", &["kafka-broker", "kafka-controller"]),
        Dashboards::Strimzi => (OWN_PATH, &["kafka-resources-metrics"]),
        Dashboards::StrimziReporter => ("/metrics/strimzi-reporter", &["kafka-resources-metrics"]),
        Dashboards::Kminion => ("/metrics/kminion", &["kminion"]),
        Dashboards::Redpanda => ("/public_metrics", &["redpanda"]),
    };
    let mut text = "# For prometheus.yml. Rules: ottla generate alerts > ottla-alerts.yml\n\
                    rule_files:\n  - ottla-alerts.yml\nscrape_configs:\n"
        .to_owned();
    let mut write_job = |job: &str, path: &str, dashboards: Dashboards| {
        let _ = write!(text, "  - job_name: {job}\n    metrics_path: {path}\n    static_configs:\n");
        for (number, target) in targets.iter().enumerate() {
            let _ = writeln!(text, "      - targets: [{}]\n        labels:", quoted(target));
            for (name, value) in labels(dashboards, cluster, number) {
                let _ = writeln!(text, "          {name}: {}", quoted(&value));
            }
        }
    };
    for job in jobs {
        write_job(job, path, *dashboards);
    }
    // The rules use Ottla's own metric names, and a job whose name starts with "kafka".
    if path != OWN_PATH {
        write_job("kafka", OWN_PATH, Dashboards::Ottla);
    }
    text
}

/// Returns the labels that the scrape must add because the broker does not know them. The rules group by `kafka_cluster`.
fn labels(dashboards: Dashboards, cluster: &str, number: usize) -> Vec<(&'static str, String)> {
    let name = cluster.to_owned();
    let mut labels = match dashboards {
        Dashboards::Ottla | Dashboards::Kminion | Dashboards::Redpanda => Vec::new(),
        Dashboards::Confluent => vec![("env", name)],
        Dashboards::Strimzi | Dashboards::StrimziReporter => vec![
            ("namespace", name.clone()),
            ("strimzi_io_cluster", name.clone()),
            ("strimzi_io_name", format!("{name}-kafka")),
            ("kubernetes_pod_name", format!("{name}-kafka-{number}")),
            ("container", "kafka".to_owned()),
        ],
    };
    labels.push(("kafka_cluster", cluster.to_owned()));
    labels
}

/// Quotes a string as JSON, which is also valid YAML.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_target_has_the_labels_that_the_dashboards_filter_by() {
        let args = |dashboards| PrometheusArgs {
            targets: vec!["a:1".to_owned(), "b:\"2\"".to_owned()],
            cluster: "shop".to_owned(),
            dashboards,
        };
        let text = config(&args(Dashboards::Strimzi));
        assert!(text.contains("targets: [\"b:\\\"2\\\"\"]"), "{text}");
        assert!(text.contains("kubernetes_pod_name: \"shop-kafka-1\""), "{text}");
        let text = config(&args(Dashboards::Confluent));
        assert_eq!(
            (text.matches("job_name").count(), text.matches("env: \"shop\"").count()),
            (3, 4),
            "{text}"
        );
    }
}
