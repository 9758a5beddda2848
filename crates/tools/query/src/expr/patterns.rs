//! Regular expressions and `like`.

use regex::{Regex, RegexBuilder};

use super::Budget;
use crate::{Value, regex_limits};

/// Limits on a compiled regular expression and on its cache. The `regex` crate does not report a size, so a
/// pattern counts with the first limit that it fits.
const SIZE_LIMITS: [usize; 3] = [128 << 10, 1 << 20, 10 << 20];
const TOTAL_BYTES_MAX: usize = 32 << 20;
/// Steps of a match that cost as much as reading one byte. Few patterns ever take their worst case.
const STEPS_PER_COST: usize = 4;

#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    regex: Regex,
    steps_per_byte: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum PatternUse {
    Test,
    /// Gives the text that the group with this number matches.
    Capture(usize),
    /// Replaces at most `count` matches. The template has the syntax of the crate `regex`.
    Replace {
        template: String,
        count: usize,
    },
}

impl Pattern {
    /// Returns `None` if the budget runs out.
    pub(super) fn apply(&self, how: &PatternUse, text: &str, budget: &Budget) -> Option<Value<'static>> {
        match how {
            PatternUse::Test => self.is_match(text, budget).map(Value::Bool),
            PatternUse::Capture(group) => self.capture(text, *group, budget).map(Value::text),
            PatternUse::Replace { template, count } => {
                self.replace(text, template, *count, budget).map(Value::text)
            }
        }
    }

    fn replace(&self, text: &str, template: &str, count: usize, budget: &Budget) -> Option<String> {
        let mut matches = self.regex.captures_iter(text).take(count);
        let mut replaced = String::new();
        let mut end = 0;
        loop {
            // Each search may read the whole rest.
            budget
                .read((text.len() - end).saturating_mul(self.steps_per_byte).saturating_mul(self.groups()))?;
            let Some(groups) = matches.next() else { return Some(replaced + &text[end..]) };
            let whole = groups.get_match();
            budget.create(template.len() + template.matches('$').count().saturating_mul(whole.len()))?;
            replaced.push_str(&text[end..whole.start()]);
            groups.expand(template, &mut replaced);
            end = whole.end();
        }
    }

    /// Returns `None` if the budget does not cover the worst case, because a match cannot be interrupted.
    pub(super) fn is_match(&self, text: &str, budget: &Budget) -> Option<bool> {
        budget.read(text.len().saturating_mul(self.steps_per_byte) / STEPS_PER_COST)?;
        Some(self.regex.is_match(text))
    }

    /// Returns what a group matches in the first match, or the empty text.
    fn capture<'a>(&self, text: &'a str, group: usize, budget: &Budget) -> Option<&'a str> {
        // Each step also copies the positions of the groups.
        budget.read(text.len().saturating_mul(self.steps_per_byte).saturating_mul(self.groups()))?;
        Some(
            self.regex.captures(text).and_then(|groups| groups.get(group)).map_or("", |found| found.as_str()),
        )
    }

    /// Includes the whole match, which is group 0.
    pub(crate) fn groups(&self) -> usize {
        self.regex.captures_len()
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        self.regex.as_str() == other.regex.as_str()
    }
}

/// Compiles the regular expressions of one filter or statement, and bounds their total size.
#[derive(Debug, Default)]
pub(crate) struct Patterns {
    /// The sum of the size limits that the patterns were compiled with.
    bytes: usize,
}

impl Patterns {
    pub(crate) fn compile(&mut self, pattern: &str) -> Result<Pattern, String> {
        for limit in SIZE_LIMITS {
            if self.bytes + limit > TOTAL_BYTES_MAX {
                break;
            }
            let mut builder = RegexBuilder::new(pattern);
            match builder
                .nest_limit(regex_limits::NESTING_MAX)
                .size_limit(limit)
                .dfa_size_limit(limit)
                .build()
            {
                Ok(regex) => {
                    self.bytes += limit;
                    return Ok(Pattern {
                        regex,
                        steps_per_byte: regex_limits::steps_per_byte(pattern, limit),
                    });
                }
                Err(regex::Error::CompiledTooBig(_)) => {}
                Err(error) => return Err(error.to_string()),
            }
        }
        Err("the regular expressions are too large: use fewer, or [a-z0-9_] in place of \\w".to_owned())
    }
}

/// Matches a `like` pattern, ignoring the case of ASCII letters. Returns `None` if the budget runs out.
pub(super) fn like(text: &str, pattern: &str, escape: Option<char>, budget: &Budget) -> Option<bool> {
    let (mut text, mut pattern) = (text.chars(), pattern.chars());
    // The positions after the last `%`, which takes one more character after each mismatch.
    let mut retry = None;
    loop {
        budget.read(1)?;
        let is_match = match pattern.next() {
            wanted @ Some(_) if wanted == escape => {
                pattern.next().zip(text.next()).is_some_and(|(a, b)| a.eq_ignore_ascii_case(&b))
            }
            Some('%') if pattern.as_str().is_empty() => return Some(true),
            Some('%') => {
                retry = Some((text.clone(), pattern.clone()));
                true
            }
            Some('_') => text.next().is_some(),
            Some(wanted) => text.next().is_some_and(|found| found.eq_ignore_ascii_case(&wanted)),
            None if text.as_str().is_empty() => return Some(true),
            None => false,
        };
        if !is_match {
            let Some((rest, after)) = &mut retry else { return Some(false) };
            if rest.next().is_none() {
                return Some(false);
            }
            (text, pattern) = (rest.clone(), after.clone());
        }
    }
}
