//! The command line of `kafka-cluster.sh`, in the syntax of argparse4j: a subcommand, then options. A long option may
//! be abbreviated, and a short one may have its value attached.

use std::collections::BTreeMap;

use crate::console::Console;
use crate::end::{Outcome, Stop};
use crate::text::join;

const USAGE: &str = "usage: kafka-cluster COMMAND (--bootstrap-server HOST:PORT | --bootstrap-controller HOST:PORT) [OPTIONS]\n";
const HELP: &str = "
Commands:
  cluster-id             Print the cluster's id.
  unregister             Unregister the broker that --id names.
  unregister-controller  Unregister the controller that --id names.
  list-endpoints         List the addresses of the brokers or controllers.
  api-versions           Print the API versions of each broker or controller.

Options:
  -b, --bootstrap-server HOST:PORT,...      Brokers to contact first.
  -C, --bootstrap-controller HOST:PORT,...  Controllers to contact instead of brokers.
  -c, --command-config FILE                 File of client settings, such as TLS and SASL.
      --config FILE                         Deprecated: use --command-config.
  -i, --id ID                               The node to unregister.
      --include-fenced-brokers              With list-endpoints: also list fenced brokers.
  -h, --help                                Print this help.
";

const COMMANDS: [&str; 5] =
    ["cluster-id", "unregister", "unregister-controller", "list-endpoints", "api-versions"];
// Each option is written as in error messages: the long name, then the short one.
const SERVER: &str = "--bootstrap-server/-b";
const CONTROLLER: &str = "--bootstrap-controller/-C";
const COMMAND_CONFIG: &str = "--command-config/-c";
const CONFIG: &str = "--config";
const ID: &str = "--id/-i";
const FENCED: &str = "--include-fenced-brokers";

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Arguments<'a> {
    pub(super) action: Action,
    pub(super) bootstrap: &'a str,
    pub(super) is_of_controllers: bool,
    pub(super) command_config: Option<&'a str>,
    pub(super) deprecated_config: Option<&'a str>,
    pub(super) includes_fenced: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    ClusterId,
    Unregister(i32),
    UnregisterController(i32),
    ListEndpoints,
    ApiVersions,
}

/// Parses the command line, or prints the help or a usage error and stops.
pub(super) fn read<'a>(words: &'a [String], console: &mut Console) -> Outcome<Arguments<'a>> {
    if words.iter().any(|word| word == "-h" || word == "--help") {
        console.print(format!("{USAGE}{HELP}"));
        return Err(Stop::Exit(0));
    }
    if words == ["--version"] {
        return Err(Stop::Version);
    }
    parse(words).map_err(|reason| {
        console.eprint_line(format!("{USAGE}kafka-cluster: error: {reason}"));
        Stop::Exit(1)
    })
}

fn parse(words: &[String]) -> Result<Arguments<'_>, String> {
    let (command, rest) = words.split_first().ok_or("too few arguments")?;
    let command = complete(command, &COMMANDS).ok_or_else(|| {
        let choices = join(COMMANDS.iter().map(|name| format!("'{name}'")), ", ");
        format!("invalid choice: '{command}' (choose from {choices})")
    })?;
    let mut declared = vec![SERVER, CONTROLLER, COMMAND_CONFIG, CONFIG];
    declared.extend(command.starts_with("unregister").then_some(ID));
    declared.extend((command == "list-endpoints").then_some(FENCED));
    let given = options(rest, &declared)?;
    let get = |option: &str| given.get(option).copied();
    let id = || {
        let text = get(ID).ok_or_else(|| format!("argument {ID} is required"))?;
        text.parse::<i32>().map_err(|_| format!("argument {ID}: could not convert '{text}' to Integer"))
    };
    let action = match command {
        "cluster-id" => Action::ClusterId,
        "unregister" => Action::Unregister(id()?),
        "unregister-controller" => Action::UnregisterController(id()?),
        "list-endpoints" => Action::ListEndpoints,
        _ => Action::ApiVersions,
    };
    let bootstrap = match (get(SERVER), get(CONTROLLER)) {
        (Some(address), None) | (None, Some(address)) => address,
        (None, None) => return Err(format!("one of the arguments {SERVER} {CONTROLLER} is required")),
        (Some(_), Some(_)) => {
            return Err(format!("argument {CONTROLLER}: not allowed with argument {SERVER}"));
        }
    };
    Ok(Arguments {
        action,
        bootstrap,
        is_of_controllers: get(CONTROLLER).is_some(),
        command_config: get(COMMAND_CONFIG),
        deprecated_config: get(CONFIG),
        includes_fenced: get(FENCED).is_some(),
    })
}

/// Returns the last value of each option that is given.
fn options<'a>(
    words: &'a [String],
    declared: &[&'static str],
) -> Result<BTreeMap<&'static str, &'a str>, String> {
    let mut given = BTreeMap::new();
    let mut rest = words.iter().map(String::as_str);
    while let Some(word) = rest.next() {
        let (name, attached) = word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)));
        let found = if word.starts_with("--") {
            complete(name, declared).map(|option| (option, attached))
        } else {
            word.split_at_checked(2).and_then(|(short, value)| {
                let option = declared.iter().find(|option| option.split('/').nth(1) == Some(short))?;
                Some((*option, Some(value.trim_start_matches('=')).filter(|value| !value.is_empty())))
            })
        };
        let (option, attached) = found.ok_or_else(|| format!("unrecognized arguments: '{word}'"))?;
        let value = if option == FENCED { Some("") } else { attached.or_else(|| rest.next()) };
        given.insert(option, value.ok_or_else(|| format!("argument {option}: expected one argument"))?);
    }
    Ok(given)
}

/// Returns the name that equals `word`, or else the only one that starts with it.
fn complete(word: &str, names: &[&'static str]) -> Option<&'static str> {
    let fitting: Vec<&'static str> = names.iter().copied().filter(|name| name.starts_with(word)).collect();
    match fitting[..] {
        [only] => Some(only),
        _ => fitting.into_iter().find(|name| *name == word),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn options_may_be_short_attached_or_abbreviated() {
        let full = words("unregister --bootstrap-controller a:1 --id 7 --command-config f");
        assert_eq!(parse(&full).unwrap().action, Action::Unregister(7));
        for line in ["unregister -C a:1 -i7 -c f", "unregister --bootstrap-c=a:1 --id=7 --com f"] {
            assert_eq!(parse(&words(line)), parse(&full), "{line}");
        }
    }

    #[test]
    fn usage_errors_name_the_argument() {
        for (line, expected) in [
            ("", "too few arguments"),
            ("unreg", "invalid choice: 'unreg'"),
            ("cluster-id", "one of the arguments"),
            ("cluster-id -b", "expected one argument"),
            ("cluster-id -b a:1 -C a:2", "not allowed with"),
            ("cluster-id -b a:1 --id 1", "unrecognized arguments: '--id'"),
            ("cluster-id --bootstrap a:1", "unrecognized"),
            ("cluster-id -é", "unrecognized"),
            ("unregister -b a:1", "argument --id/-i is required"),
            ("unregister -b a:1 -i q", "could not convert 'q'"),
        ] {
            let error = parse(&words(line)).unwrap_err();
            assert!(error.contains(expected), "{line}: {error}");
        }
    }
}
