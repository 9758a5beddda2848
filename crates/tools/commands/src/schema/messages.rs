//! Makes the messages of a compatibility check readable. Ottla's are sentences already; Confluent's are dumps of Java
//! objects, in a form that has changed over the years.

use crate::ui::escape;

/// Kinds of change that a registry accepts, although readers then get wrong values or none.
const MISREADINGS: [&str; 5] = [
    "(DECIMAL_SCALE_CHANGED)",
    "(TIME_UNIT_CHANGED)",
    "(FIELD_RENUMBERED)",
    "(ENUM_VALUE_RENUMBERED)",
    "(RESERVED_NUMBER_REUSED)",
];

/// The messages of a check, sorted by kind.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Findings {
    pub(super) differences: Vec<String>,
    pub(super) warnings: Vec<String>,
}

pub(super) fn is_misreading(warning: &str) -> bool {
    MISREADINGS.iter().any(|kind| warning.contains(kind))
}

impl Findings {
    pub(super) fn new(is_compatible: bool, messages: &[String]) -> Self {
        let mut findings = Self::default();
        for message in messages.iter().filter_map(|message| readable(message)) {
            match message.split_once(": ").filter(|(label, _)| label.eq_ignore_ascii_case("warning")) {
                Some((_, warning)) => findings.warnings.push(warning.to_owned()),
                None if is_compatible => findings.warnings.push(message),
                None => findings.differences.push(message),
            }
        }
        findings
    }

    /// Returns one line for each message.
    pub(super) fn text(&self) -> String {
        let differences = self.differences.iter().map(|difference| format!("- {}\n", escape(difference)));
        differences
            .chain(self.warnings.iter().map(|warning| format!("warning: {}\n", escape(warning))))
            .collect()
    }
}

/// Returns `None` for a message that only repeats the old schema.
fn readable(message: &str) -> Option<String> {
    if message.starts_with("{oldSchema:") {
        return None;
    }
    let known =
        [described, avro_incompatibility, found_change, context].into_iter().find_map(|parse| parse(message));
    Some(known.unwrap_or_else(|| message.to_owned()))
}

/// Parses `{errorType:'KIND', description:'…', additionalInfo:'…'}`. Quotes are not escaped, and may be of either kind.
fn described(message: &str) -> Option<String> {
    let unquoted = |text: &str| {
        let text = text.strip_prefix(['\'', '"']).unwrap_or(text);
        text.strip_suffix(['\'', '"']).unwrap_or(text).to_owned()
    };
    let (kind, rest) =
        message.strip_prefix("{errorType:")?.strip_suffix('}')?.split_once(", description:")?;
    let (description, detail) = rest.rsplit_once(", additionalInfo:").unwrap_or((rest, ""));
    let (kind, description, detail) = (unquoted(kind), unquoted(description), unquoted(detail));
    Some(match detail.is_empty() || description.contains(&format!("'{detail}'")) {
        true => format!("{description} ({kind})"),
        false => format!("{description}: {detail} ({kind})"),
    })
}

/// Parses `Incompatibility{type:KIND, location:PATH, message:…, reader:SCHEMA, writer:SCHEMA}`.
fn avro_incompatibility(message: &str) -> Option<String> {
    let (kind, rest) = message.strip_prefix("Incompatibility{type:")?.split_once(", location:")?;
    let (path, rest) = rest.split_once(", message:")?;
    Some(format!("{path}: {} ({kind})", rest.split_once(", reader:")?.0))
}

/// Parses `Found incompatible change: Difference{jsonPath='PATH', type=KIND}`, or the same with `fullPath`.
fn found_change(message: &str) -> Option<String> {
    let (_, rest) = message.strip_prefix("Found incompatible change: Difference{")?.split_once("Path='")?;
    let (path, kind) = rest.strip_suffix('}')?.rsplit_once("', type=")?;
    Some(format!("{path}: {} ({kind})", kind.to_lowercase().replace('_', " ")))
}

/// Parses `{oldSchemaVersion: 1}` and `{validateFields: 'false', compatibility: 'BACKWARD'}`.
fn context(message: &str) -> Option<String> {
    let members = message.strip_prefix('{')?.strip_suffix('}')?;
    if let Some(version) = members.strip_prefix("oldSchemaVersion: ") {
        return Some(format!("compared with version {version}"));
    }
    let level = members.split(", ").find_map(|member| member.strip_prefix("compatibility: "))?;
    Some(format!("the compatibility level is {}", level.trim_matches('\'')))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(is_compatible: bool, messages: &[&str]) -> String {
        Findings::new(is_compatible, &messages.iter().map(|&message| message.to_owned()).collect::<Vec<_>>())
            .text()
    }

    #[test]
    fn each_generation_of_confluents_messages_becomes_a_line() {
        for (message, line) in [
            (
                "{errorType:'KIND', description:'Field 'a' is new', additionalInfo:'a'}",
                "Field 'a' is new (KIND)",
            ),
            (
                "{errorType:'KIND', description:'Types differ', additionalInfo:'INT'}",
                "Types differ: INT (KIND)",
            ),
            ("{errorType:\"KIND\", description:\"See '#/a' there'}", "See '#/a' there (KIND)"),
            (
                "Incompatibility{type:KIND, location:/fields/1, message:a, reader:{\"a\":1}, writer:{}}",
                "/fields/1: a (KIND)",
            ),
            ("Found incompatible change: Difference{fullPath='#/A/1', type=A_B}", "#/A/1: a b (A_B)"),
            ("{oldSchemaVersion: 2}", "compared with version 2"),
            ("{validateFields: 'false', compatibility: 'FULL'}", "the compatibility level is FULL"),
            ("{errorType:\u{1b}[2J\n", "{errorType:\\u{1b}[2J\\n"),
        ] {
            assert_eq!(text(false, &[message, "{oldSchema: '\"int\"'}"]), format!("- {line}\n"));
        }
    }

    #[test]
    fn warnings_are_distinguished_from_differences() {
        assert_eq!(text(false, &["Warning: a: b", "c: d"]), "- c: d\nwarning: a: b\n");
        assert_eq!(text(true, &["c: d"]), "warning: c: d\n");
    }
}
