//! Regular expressions, matched by `jsonschema`'s linear-time engine.
//!
//! A backtracking engine cannot be bounded: its limit does not count the work inside lookarounds. The common use of lookaheads,
//! `^(?=a)(?!b)c`, is matched as the separate patterns `^a`, `^b` and `^c`.

use std::sync::OnceLock;

use jsonschema::{Draft, PatternOptions, Validator};
use serde_json::{Value, json};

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
pub(super) struct Patterns {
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
        &self.compile().0
    }

    pub(super) fn compiled_bytes(&self) -> usize {
        self.compile().1
    }

    fn compile(&self) -> &(Vec<Result<Pattern, String>>, usize) {
        self.compiled.get_or_init(|| {
            let mut bytes_left = TOTAL_BYTES_MAX;
            let compile = |source: &String| {
                Pattern::new(source, &mut bytes_left)
                    .map_err(|reason| format!("the pattern \"{source:.100}\" is not supported: {reason}"))
            };
            let patterns = self.sources.iter().map(compile).collect();
            (patterns, TOTAL_BYTES_MAX - bytes_left)
        })
    }
}

#[derive(Debug)]
pub(super) struct Pattern {
    /// The expressions, and whether each must match or must not.
    parts: Vec<(Validator, bool)>,
    width: usize,
}

impl Pattern {
    fn new(source: &str, bytes_left: &mut usize) -> Result<Self, String> {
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

    pub(super) fn is_match(&self, text: &Value) -> bool {
        self.parts.iter().all(|(validator, expected)| validator.is_valid(text) == *expected)
    }
}

fn compile(source: &str, bytes_left: &mut usize) -> Result<Validator, &'static str> {
    let source = pattern_dialect::to_ecma(source);
    // The library parses the pattern again for each of these escapes.
    let passes =
        1 + ["\\c", "\\0", "\\b"].iter().map(|escape| source.matches(escape).count()).sum::<usize>() / 8;
    let schema = json!({ "pattern": source });
    for limit in SIZE_LIMITS_BYTES {
        let cost = limit.saturating_add((source.len() * PARSE_COST).saturating_mul(passes));
        *bytes_left = bytes_left.checked_sub(cost).ok_or("the schema's patterns are too large together")?;
        let engine = PatternOptions::regex().size_limit(limit).dfa_size_limit(limit);
        let options = jsonschema::options().with_draft(Draft::Draft202012).with_pattern_options(engine);
        if let Ok(validator) = options.offline().build(&schema) {
            return Ok(validator);
        }
    }
    Err("it is too large, or not in ECMA-262 syntax")
}
