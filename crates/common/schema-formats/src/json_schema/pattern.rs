//! Regular expressions, matched in linear time.
//!
//! A backtracking engine cannot be bounded: its limit does not count the work inside lookarounds. The common use of lookaheads,
//! `^(?=a)(?!b)c`, is matched as the separate patterns `^a`, `^b` and `^c`.

use std::sync::OnceLock;

use regex::{Regex, RegexBuilder};

use super::{pattern_dialect, pattern_syntax};

/// An index into [`Patterns`].
pub(super) type PatternId = usize;

const SOURCE_BYTES_MAX: usize = 8192;
/// The limits on an automaton's size that are tried in turn. The engine does not report the actual size.
const SIZE_LIMITS_BYTES: [usize; 3] = [32 << 10, 512 << 10, 4 << 20];
/// Maximum sum of the tried limits and the costs of parsing, for all patterns of a schema.
const TOTAL_BYTES_MAX: usize = 64 << 20;
/// The cost of parsing one byte of a pattern, in bytes of an automaton. `\pL` expands to hundreds of ranges.
const PARSE_COST: usize = 128;
/// States that one step pays for. Most searches use the cached DFA and visit far fewer than the estimate.
const STATES_PER_STEP: usize = 32;

/// The distinct patterns of a schema.
#[derive(Debug, Default)]
pub(crate) struct Patterns {
    sources: Vec<String>,
    /// The patterns, and an upper bound of their size in bytes.
    compiled: OnceLock<(Vec<Result<Pattern, String>>, usize)>,
}

impl Patterns {
    pub(super) fn add(&mut self, source: &str) -> PatternId {
        self.sources.push(source.to_owned());
        self.sources.len() - 1
    }

    pub(super) fn source(&self, id: PatternId) -> &str {
        &self.sources[id]
    }

    /// Returns all patterns, or why one cannot be used. They are compiled together, so that the same ones exceed the limit on every node.
    pub(super) fn compiled(&self) -> &[Result<Pattern, String>] {
        let compile = || {
            let mut bytes_left = TOTAL_BYTES_MAX;
            let patterns = self.sources.iter().map(|source| Pattern::new(source, &mut bytes_left)).collect();
            (patterns, TOTAL_BYTES_MAX - bytes_left)
        };
        &self.compiled.get_or_init(compile).0
    }

    /// Compiles the patterns ahead of their first use.
    pub(crate) fn compile(&self) {
        self.compiled();
    }

    /// Returns the estimated size of the patterns, or 0 until they are compiled.
    pub(crate) fn compiled_bytes(&self) -> usize {
        self.compiled.get().map_or(0, |(_, bytes)| *bytes)
    }

    /// Returns why patterns are not supported, and the estimated size of all. It keeps only one in memory at a time.
    pub(crate) fn survey(&self) -> (Vec<String>, usize) {
        let mut bytes_left = TOTAL_BYTES_MAX;
        let reasons = self.sources.iter().filter_map(|it| Pattern::new(it, &mut bytes_left).err()).collect();
        (reasons, TOTAL_BYTES_MAX - bytes_left)
    }
}

#[derive(Debug)]
pub(super) struct Pattern {
    /// The expressions, and whether each must match or must not.
    parts: Vec<(Regex, bool)>,
    width: usize,
}

impl Pattern {
    fn new(source: &str, bytes_left: &mut usize) -> Result<Self, String> {
        Self::compile(source, bytes_left)
            .map_err(|reason| format!("the pattern \"{source:.100}\" is not supported: {reason}"))
    }

    fn compile(source: &str, bytes_left: &mut usize) -> Result<Self, String> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(format!("it is longer than {SOURCE_BYTES_MAX} bytes"));
        }
        let outline = pattern_syntax::scan(source)?;
        if let Some(construct) = outline.unsupported {
            return Err(format!("it has {construct}"));
        }
        let mut parts = Vec::new();
        for group in outline.lookaheads.iter().map(|range| &source[range.clone()]) {
            parts.push((compile(&format!("^(?:{}", &group[3..]), bytes_left)?, group.starts_with("(?=")));
        }
        let rest = outline.lookaheads.last().map(|last| format!("^{}", &source[last.end..]));
        parts.push((compile(rest.as_deref().unwrap_or(source), bytes_left)?, true));
        Ok(Self { parts, width: outline.width })
    }

    /// Returns the estimated cost of searching a text.
    pub(super) fn steps(&self, text_bytes: usize) -> usize {
        self.parts.len() + self.width.max(1).saturating_mul(text_bytes + 1) / STATES_PER_STEP
    }

    pub(super) fn is_match(&self, text: &str) -> bool {
        self.parts.iter().all(|(regex, expected)| regex.is_match(text) == *expected)
    }
}

fn compile(source: &str, bytes_left: &mut usize) -> Result<Regex, &'static str> {
    let translated = pattern_dialect::translate(source);
    for limit in SIZE_LIMITS_BYTES {
        let cost = limit + source.len() * PARSE_COST;
        *bytes_left = bytes_left.checked_sub(cost).ok_or("the schema's patterns are too large together")?;
        match RegexBuilder::new(&translated).size_limit(limit).dfa_size_limit(limit).build() {
            Ok(regex) => return Ok(regex),
            Err(regex::Error::CompiledTooBig(_)) => {}
            Err(_) => return Err("it is not in ECMA-262 syntax"),
        }
    }
    Err("it is too large")
}
