//! `ottla kubernetes`: the logic of the Helm chart in `docker/helm/ottla`, whose image has no shell.
//!
//! | Command | Runs |
//! |---|---|
//! | `start` | As each node's pod |
//! | `pre-stop` | In a node's pod, before it receives SIGTERM |
//! | `check-config`, `create-certificate`, `create-token`, `resize` | In a hook, before Helm installs or changes anything |
//! | `set-users` | In a hook, afterwards |

mod api;
mod certificate;
mod founding;
mod pod;
mod pre_stop;
mod resize;
mod settings;
mod start;
mod terminating;
mod token;
mod users;
mod volume;
mod waiter;

use std::process::ExitCode;

use clap::Subcommand;
use logging::output::complain;

use super::EXIT_FAILED;

#[derive(Subcommand, Debug)]
pub(super) enum KubernetesVerb {
    /// Start the node of a StatefulSet's pod
    Start(start::StartArgs),
    /// Wait until the node is safe to stop, or the release is uninstalled
    PreStop(pre_stop::PreStopArgs),
    /// Check the values of configuration keys
    CheckConfig(settings::SettingsArgs),
    /// Create a Secret with a certificate for the nodes, unless it exists
    CreateCertificate(certificate::CertificateArgs),
    /// Create a Secret with a token for scraping the metrics, unless it exists
    CreateToken(token::TokenArgs),
    /// Prepare the cluster for a new number of pods in a StatefulSet
    Resize(resize::ResizeArgs),
    /// Create or update SCRAM users from a directory of password files
    SetUsers(users::UsersArgs),
}

pub(super) fn run(verb: &KubernetesVerb) -> ExitCode {
    logging::init_logging();
    let done = match verb {
        KubernetesVerb::Start(args) => start::run(args),
        KubernetesVerb::PreStop(args) => pre_stop::run(args).map(|()| ExitCode::SUCCESS),
        KubernetesVerb::CheckConfig(args) => Ok(settings::run(args)),
        KubernetesVerb::CreateCertificate(args) => certificate::run(args).map(|()| ExitCode::SUCCESS),
        KubernetesVerb::CreateToken(args) => token::run(args).map(|()| ExitCode::SUCCESS),
        KubernetesVerb::Resize(args) => resize::run(args).map(|()| ExitCode::SUCCESS),
        KubernetesVerb::SetUsers(args) => users::run(args).map(|()| ExitCode::SUCCESS),
    };
    done.unwrap_or_else(|error| {
        complain(&format!("error: {error}"));
        ExitCode::from(EXIT_FAILED)
    })
}

#[test]
fn the_charts_alert_rules_are_up_to_date() {
    // Relative to the package, which is a test's working directory.
    let path = "../../docker/helm/ottla/files/alerts.yml";
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, ::health::alert_rules()).unwrap();
    }
    let is_current = std::fs::read_to_string(path).unwrap() == ::health::alert_rules();
    assert!(is_current, "{path} is out of date: run `UPDATE=1 cargo test -p ottla --lib alert_rules`");
}
