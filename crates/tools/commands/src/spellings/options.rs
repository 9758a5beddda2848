//! Applies the table of options to the arguments of one command.

use std::collections::VecDeque;
use std::ffi::OsString;

use clap::{Arg, Command};

use super::table::{FOREIGN_OPTIONS, ForeignOption, Meaning, VERBS};
use super::{as_text, is_option, positions, routes};

/// Rewrites the `arguments` that follow a noun, whose parser is `noun`. Returns them unchanged if no foreign option applies.
///
/// # Errors
/// An option has no exact counterpart. The message names our spelling.
pub(crate) fn respell_options(noun: &Command, arguments: &[OsString]) -> Result<Vec<OsString>, String> {
    let Some(words) = as_text(arguments) else { return Ok(arguments.to_vec()) };
    let verb = words.first().and_then(|word| find_verb(noun, word));
    if noun.has_subcommands() && verb.is_none() {
        return Ok(arguments.to_vec());
    }
    let mut parser = verb.unwrap_or(noun).clone();
    parser.build();
    let verb = verb.map(Command::get_name);
    let name = verb.map_or_else(|| noun.get_name().to_owned(), |verb| format!("{} {verb}", noun.get_name()));
    let given = &words[usize::from(verb.is_some())..];
    let rest = given.iter().map(|word| (*word).to_owned()).collect();
    let mut line =
        Line { parser: &parser, name: &name, rest, parts: Parts::default(), has_foreign_option: false };
    while let Some(word) = line.rest.pop_front() {
        line.read(word)?;
    }
    // A second resource would be taken for a key, and a key for a missing resource.
    let Parts { names, operands, last_operands: keys, .. } = &line.parts;
    if name == "config unset" && !keys.is_empty() && names.len() + operands.len() != 1 {
        return Err("name exactly one resource: use ottla config unset topic:NAME KEY".to_owned());
    }
    let words = if line.has_foreign_option {
        line.parts.assemble()?
    } else {
        given.iter().map(|word| (*word).to_owned()).collect()
    };
    Ok(verb.map(OsString::from).into_iter().chain(words.into_iter().map(OsString::from)).collect())
}

fn find_verb<'a>(noun: &'a Command, word: &str) -> Option<&'a Command> {
    noun.find_subcommand(word).or_else(|| {
        VERBS.iter().find(|(theirs, _)| *theirs == word).and_then(|(_, ours)| noun.find_subcommand(ours))
    })
}

struct Line<'a> {
    parser: &'a Command,
    /// The command, such as `topic create`.
    name: &'a str,
    rest: VecDeque<String>,
    parts: Parts,
    has_foreign_option: bool,
}

#[derive(Default)]
struct Parts {
    /// Our own options as they were written, and unknown ones for the parser to reject.
    options: Vec<String>,
    /// The options that foreign options stand for.
    added: Vec<String>,
    /// The flags not to add: those that are given or cancelled.
    omitted: Vec<String>,
    names: Vec<String>,
    operands: Vec<String>,
    last_operands: Vec<String>,
    partitions: Vec<String>,
    entity_type: Option<&'static str>,
}

impl Line<'_> {
    fn read(&mut self, word: String) -> Result<(), String> {
        if word == "--" {
            self.parts.operands.extend(self.rest.drain(..));
            return Ok(());
        }
        if !is_option(&word) {
            self.parts.operands.push(word);
            return Ok(());
        }
        let (option, attached) = split(&word);
        let own = self.parser.get_arguments().find(|arg| is_named(arg, option));
        let value = attached.or(self.rest.front().map(String::as_str)).unwrap_or_default();
        let applies = |foreign: &&ForeignOption| {
            foreign.spellings.split(' ').any(|spelling| spelling == option)
                && foreign
                    .commands
                    .split('|')
                    .any(|name| name == self.name || (name == "*" && self.connects()))
                && foreign.condition.map_or(own.is_none(), |holds| holds(value))
        };
        let selector = || (own.is_none() && routes::selects(option, self.name)).then_some(Meaning::Flag(""));
        match (FOREIGN_OPTIONS.iter().find(applies).map(|foreign| foreign.meaning).or_else(selector), own) {
            (Some(meaning), _) => return self.translate(meaning, option, attached),
            (None, Some(own)) => self.keep(own, &word),
            (None, None) => self.parts.options.push(word),
        }
        Ok(())
    }

    fn connects(&self) -> bool {
        self.parser.get_arguments().any(|arg| arg.get_long() == Some("brokers"))
    }

    /// Copies one of our options with its values.
    fn keep(&mut self, own: &Arg, word: &str) {
        let (option, attached) = split(word);
        let count = own.get_num_args().unwrap_or_default();
        if !count.takes_values() {
            self.parts.omitted.extend(own.get_long().map(|long| format!("--{long}")));
            let is_split = self.split_off_flags(option, attached);
            self.parts.options.push(if is_split { option } else { word }.to_owned());
            return;
        }
        self.parts.options.push(word.to_owned());
        for taken in (0..count.max_values()).take_while(|_| attached.is_none()) {
            let is_value = |next: &mut String| taken < count.min_values() || !is_option(next);
            let Some(value) = self.rest.pop_front_if(is_value) else { break };
            self.parts.options.push(value);
        }
    }

    /// Puts back the `-q` of `-eq`. Returns whether there was one.
    fn split_off_flags(&mut self, option: &str, attached: Option<&str>) -> bool {
        let others = attached.filter(|_| !option.starts_with("--"));
        others.inspect(|others| self.rest.push_front(format!("-{others}"))).is_some()
    }

    fn translate(&mut self, meaning: Meaning, option: &str, attached: Option<&str>) -> Result<(), String> {
        self.has_foreign_option = true;
        let value = match meaning {
            Meaning::Advice(advice) => return Err(format!("{option} in ottla {}: {advice}", self.name)),
            Meaning::Flag(_) | Meaning::Without(_) => {
                // `--no-confirm=false` must not become `--yes`.
                if !self.split_off_flags(option, attached) && attached.is_some_and(|value| value != "true") {
                    return Err(format!("{option} takes no value"));
                }
                String::new()
            }
            _ => {
                let value = attached
                    .map(str::to_owned)
                    .or_else(|| self.rest.pop_front_if(|next| !next.starts_with("--")));
                value.filter(|value| !value.is_empty()).ok_or_else(|| format!("{option} needs a value"))?
            }
        };
        let parts = &mut self.parts;
        match meaning {
            Meaning::Flag("") | Meaning::Advice(_) => {}
            Meaning::Flag(ours) | Meaning::Value(ours) => parts.add(ours, &value),
            Meaning::Without(ours) => parts.omitted.push(ours.to_owned()),
            Meaning::List(ours) => elements(&value).iter().for_each(|element| parts.add(ours, element)),
            Meaning::Name(ours) => parts.names.push(ours.replace("{}", &value)),
            Meaning::Partitions => parts.partitions.push(value),
            Meaning::EntityType => parts.entity_type = Some(resource_prefix(&value)?),
            Meaning::Position => parts.added.extend(positions::options(&value).unwrap_or_default()),
            Meaning::Header => parts.add("--header={}", &value.replacen(':', "=", 1)),
        }
        Ok(())
    }
}

impl Parts {
    fn add(&mut self, template: &str, value: &str) {
        let list = if template.starts_with('-') { &mut self.added } else { &mut self.last_operands };
        list.push(template.replace("{}", value));
    }

    fn assemble(mut self) -> Result<Vec<String>, String> {
        let mut operands = [self.names, self.operands, self.last_operands].concat();
        if let (Some(prefix), Some(name)) = (self.entity_type, operands.first_mut()) {
            if name.contains('=') {
                return Err("the resource has no name: use ottla config set topic:NAME KEY=VALUE".to_owned());
            }
            name.insert_str(0, prefix);
        }
        if !self.partitions.is_empty() {
            if operands.is_empty() || operands.iter().any(|topic| topic.contains(':')) {
                return Err("partitions are written after their topic, as in orders:0,1".to_owned());
            }
            let partitions = format!(":{}", self.partitions.join(","));
            operands.iter_mut().for_each(|topic| topic.push_str(&partitions));
        }
        self.added.retain(|option| !self.omitted.contains(option));
        // Added options come first, so that one of ours that lacks its value is reported as such.
        Ok([self.added, self.options, vec!["--".to_owned()], operands].concat())
    }
}

/// Splits `--name=value`, `-nvalue` or `-n=value`.
fn split(word: &str) -> (&str, Option<&str>) {
    if word.starts_with("--") {
        return word.split_once('=').map_or((word, None), |(option, value)| (option, Some(value)));
    }
    match word.split_at_checked(2) {
        Some((option, value)) if !value.is_empty() => {
            (option, Some(value.strip_prefix('=').unwrap_or(value)))
        }
        _ => (word, None),
    }
}

pub(super) fn is_named(arg: &Arg, option: &str) -> bool {
    match option.strip_prefix("--") {
        Some(long) => {
            arg.get_long() == Some(long) || arg.get_all_aliases().is_some_and(|all| all.contains(&long))
        }
        None => {
            let mut shorts =
                arg.get_short().into_iter().chain(arg.get_all_short_aliases().unwrap_or_default());
            shorts.any(|short| option.chars().eq(['-', short]))
        }
    }
}

/// Splits `a=1,b=[2,3]` into `a=1` and `b=2,3`.
fn elements(list: &str) -> Vec<String> {
    let (mut elements, mut element, mut is_in_brackets) = (Vec::new(), String::new(), false);
    for c in list.chars() {
        match c {
            '[' if !is_in_brackets && element.ends_with('=') => is_in_brackets = true,
            ']' if is_in_brackets => is_in_brackets = false,
            ',' if !is_in_brackets => elements.push(std::mem::take(&mut element)),
            c => element.push(c),
        }
    }
    elements.push(element);
    elements
}

fn resource_prefix(entity_type: &str) -> Result<&'static str, String> {
    Ok(match entity_type {
        "topics" => "topic:",
        "brokers" => "broker:",
        "broker-loggers" => "logger:",
        "groups" => "group:",
        "client-metrics" => "client-metrics:",
        _ => {
            return Err(format!(
                "--entity-type {entity_type}: ottla config is for topics, brokers, broker-loggers, groups and client-metrics; \
                 use ottla quota for quotas, and ottla user for credentials"
            ));
        }
    })
}
