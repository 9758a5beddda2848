//! `ottla config check`: validates the configuration as startup would, without starting. Unknown keys are
//! errors here.

use std::fmt::Write as _;
use std::process::ExitCode;

use super::{ConfigArgs, EXIT_USAGE, report};
use config::key::Effect;
use config::{Config, MetricsAccess, TlsConfig, keys};
use logging::output::{answer, complain};
use node::clock;
use transport::tls::{Material, ServerTls};

const DAY_S: i64 = 24 * 60 * 60;

pub(super) fn run(args: ConfigArgs) -> ExitCode {
    let config = match args.load() {
        Ok(config) => config,
        Err(errors) => return report(&errors),
    };
    for advice in config.advice() {
        complain(&format!("warning: {advice}"));
    }
    let has_no_effect = |name: &&str| keys::broker_key(name).is_some_and(|key| key.effect != Effect::Full);
    let ignored: Vec<&str> = config.set_keys().filter(has_no_effect).collect();
    if !ignored.is_empty() {
        complain(&format!("note: these keys have no effect in Ottla: {}", ignored.join(", ")));
    }
    let found = match certificates(&config) {
        Ok(found) => found,
        Err(problem) => {
            complain(&format!("error: {problem}"));
            return ExitCode::from(EXIT_USAGE);
        }
    };
    if config.warnings().is_empty() {
        let keys = config.set_keys().count();
        return answer(&format!("{found}the configuration is valid: {keys} keys are set\n"));
    }
    for warning in config.warnings() {
        complain(&format!("error: {warning}"));
    }
    ExitCode::from(EXIT_USAGE)
}

/// A line for each listener that speaks TLS: what its files have in them.
pub(super) fn certificates(config: &Config) -> Result<String, String> {
    let mut found = String::new();
    let listeners = config.listeners().into_iter().filter(|listener| listener.protocol.has_tls());
    let metrics = MetricsAccess::new(config).ok().filter(|access| !access.shares_tls()).and_then(|it| it.tls);
    for name in listeners.map(|listener| listener.name).chain(metrics.map(|tls| tls.listener)) {
        let name = &*name;
        let settings = TlsConfig::of_server(config, name).map_err(|problem| problem.to_string())?;
        let trusted = Material::load(&settings).map_err(|error| error.to_string())?.trusted;
        let tls = ServerTls::new(settings).map_err(|error| error.to_string())?;
        let Some(certificate) = tls.certificate() else { continue };
        let days = (certificate.valid.end - clock::now().0 / 1000).div_euclid(DAY_S);
        let trust = match trusted {
            Some(authorities) => format!("{} in the truststore", authorities.len()),
            None => "no truststore".to_owned(),
        };
        let subject = certificate.subject;
        let ends = if days < 0 { "expired".to_owned() } else { format!("valid for {days} more days") };
        let _ = writeln!(found, "listener {name}: certificate of {subject}, {ends}; {trust}");
    }
    Ok(found)
}
