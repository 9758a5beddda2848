//! `ottla generate`: prints Prometheus and Grafana configuration for monitoring a cluster.

mod grafana;
mod prometheus;

use std::process::ExitCode;

use clap::{Args, Subcommand, ValueEnum};
use logging::output::{answer, complain};

use super::EXIT_FAILED;

#[derive(Subcommand, Debug)]
pub(super) enum GenerateVerb {
    /// A configuration of Prometheus that scrapes the brokers
    #[command(after_help = "Examples:\n  ottla generate prometheus > prometheus.yml\n  \
                            ottla generate prometheus broker-1:9644 broker-2:9644 --cluster shop\n  \
                            ottla generate prometheus --for confluent")]
    Prometheus(PrometheusArgs),
    /// A dashboard for Grafana: import it, or provide it as a file
    #[command(after_help = "Example:\n  ottla generate grafana > ottla.json")]
    Grafana,
    /// Alert rules for Prometheus, each with what to do
    #[command(after_help = "Example:\n  ottla generate alerts > ottla-alerts.yml")]
    Alerts,
}

#[derive(Args, Debug)]
pub(super) struct PrometheusArgs {
    /// The HTTP listeners of the nodes: ottla.metrics.listener of each
    #[arg(value_name = "HOST:PORT", default_value = "localhost:9644")]
    targets: Vec<String>,
    /// How the cluster is called in dashboards
    #[arg(long, value_name = "NAME", default_value = "kafka")]
    cluster: String,
    /// Whose dashboards are to work: they ask for names and labels of their own
    #[arg(long = "for", value_name = "DASHBOARDS", value_enum, default_value_t = Dashboards::Ottla)]
    dashboards: Dashboards,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Dashboards {
    /// That of `ottla generate grafana`, those of Grafana's mixin, and of kafka_exporter
    Ottla,
    Confluent,
    Strimzi,
    /// Those for Strimzi's metrics reporter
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
                complain(&format!("the dashboard cannot be made: {error}"));
                ExitCode::from(EXIT_FAILED)
            }
        },
        GenerateVerb::Alerts => answer(&health::alert_rules()),
    }
}
