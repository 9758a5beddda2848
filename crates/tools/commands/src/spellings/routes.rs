//! Other tools' names for our commands.

use std::ffi::OsString;

use super::{as_text, is_option};

/// The first words of a command line, the options that must be somewhere after them, and our command. The first route that
/// fits is taken. Its options stay on the command line, where they are ignored unless the table of options has a use for them.
pub(super) const ROUTES: &[(&str, &str, &str)] = &[
    // kcat
    ("", "-C", "consume"),
    ("", "-G", "consume"),
    ("", "-P", "produce"),
    ("", "-L -t", "topic describe"),
    ("", "-L", "cluster info"),
    ("", "-Q", "topic describe"),
    // Kafka's scripts
    ("topic", "--list", "topic list"),
    ("topic", "--create", "topic create"),
    ("topic", "--describe", "topic describe"),
    ("topic", "--alter", "topic add-partitions"),
    ("topic", "--delete", "topic delete"),
    ("group", "--list", "group list"),
    ("group", "--describe", "group describe"),
    ("group", "--delete", "group delete"),
    ("group", "--delete-offsets", "group delete-offsets"),
    ("group", "--reset-offsets --dry-run", "group seek"),
    ("group", "--reset-offsets --execute", "group seek"),
    ("group", "--reset-offsets", "group seek --dry-run"),
    ("config", "--describe", "config get"),
    ("config", "--alter --add-config", "config set"),
    ("config", "--alter --delete-config", "config unset"),
    ("acl", "--list", "acl list"),
    ("acl", "--add", "acl create"),
    ("acl", "--remove", "acl delete"),
    ("client-metrics", "--list", "client-metrics list"),
    ("client-metrics", "--describe", "client-metrics list"),
    ("client-metrics", "--alter", "client-metrics set"),
    ("client-metrics", "--delete", "client-metrics delete"),
    ("cluster cluster-id", "", "cluster info"),
    ("cluster list-endpoints", "", "broker list"),
    ("cluster unregister", "", "broker forget"),
    // rpk
    ("topic consume", "", "consume"),
    ("topic produce", "", "produce"),
    ("topic alter-config", "--set", "config set --entity-type=topics"),
    ("topic alter-config", "--delete", "config unset --entity-type=topics"),
    ("topic alter-config", "", "config set --entity-type=topics"),
    ("topic trim-prefix", "", "topic trim"),
    ("topic describe-storage", "", "topic describe"),
    ("group offset-delete", "", "group delete-offsets"),
    ("cluster metadata", "", "cluster info"),
    ("cluster status", "", "cluster info"),
    ("cluster logdirs describe", "", "broker disks"),
    ("cluster config get", "", "config get brokers"),
    ("cluster config set", "", "config set brokers"),
    ("cluster maintenance enable", "", "broker maintenance"),
    ("cluster maintenance disable", "", "broker maintenance --end"),
    ("cluster maintenance status", "", "cluster balance"),
    ("cluster partitions balancer-status", "", "cluster balance"),
    ("cluster partitions move-status", "", "partition moves"),
    ("cluster partitions", "", "partition"),
    ("cluster quotas describe", "", "quota list"),
    ("cluster quotas alter", "--add", "quota set"),
    ("cluster quotas alter", "--delete", "quota delete"),
    ("cluster txn describe-producers", "", "txn producers"),
    ("cluster txn", "", "txn"),
    ("security acl", "", "acl"),
    ("security user", "", "user"),
    ("acl user", "", "user"),
    ("registry subject", "", "schema"),
    ("registry schema create", "", "schema register"),
    ("registry schema check-compatibility", "", "schema check"),
    ("registry schema", "", "schema"),
    ("profile print", "", "profile show"),
    ("profile current", "", "profile show"),
    // Guesses
    ("ls", "", "topic list"),
    ("topic alter", "", "topic add-partitions"),
    ("config describe", "", "config get"),
    ("config show", "", "config get"),
    ("config alter", "", "config set"),
    ("acl add", "", "acl create"),
];

/// Options that other tools accept before the command. Each takes a value.
const GLOBAL_OPTIONS: [&str; 6] = ["-b", "--brokers", "--bootstrap-server", "-X", "-p", "--profile"];

/// Rewrites the arguments of `ottla`, without the program's name, so that they start with one of our commands.
///
/// # Errors
/// The arguments are another tool's, and do not say which command is meant, or ours would destroy more. The message
/// names the choices.
pub fn respell_command(arguments: Vec<OsString>) -> Result<Vec<OsString>, String> {
    let Some(mut words) = as_text(&arguments) else { return Ok(arguments) };
    let mut moved = take_global_options(&mut words, 0);
    if words.is_empty() {
        return Ok(arguments);
    }
    if words.get(1).is_some_and(|word| GLOBAL_OPTIONS.contains(word)) && has_verbs(words[0]) {
        moved.extend(take_global_options(&mut words, 1));
    }
    let options_end = words.iter().position(|word| *word == "--").unwrap_or(words.len());
    let route = ROUTES.iter().find(|(start, options, _)| fits(&words[..options_end], start, options));
    if route.is_none() && words[0] == "-t" {
        return Err(
            "-t needs a mode: use ottla consume TOPIC (or -C), or ottla produce TOPIC (or -P)".to_owned()
        );
    }
    words.splice(options_end..options_end, moved);
    if let Some((start, _, ours)) = route {
        check_scope(start, ours, &words[..options_end])?;
        words.splice(..start.split_whitespace().count(), ours.split(' '));
    }
    Ok(words.into_iter().map(OsString::from).collect())
}

/// Refuses a routed command line that would destroy data which the other tool leaves alone.
fn check_scope(start: &str, ours: &str, words: &[&str]) -> Result<(), String> {
    let has_any = |options: &str| options.split(' ').any(|option| is_given(words, option));
    // `-Z` may be combined with other short options, as in `-qZk KEY`.
    let has_z = || {
        words.iter().any(|word| is_option(word) && word.trim_start_matches(['-', 'q', 'y']).starts_with('Z'))
    };
    let advice = match (start, ours) {
        _ if has_any("-h --help") => return Ok(()),
        // To kcat and rpk, it applies to empty values only. Ours does not read the input.
        (_, "produce") if has_z() || has_any("--tombstone") => {
            "-Z (--tombstone) has no exact counterpart: ottla produce TOPIC --key KEY --tombstone deletes one key, \
             and ottla produce TOPIC --json reads null values"
        }
        ("registry schema", _)
            if matches!(words.get(2), Some(&("delete" | "rm" | "remove")))
                && !has_any("--schema-version --version") =>
        {
            "--schema-version is required; to delete all versions, use ottla schema delete SUBJECT"
        }
        (_, "group seek") if !has_any("--topic --all-topics") => {
            "--reset-offsets needs --topic or --all-topics"
        }
        (_, "acl delete") if !has_any("--topic --group --cluster --transactional-id --resource") => {
            "--remove needs a resource; to delete the ACLs of all resources, use ottla acl delete"
        }
        _ => return Ok(()),
    };
    Err(advice.to_owned())
}

fn is_given(words: &[&str], option: &str) -> bool {
    words.iter().any(|word| word.split('=').next() == Some(option))
}

/// Removes the connection options at `index`, with their values, and returns them.
fn take_global_options<'a>(words: &mut Vec<&'a str>, index: usize) -> Vec<&'a str> {
    let pairs =
        words[index..].as_chunks().0.iter().take_while(|[name, _]| GLOBAL_OPTIONS.contains(name)).count();
    words.drain(index..index + 2 * pairs).collect()
}

fn has_verbs(noun: &str) -> bool {
    let command = crate::command(noun).or_else(|| crate::command(noun.strip_suffix('s')?));
    command.is_some_and(|command| command.has_subcommands())
}

fn fits(words: &[&str], start: &str, options: &str) -> bool {
    let start: Vec<&str> = start.split_whitespace().collect();
    let Some((head, rest)) = words.split_at_checked(start.len()) else { return false };
    // Nouns may be plural.
    let is_same =
        head.iter().zip(&start).all(|(word, name)| word == name || word.strip_suffix('s') == Some(*name));
    // An option selects the verb only where no verb is written: `topic undelete --list` is ours.
    let has_verb =
        start.len() < 2 && !options.is_empty() && !rest.first().is_some_and(|word| is_option(word));
    is_same && !has_verb && options.split_whitespace().all(|option| is_given(rest, option))
}

/// Returns whether `option` is one that selects `command`.
pub(super) fn selects(option: &str, command: &str) -> bool {
    let leads_there = |ours: &str| ours.split(" --").next() == Some(command);
    ROUTES.iter().any(|(_, options, ours)| leads_there(ours) && options.split(' ').any(|name| name == option))
}
