//! `ottla generate`: prints Prometheus and Grafana configuration for monitoring a cluster.

mod grafana;
mod prometheus;

use std::process::ExitCode;

use clap::{Args, Subcommand, ValueEnum};
use logging::output::{answer, complain};

use super::EXIT_FAILED;

#[derive(Subcommand, Debug)]
pub(super) enum GenerateVerb {
    /// Print a Prometheus configuration that scrapes the brokers
    #[command(after_help = "Examples:\n  ottla generate prometheus > prometheus.yml\n  \
                            ottla generate prometheus broker-1:9644 broker-2:9644 --cluster shop\n  \
                            ottla generate prometheus --for confluent")]
    Prometheus(PrometheusArgs),
    /// Print a Grafana dashboard, to import or to provision as a file
    #[command(after_help = "Example:\n  ottla generate grafana > ottla.json")]
    Grafana,
    /// Print Prometheus alert rules, each with its remedy
    #[command(after_help = "Example:\n  ottla generate alerts > ottla-alerts.yml")]
    Alerts,
}

#[derive(Args, Debug)]
pub(super) struct PrometheusArgs {
    /// The HTTP listener of each node (ottla.metrics.listener)
    #[arg(value_name = "HOST:PORT", default_value = "localhost:9644")]
    targets: Vec<String>,
    /// The cluster's name in dashboards
    #[arg(long, value_name = "NAME", default_value = "kafka")]
    cluster: String,
    /// The dashboards to support; each kind expects its own metric names and labels
    #[arg(long = "for", value_name = "DASHBOARDS", value_enum, default_value_t = Dashboards::Ottla)]
    dashboards: Dashboards,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Dashboards {
    /// The dashboards of `ottla generate grafana`, Grafana's mixin and kafka_exporter
    Ottla,
    Confluent,
    Strimzi,
    /// Dashboards for Strimzi's metrics reporter
    StrimziReporter,
    Kminion,
    Redpanda,
}

pub(super) fn run(verb: &GenerateVerb) -> ExitCode {
    match verb {
        GenerateVerb::Prometheus(args) => answer(&prometheus::config(args)),
        GenerateVerb::Grafana => match grafana::dashboard() {
            Ok(dashboard) => answer(&dashboard),
            Err(error) => {
                complain(&format!("failed to generate the dashboard: {error}"));
                ExitCode::from(EXIT_FAILED)
            }
        },
        GenerateVerb::Alerts => answer(&health::alert_rules()),
    }
}
