//! Translates RE2 pattern syntax to that of the `regex` crate. Both match in linear time and agree on most of
//! the syntax they accept. This module handles the differences.
//!
//! | RE2 | here |
//! |---|---|
//! | `\Q…\E`, `\07`, `\123`, `{` that begins no repetition | rewritten |
//! | `\w`, `\d`, `\s` | match ASCII only |
//! | `[a&&b]`, `[a--b]`, `[a~~b]`, `[[a]` | match the literal characters |
//! | `a++`, `a{2}{3}`, `a{1001}`, `\C`, `(?x)`, an unbalanced parenthesis | rejected |

use std::iter::Peekable;
use std::str::Chars;

/// The same limit as in RE2.
const REPETITIONS_MAX: u32 = 1_000;

/// Returns the pattern in `regex` syntax.
///
/// # Errors
/// The reason why the pattern is invalid.
pub(super) fn translate(pattern: &str) -> Result<String, String> {
    let mut translation =
        Translation { rest: pattern.chars().peekable(), out: String::with_capacity(pattern.len() + 8) };
    translation.run()?;
    Ok(translation.out)
}

struct Translation<'a> {
    rest: Peekable<Chars<'a>>,
    out: String,
}

impl Translation<'_> {
    fn run(&mut self) -> Result<(), String> {
        let mut depth = 0usize;
        let mut was_repetition = false;
        while let Some(next) = self.rest.next() {
            let is_repetition = match next {
                '*' | '+' | '?' => {
                    self.out.push(next);
                    true
                }
                '{' => self.braces()?,
                _ => false,
            };
            if is_repetition {
                if was_repetition {
                    return Err("invalid nested repetition operator".to_owned());
                }
                // A non-greedy repetition.
                if self.rest.next_if_eq(&'?').is_some() {
                    self.out.push('?');
                }
            }
            was_repetition = is_repetition;
            match next {
                '*' | '+' | '?' | '{' => {}
                '\\' => self.escape()?,
                '[' => self.class()?,
                '(' => {
                    depth += 1;
                    self.out.push('(');
                    self.flags()?;
                }
                ')' => {
                    depth = depth.checked_sub(1).ok_or_else(|| "unexpected )".to_owned())?;
                    self.out.push(')');
                }
                other => self.out.push(other),
            }
        }
        if depth > 0 { Err("missing closing )".to_owned()) } else { Ok(()) }
    }

    /// Translates the text after a `{` and returns whether it is a repetition. Otherwise the brace is a
    /// literal.
    fn braces(&mut self) -> Result<bool, String> {
        let inside: String = self.rest.clone().take_while(|next| *next != '}').collect();
        let is_closed = self.rest.clone().any(|next| next == '}');
        let (min, max) = inside.split_once(',').unwrap_or((&inside, &inside));
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        if !is_closed || !is_number(min) || !(max.is_empty() || is_number(max)) {
            self.out.push_str("\\{");
            return Ok(false);
        }
        let count = |text: &str| text.parse::<u32>().ok().filter(|count| *count <= REPETITIONS_MAX);
        if count(min).is_none() || (!max.is_empty() && count(max).is_none()) {
            return Err(format!("invalid repeat count: `{{{inside}}}`"));
        }
        self.out.push('{');
        self.out.push_str(&inside);
        self.out.push('}');
        self.rest.by_ref().take(inside.len() + 1).for_each(drop);
        Ok(true)
    }

    /// Checks the flags or group name after a `(`. RE2 supports fewer of them than `regex`.
    fn flags(&mut self) -> Result<(), String> {
        if self.rest.next_if_eq(&'?').is_none() {
            return Ok(());
        }
        self.out.push('?');
        let next = self.rest.clone().find(|next| !matches!(next, 'i' | 'm' | 's' | 'U' | '-'));
        match next {
            Some(':' | ')') => Ok(()),
            Some('P' | '<') if matches!(self.rest.peek(), Some('P' | '<')) => Ok(()),
            _ => Err("invalid or unsupported Perl syntax".to_owned()),
        }
    }

    /// Translates the text after a `\`, inside or outside a character class.
    fn escape(&mut self) -> Result<(), String> {
        match self.rest.next() {
            None => return Err("trailing \\ at end of expression".to_owned()),
            Some('Q') => self.quoted(),
            Some('C') => return Err("invalid escape sequence: `\\C`".to_owned()),
            Some(digit @ '0'..='7') => {
                let is_octal = |next: &char| matches!(next, '0'..='7');
                if digit != '0' && !self.rest.peek().is_some_and(is_octal) {
                    return Err(format!("invalid escape sequence: `\\{digit}`"));
                }
                let mut value = digit.to_digit(8).unwrap_or(0);
                for _ in 0..2 {
                    let Some(next) = self.rest.next_if(is_octal) else { break };
                    value = value * 8 + next.to_digit(8).unwrap_or(0);
                }
                self.out.push_str(&format!("\\x{{{value:x}}}"));
            }
            Some('w') => self.out.push_str("[0-9A-Za-z_]"),
            Some('W') => self.out.push_str("[^0-9A-Za-z_]"),
            Some('d') => self.out.push_str("[0-9]"),
            Some('D') => self.out.push_str("[^0-9]"),
            Some('s') => self.out.push_str("[\\t\\n\\f\\r ]"),
            Some('S') => self.out.push_str("[^\\t\\n\\f\\r ]"),
            // Wrap it in its own class, so that it is not parsed as the start of a range before a `-`.
            Some(kind @ ('p' | 'P')) => {
                self.out.push_str("[\\");
                self.out.push(kind);
                self.name();
                self.out.push(']');
            }
            Some(other) => {
                self.out.push('\\');
                self.out.push(other);
                if other == 'x' {
                    self.name();
                }
            }
        }
        Ok(())
    }

    /// Copies the argument of `\p` or `\x`: one character, or text in braces.
    fn name(&mut self) {
        let is_braced = self.rest.peek() == Some(&'{');
        for next in self.rest.by_ref() {
            self.out.push(next);
            if !is_braced || next == '}' {
                return;
            }
        }
    }

    fn quoted(&mut self) {
        while let Some(next) = self.rest.next() {
            if next == '\\' && self.rest.next_if_eq(&'E').is_some() {
                return;
            }
            self.out.push_str(&regex::escape(next.encode_utf8(&mut [0; 4])));
        }
    }

    /// Translates a character class, from after its `[` to its `]`.
    fn class(&mut self) -> Result<(), String> {
        self.out.push('[');
        if self.rest.next_if_eq(&'^').is_some() {
            self.out.push('^');
        }
        let mut is_first = true;
        while let Some(next) = self.rest.next() {
            match next {
                ']' if !is_first => {
                    self.out.push(']');
                    return Ok(());
                }
                '\\' => self.escape()?,
                // [:alpha:]
                '[' if self.rest.peek() == Some(&':') => {
                    self.out.push('[');
                    for next in self.rest.by_ref() {
                        self.out.push(next);
                        if next == ']' {
                            break;
                        }
                    }
                }
                '&' | '~' | '[' | ']' => {
                    self.out.push('\\');
                    self.out.push(next);
                }
                '-' if self.rest.peek() == Some(&'-') => self.out.push_str("\\-"),
                other => self.out.push(other),
            }
            is_first = false;
        }
        Err("missing closing ]".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use regex::Regex;

    use super::*;

    fn matches(pattern: &str, text: &str) -> bool {
        Regex::new(&format!(r"\A(?:{})\z", translate(pattern).unwrap())).unwrap().is_match(text)
    }

    #[test]
    fn what_both_know_is_the_same() {
        for (pattern, text) in [
            ("orders-.*", "orders-eu"),
            ("a{2,3}b{2}c{1,}", "aabbccc"),
            ("[a-c]+?", "abc"),
            ("(?i)ABC", "abc"),
            ("(?P<x>a)(?<y>b)(?:c)(?i:D)", "abcd"),
            ("[[:alpha:]]+", "abc"),
            ("\\pN\\d[^a]", "12b"),
            ("a|b", "b"),
            ("", ""),
        ] {
            assert!(matches(pattern, text), "{pattern} {text}");
        }
    }

    #[test]
    fn what_only_re2_knows_is_written_otherwise() {
        for (pattern, text) in [
            ("\\Qa.b\\E+", "a.bb"),
            ("\\Q.*", ".*"),
            ("\\141\\07?", "a"),
            ("a{,3}", "a{,3}"),
            ("{", "{"),
            ("[a&&b]+", "a&b"),
            ("[[a]+", "[a"),
            ("[]a]+", "]a"),
            ("[a~~b]+", "~b"),
            ("[\\w-.]+", "a-b.c"),
            ("\\p{L}+\\x{2D}\\x41", "ab-A"),
            ("[\\pL-]+", "a-b"),
            ("team-\\w{1,30}\\s\\S\\D", "team-abc xy"),
        ] {
            assert!(matches(pattern, text), "{pattern} {text}");
        }
        assert!(!matches("a.b", "xa.b"));
    }

    #[test]
    fn what_re2_refuses_is_refused() {
        for pattern in
            ["a++", "a**", "a{2}{3}", "a{1001}", "(?x)a", "\\C", "\\1", "a)|(b", "(a", "[a", "a\\", "(?=a)"]
        {
            assert!(translate(pattern).is_err(), "{pattern}");
        }
    }
}
