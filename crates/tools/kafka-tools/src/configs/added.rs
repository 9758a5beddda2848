//! Parses `--add-config`: `k1=v1,k2=[v1,v2]`.

use std::collections::BTreeMap;

use super::opt;
use crate::connect::properties;
use crate::options::Options;
use crate::throwable::Throwable;

pub(super) type Added = BTreeMap<String, String>;

pub(super) fn added(options: &Options) -> Result<Added, Throwable> {
    let mut added = Added::new();
    if let Some(path) = options.text(&opt::ADD_CONFIG_FILE)? {
        let properties = properties(Some(path))?;
        added.extend(properties.iter().map(|(key, value)| (key.to_owned(), value.to_owned())));
    }
    if let Some(list) = options.text(&opt::ADD_CONFIG)? {
        added.extend(parse(list)?);
    }
    let is_legal = |key: &String| {
        key.chars().all(|character| character.is_ascii_alphanumeric() || "$._-".contains(character))
    };
    match added.keys().find(|key| !is_legal(key)) {
        Some(key) => {
            Err(Throwable::illegal_argument(format!("Invalid character found for config key: {key}")))
        }
        None => Ok(added),
    }
}

fn parse(list: &str) -> Result<Added, Throwable> {
    let pair = |text: &str| {
        let parts = split_outside_brackets(text, '=');
        let [key, value] = parts[..] else { return None };
        Some((key.trim().to_owned(), value.replace(['[', ']'], "").trim().to_owned()))
    };
    let pairs = split_outside_brackets(list, ',').into_iter().map(pair).collect::<Option<_>>();
    pairs.ok_or_else(|| {
        Throwable::illegal_argument(
            "Invalid entity config: all configs to be added must be in the format \"key=val\" or  \
             \"key=[val1,val2]\" to group values which contain commas.",
        )
    })
}

fn split_outside_brackets(text: &str, separator: char) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for (index, _) in text.match_indices(separator) {
        let next_bracket = text[index..].find(['[', ']']).map(|at| text.as_bytes()[index + at]);
        if next_bracket != Some(b']') {
            parts.push(&text[start..index]);
            start = index + separator.len_utf8();
        }
    }
    parts.push(&text[start..]);
    parts
}

#[test]
fn brackets_hold_values_with_commas_together() {
    let added = parse("a=1, b = [x,y],SCRAM-SHA-256=[iterations=8192,password=p],c=").unwrap();
    let shown: Vec<String> = added.iter().map(|(key, value)| format!("{key}:{value}")).collect();
    assert_eq!(shown, ["SCRAM-SHA-256:iterations=8192,password=p", "a:1", "b:x,y", "c:"]);
    assert!(parse("a").is_err() && parse("a=b=c").is_err());
}
