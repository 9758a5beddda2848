//! Lowers `like` and regular expressions.

use sqlparser::ast;

use super::calls::wrong_arguments;
use super::{Lowering, Scope};
use crate::Value;
use crate::expr::{Expr, Op, Pattern, PatternUse, functions};
use crate::sql::syntax::shorten;

/// Limit on the text of all regular expressions. Parsing `\pL` takes several KiB before any size limit applies.
const PATTERN_BYTES_MAX: usize = 8 << 10;

impl<'a> Lowering<'a> {
    /// Takes the text, the pattern, and optionally the escape character.
    pub(super) fn like(&self, mut operands: Vec<Expr>, ignores_all_case: bool) -> Result<Expr, String> {
        let is_character =
            |it: &Expr| matches!(it, Expr::Literal(Value::Text(text)) if text.chars().count() == 1);
        if !operands.get(2).is_none_or(is_character) {
            return Err("escape needs one character in single quotes".to_owned());
        }
        if ignores_all_case {
            operands =
                operands.into_iter().map(|it| self.named("lower", vec![it])).collect::<Result<_, _>>()?;
        }
        self.call(Op::Function(&functions::LIKE), operands)
    }

    pub(super) fn regex(
        &mut self,
        text: &'a ast::Expr,
        pattern: &'a ast::Expr,
        flags: &str,
        scope: Scope,
    ) -> Result<Expr, String> {
        let pattern = self.pattern(pattern, flags, scope)?;
        self.apply(Op::Regex(PatternUse::Test, pattern), &[text], scope)
    }

    /// `more` are the arguments after the pattern.
    pub(super) fn regex_call(
        &mut self,
        name: &str,
        [text, pattern]: [&'a ast::Expr; 2],
        more: &[&'a ast::Expr],
        scope: Scope,
    ) -> Result<Expr, String> {
        let mut constants = Vec::new();
        for argument in more {
            match self.lower(argument, scope)? {
                Expr::Literal(value) if !value.is_null() => constants.push(value),
                _ => return Err(format!("the arguments of {name}() after the pattern must be constants")),
            }
        }
        let own = usize::from(name != "regexp_matches").min(constants.len());
        let options = match &constants[own..] {
            [] => "".into(),
            [options] => options.varchar(),
            _ => return Err(wrong_arguments(name, more.len() + 2)),
        };
        if !options.chars().all(|option| "is".contains(option) || (option == 'g' && name == "regexp_replace"))
        {
            return Err(format!("the options of {name}() are i and s, and g for regexp_replace()"));
        }
        let flags: String = options
            .chars()
            .filter(|option| *option != 'g')
            .flat_map(|option| ['(', '?', option, ')'])
            .collect();
        let pattern = self.pattern(pattern, &flags, scope)?;
        let last = pattern.groups() - 1;
        let how = match (name, constants.first()) {
            ("regexp_matches", _) => PatternUse::Test,
            ("regexp_extract", group) => {
                let group = group.map_or(Some(0), |group| usize::try_from(group.whole().ok()?).ok());
                let wrong = || format!("the group of regexp_extract() must be a number from 0 to {last}");
                PatternUse::Capture(group.filter(|group| *group <= last).ok_or_else(wrong)?)
            }
            (_, Some(replacement)) => {
                let wrong =
                    || format!(r"a backslash in a replacement must start \\, or a group from \0 to \{last}");
                let template = template(&replacement.varchar(), last).ok_or_else(wrong)?;
                PatternUse::Replace { template, count: if options.contains('g') { usize::MAX } else { 1 } }
            }
            (_, None) => return Err(wrong_arguments(name, 2)),
        };
        self.apply(Op::Regex(how, pattern), &[text], scope)
    }

    fn pattern(&mut self, pattern: &'a ast::Expr, flags: &str, scope: Scope) -> Result<Pattern, String> {
        let Expr::Literal(Value::Text(pattern)) = self.lower(pattern, scope)? else {
            return Err("a regular expression must be a string in single quotes".to_owned());
        };
        self.pattern_bytes += pattern.len();
        if self.pattern_bytes > PATTERN_BYTES_MAX {
            return Err(format!("the regular expressions are longer than {} KiB", PATTERN_BYTES_MAX >> 10));
        }
        self.patterns
            .compile(&format!("{flags}{}", with_ascii_classes(&pattern)))
            .map_err(|error| shorten(&error))
    }
}

/// Limits `\d`, `\w`, `\s` and `\b` to ASCII, as DuckDB does, and makes `\<` and `\>` plain characters.
fn with_ascii_classes(pattern: &str) -> String {
    let mut translated = String::new();
    let mut chars = pattern.chars();
    while let Some(next) = chars.next() {
        match (next == '\\').then(|| chars.next()).flatten() {
            Some('d') => translated.push_str("[0-9]"),
            Some('D') => translated.push_str("[^0-9]"),
            Some('w') => translated.push_str("[0-9A-Za-z_]"),
            Some('W') => translated.push_str("[^0-9A-Za-z_]"),
            Some('s') => translated.push_str(r"[\t\n\f\r ]"),
            Some('S') => translated.push_str(r"[^\t\n\f\r ]"),
            Some('b') => translated.push_str(r"(?-u:\b)"),
            Some('B') => translated.push_str(r"(?-u:\B)"),
            Some(plain @ ('<' | '>')) => translated.push(plain),
            escaped => translated.extend(std::iter::once(next).chain(escaped)),
        }
    }
    translated
}

/// Translates DuckDB's `\1` to the `${1}` of the crate `regex`.
fn template(replacement: &str, last_group: usize) -> Option<String> {
    let mut template = String::new();
    let mut chars = replacement.chars();
    while let Some(next) = chars.next() {
        match next {
            '$' => template.push_str("$$"),
            '\\' => match chars.next()? {
                '\\' => template.push('\\'),
                digit if digit.to_digit(10)? as usize <= last_group => {
                    template.extend(['$', '{', digit, '}']);
                }
                _ => return None,
            },
            other => template.push(other),
        }
    }
    Some(template)
}
