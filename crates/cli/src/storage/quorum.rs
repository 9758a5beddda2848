//! Decides how `ottla storage format` initializes the quorum: static voters from the configuration, initial
//! voters in the first log entry, or a node that joins later.
//!
//! Pure. The error messages match those of `kafka-storage.sh`.

use config::listeners::split_address;
use config::{CONTROLLER, Config, Listener, keys};
use controller::{Voter, VoterListener};
use metadata::KRAFT_VERSION;
use model::{BrokerId, Uuid};

use super::wish::Wish;

/// How the node's quorum is bootstrapped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Beginning {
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
pub(super) fn beginning(config: &Config, wish: &Wish, directory_id: Uuid) -> Result<Beginning, String> {
    let has_static_voters = !config.get_list(keys::CONTROLLER_QUORUM_VOTERS).is_empty();
    if has_static_voters && (wish.standalone || wish.initial_controllers.is_some()) {
        return Err(
            "You cannot specify controller.quorum.voters and format the node with --initial-controllers or --standalone. If \
             you want to use dynamic quorum, please remove controller.quorum.voters and specify \
             controller.quorum.bootstrap.servers instead."
                .to_owned(),
        );
    }
    let is_controller = config.has_role(CONTROLLER);
    let beginning = if let Some(text) = &wish.initial_controllers {
        Beginning::With(initial_controllers(text, &listener_name(config))?)
    } else if wish.standalone {
        if !is_controller {
            return Err("You can only use --standalone on a controller.".to_owned());
        }
        Beginning::With(vec![alone(config, directory_id)?])
    } else if (wish.no_initial_controllers || wish.infer_origin) && !has_static_voters {
        Beginning::Elsewhere
    } else {
        let names_others = !config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS).is_empty();
        if is_controller && !has_static_voters && names_others {
            return Err(
                "Because controller.quorum.voters is not set on this controller, you must specify one of the following: \
                 --standalone, --initial-controllers, or --no-initial-controllers."
                    .to_owned(),
            );
        }
        Beginning::ByConfiguration
    };
    check_level(wish, beginning != Beginning::ByConfiguration)?;
    Ok(beginning)
}

/// Checks that `--feature kraft.version=…` matches the kind of quorum.
fn check_level(wish: &Wish, is_dynamic: bool) -> Result<(), String> {
    let asked =
        wish.features.iter().filter_map(|pair| pair.split_once('=')).find(|(name, _)| *name == KRAFT_VERSION);
    match asked {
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

fn listener_name(config: &Config) -> String {
    config.get_list(keys::CONTROLLER_LISTENER_NAMES).first().cloned().unwrap_or_default()
}

fn alone(config: &Config, directory_id: Uuid) -> Result<Voter, String> {
    let listeners = config.controller_listeners();
    let Some(own) = listeners.first() else {
        return Err("No controller listeners found. Add CONTROLLER://host:port to listeners.".to_owned());
    };
    let advertised = config.advertised_listeners();
    let Listener { name, host, port, .. } =
        advertised.iter().find(|told| told.name == own.name).unwrap_or(own);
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

    fn begin(more: &[(&str, &str)], wish: &Wish) -> Result<Beginning, String> {
        let pairs = [&LISTENERS[..], more].concat();
        beginning(&Config::from_pairs(&pairs).unwrap(), wish, DIRECTORY)
    }

    fn voter(id: i32, host: &str, directory_id: Uuid) -> Voter {
        let listener = VoterListener { name: "CONTROLLER".into(), host: host.into(), port: 9093 };
        Voter { id: BrokerId(id), directory_id, listeners: vec![listener], kraft_version: 1 }
    }

    #[test]
    fn a_quorum_begins_with_this_node_with_several_or_elsewhere() {
        let standalone = Wish { standalone: true, ..Wish::default() };
        let joining = Wish { no_initial_controllers: true, ..Wish::default() };
        let others = [("controller.quorum.bootstrap.servers", "a:9093,b:9093")];
        assert_eq!(begin(&others, &standalone), Ok(Beginning::With(vec![voter(1, "localhost", DIRECTORY)])));
        assert_eq!(begin(&others, &joining), Ok(Beginning::Elsewhere));
        assert_eq!(
            begin(&[], &Wish::default()),
            Ok(Beginning::ByConfiguration),
            "a single node stays simple"
        );
        assert!(
            begin(&others, &Wish::default()).unwrap_err().starts_with("Because controller.quorum.voters")
        );
        let id = Uuid([9; 16]);
        let initial =
            Wish { initial_controllers: Some(format!("1@a:9093:{id},2@[::1]:9093:{id}")), ..Wish::default() };
        assert_eq!(
            begin(&others, &initial),
            Ok(Beginning::With(vec![voter(1, "a", id), voter(2, "::1", id)]))
        );
    }

    #[test]
    fn a_quorum_of_the_configuration_is_none_that_changes() {
        let configured = [("controller.quorum.voters", "1@a:9093")];
        let standalone = Wish { standalone: true, ..Wish::default() };
        assert!(
            begin(&configured, &standalone).unwrap_err().starts_with("You cannot specify controller.quorum")
        );
        assert_eq!(begin(&configured, &Wish::default()), Ok(Beginning::ByConfiguration));
        let level = |level: &str, wish: &Wish| Wish {
            features: vec![format!("kraft.version={level}")],
            ..wish.clone()
        };
        assert!(begin(&configured, &level("1", &Wish::default())).is_err());
        assert!(begin(&configured, &level("0", &Wish::default())).is_ok());
        assert!(begin(&[], &level("0", &standalone)).is_err());
        assert!(begin(&[], &level("1", &standalone)).is_ok());
    }

    #[test]
    fn controllers_are_ids_at_addresses_with_directories() {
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
