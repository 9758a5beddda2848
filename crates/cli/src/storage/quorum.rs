//! Decides how `ottla storage format` initializes the quorum: static voters from the configuration, initial
//! voters in the first log entry, or a node that joins later.
//!
//! Pure. The error messages match those of `kafka-storage.sh`.

use config::listeners::split_address;
use config::{CONTROLLER, Config, Listener, keys};
use controller::{Voter, VoterListener};
use metadata::KRAFT_VERSION;
use model::{BrokerId, Uuid};

use super::format_options::FormatOptions;

/// How the node's quorum is bootstrapped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum QuorumBootstrap {
    /// From `controller.quorum.voters`. A standalone node that lists no voters forms the quorum by itself.
    ByConfiguration,
    /// With these initial voters, at `kraft.version` 1.
    With(Vec<Voter>),
    /// By other nodes. This node is an observer until it is added as a voter.
    Elsewhere,
}

/// Chooses how to bootstrap the quorum. `directory_id` is the new ID of the metadata log's directory.
///
/// # Errors
/// Fails if the options contradict each other or the configuration.
pub(super) fn quorum_bootstrap(
    config: &Config,
    format_options: &FormatOptions,
    directory_id: Uuid,
) -> Result<QuorumBootstrap, String> {
    let has_static_voters = !config.get_list(keys::CONTROLLER_QUORUM_VOTERS).is_empty();
    if has_static_voters && (format_options.standalone || format_options.initial_controllers.is_some()) {
        return Err(
            "You cannot specify controller.quorum.voters and format the node with --initial-controllers or --standalone. If \
             you want to use dynamic quorum, please remove controller.quorum.voters and specify \
             controller.quorum.bootstrap.servers instead."
                .to_owned(),
        );
    }
    let is_controller = config.has_role(CONTROLLER);
    let quorum_bootstrap = if let Some(text) = &format_options.initial_controllers {
        QuorumBootstrap::With(initial_controllers(text, &config.controller_listener_name())?)
    } else if format_options.standalone {
        if !is_controller {
            return Err("You can only use --standalone on a controller.".to_owned());
        }
        QuorumBootstrap::With(vec![standalone_voter(config, directory_id)?])
    } else if (format_options.no_initial_controllers || format_options.infer_origin) && !has_static_voters {
        QuorumBootstrap::Elsewhere
    } else {
        let names_others = !config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS).is_empty();
        if is_controller && !has_static_voters && names_others {
            return Err(
                "Because controller.quorum.voters is not set on this controller, you must specify one of the following: \
                 --standalone, --initial-controllers, or --no-initial-controllers."
                    .to_owned(),
            );
        }
        QuorumBootstrap::ByConfiguration
    };
    check_level(format_options, quorum_bootstrap != QuorumBootstrap::ByConfiguration)?;
    Ok(quorum_bootstrap)
}

/// Checks that `--feature kraft.version=…` matches the kind of quorum.
fn check_level(format_options: &FormatOptions, is_dynamic: bool) -> Result<(), String> {
    let requested = format_options
        .features
        .iter()
        .filter_map(|pair| pair.split_once('='))
        .find(|(name, _)| *name == KRAFT_VERSION);
    match requested {
        Some((_, "0")) if is_dynamic => Err(
            "Cannot set kraft.version to 0 if controller.quorum.voters is empty and one of the flags --standalone, \
             --initial-controllers, or --no-initial-controllers is used. For dynamic controllers support, try removing the \
             --feature flag for kraft.version."
                .to_owned(),
        ),
        Some((_, level)) if level != "0" && !is_dynamic => Err(format!(
            "Cannot set kraft.version to {level} unless controller.quorum.voters is empty and one of the flags --standalone, \
             --initial-controllers, or --no-initial-controllers is used. For dynamic controllers support, try using one of \
             --standalone, --initial-controllers, or --no-initial-controllers and removing controller.quorum.voters."
        )),
        _ => Ok(()),
    }
}

fn standalone_voter(config: &Config, directory_id: Uuid) -> Result<Voter, String> {
    let listeners = config.controller_listeners();
    let Some(own) = listeners.first() else {
        return Err("No controller listeners found. Add CONTROLLER://host:port to listeners.".to_owned());
    };
    let advertised = config.advertised_listeners();
    let Listener { name, host, port, .. } =
        advertised.iter().find(|requested_levels| requested_levels.name == own.name).unwrap_or(own);
    let host = if host.is_empty() { "localhost" } else { host };
    let listener = VoterListener { name: name.as_str().into(), host: host.into(), port: *port };
    let id = BrokerId(config.node_id());
    Ok(Voter { id, directory_id, listeners: vec![listener], kraft_version: 1 })
}

fn initial_controllers(text: &str, listener_name: &str) -> Result<Vec<Voter>, String> {
    let texts = text.split(',').map(str::trim).filter(|voter| !voter.is_empty());
    let mut voters: Vec<Voter> = Vec::new();
    for text in texts {
        let voter = parse(text, listener_name).ok_or_else(|| {
            format!(
                "--initial-controllers: invalid controller {text}: expected id@host:port:directory-id, with a \
                 directory id from `ottla storage random-uuid`"
            )
        })?;
        if voters.iter().any(|known| known.id == voter.id) {
            return Err(format!("Node id {} was specified more than once.", voter.id));
        }
        voters.push(voter);
    }
    if voters.is_empty() { Err("No voters given.".to_owned()) } else { Ok(voters) }
}

fn parse(text: &str, listener_name: &str) -> Option<Voter> {
    let (id, rest) = text.split_once('@')?;
    let (address, directory) = rest.rsplit_once(':')?;
    let (host, port) = split_address(address)?;
    let id = BrokerId(id.parse().ok().filter(|id| *id >= 0)?);
    let directory_id: Uuid = directory.parse().ok().filter(|id: &Uuid| !id.is_reserved())?;
    let listener = VoterListener { name: listener_name.into(), host: host.as_str().into(), port };
    (!host.is_empty()).then(|| Voter { id, directory_id, listeners: vec![listener], kraft_version: 1 })
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIRECTORY: Uuid = Uuid([7; 16]);
    const LISTENERS: [(&str, &str); 2] =
        [("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"), ("controller.listener.names", "CONTROLLER")];

    fn begin(more: &[(&str, &str)], format_options: &FormatOptions) -> Result<QuorumBootstrap, String> {
        let pairs = [&LISTENERS[..], more].concat();
        quorum_bootstrap(&Config::from_pairs(&pairs).unwrap(), format_options, DIRECTORY)
    }

    fn voter(id: i32, host: &str, directory_id: Uuid) -> Voter {
        let listener = VoterListener { name: "CONTROLLER".into(), host: host.into(), port: 9093 };
        Voter { id: BrokerId(id), directory_id, listeners: vec![listener], kraft_version: 1 }
    }

    #[test]
    fn quorum_starts_standalone_with_initial_controllers_or_by_joining() {
        let standalone = FormatOptions { standalone: true, ..FormatOptions::default() };
        let joining = FormatOptions { no_initial_controllers: true, ..FormatOptions::default() };
        let others = [("controller.quorum.bootstrap.servers", "a:9093,b:9093")];
        assert_eq!(
            begin(&others, &standalone),
            Ok(QuorumBootstrap::With(vec![voter(1, "localhost", DIRECTORY)]))
        );
        assert_eq!(begin(&others, &joining), Ok(QuorumBootstrap::Elsewhere));
        assert_eq!(
            begin(&[], &FormatOptions::default()),
            Ok(QuorumBootstrap::ByConfiguration),
            "a single node stays simple"
        );
        assert!(
            begin(&others, &FormatOptions::default())
                .unwrap_err()
                .starts_with("Because controller.quorum.voters")
        );
        let id = Uuid([9; 16]);
        let initial = FormatOptions {
            initial_controllers: Some(format!("1@a:9093:{id},2@[::1]:9093:{id}")),
            ..FormatOptions::default()
        };
        assert_eq!(
            begin(&others, &initial),
            Ok(QuorumBootstrap::With(vec![voter(1, "a", id), voter(2, "::1", id)]))
        );
    }

    #[test]
    fn configured_voters_form_a_static_quorum() {
        let configured = [("controller.quorum.voters", "1@a:9093")];
        let standalone = FormatOptions { standalone: true, ..FormatOptions::default() };
        assert!(
            begin(&configured, &standalone).unwrap_err().starts_with("You cannot specify controller.quorum")
        );
        assert_eq!(begin(&configured, &FormatOptions::default()), Ok(QuorumBootstrap::ByConfiguration));
        let level = |level: &str, format_options: &FormatOptions| FormatOptions {
            features: vec![format!("kraft.version={level}")],
            ..format_options.clone()
        };
        assert!(begin(&configured, &level("1", &FormatOptions::default())).is_err());
        assert!(begin(&configured, &level("0", &FormatOptions::default())).is_ok());
        assert!(begin(&[], &level("0", &standalone)).is_err());
        assert!(begin(&[], &level("1", &standalone)).is_ok());
    }

    #[test]
    fn initial_controllers_are_parsed() {
        let id = Uuid([9; 16]);
        let wrong = [
            String::new(),
            format!("a:9093:{id}"),
            "1@a:9093".to_owned(),
            "1@a:9093:xyz".to_owned(),
            format!("-1@a:9093:{id}"),
            format!("1@:9093:{id}"),
            format!("1@a:99999:{id}"),
            format!("1@a:1:{id},1@b:1:{id}"),
            format!("1@a:1:{}", Uuid::ZERO),
        ];
        for text in wrong {
            assert!(initial_controllers(&text, "CONTROLLER").is_err(), "{text}");
        }
    }
}
