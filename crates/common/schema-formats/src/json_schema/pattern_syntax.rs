//! Scans a regular expression for its structure and its cost, without compiling it.
//!
//! Confluent accepts Java's syntax, so only what is wrong in every dialect is an error.

use std::ops::Range;

/// Maximum nesting of groups in a pattern that is compiled. The compiler is recursive.
const GROUP_DEPTH_MAX: usize = 32;

#[derive(Debug, Default)]
pub(super) struct Outline {
    /// Estimate of the automaton's states that can be active at once. Each byte of input may visit all of them.
    pub(super) width: usize,
    /// The lookahead groups that directly follow a leading `^`.
    pub(super) lookaheads: Vec<Range<usize>>,
    /// The construct that prevents matching in linear time.
    pub(super) unsupported: Option<&'static str>,
}

/// An open group, with the scanner's state before it.
struct Group {
    start: usize,
    width_before: usize,
    waived_before: usize,
    has_alternatives: bool,
}

#[derive(Default)]
struct Scanner<'a> {
    source: &'a str,
    position: usize,
    outline: Outline,
    groups: Vec<Group>,
    /// The width of what a quantifier would repeat. 0 if there is nothing.
    last_width: usize,
    follows_quantifier: bool,
    /// Whether everything since `^` has a fixed length, so that a repetition starts at one position only.
    is_fixed: bool,
    /// The width that `is_fixed` has saved in the innermost group. It counts after all if the group is quantified or has alternatives.
    waived: usize,
    has_alternatives: bool,
}

pub(super) fn scan(source: &str) -> Result<Outline, &'static str> {
    let mut scanner = Scanner { source, ..Scanner::default() };
    while let Some(character) = scanner.rest().chars().next() {
        scanner.position += character.len_utf8();
        scanner.step(character)?;
    }
    if !scanner.groups.is_empty() {
        return Err("a group is not closed");
    }
    if scanner.has_alternatives && !scanner.outline.lookaheads.is_empty() {
        scanner.outline.unsupported = Some("a lookahead in one of several alternatives");
    }
    Ok(scanner.outline)
}

impl<'a> Scanner<'a> {
    fn rest(&self) -> &'a str {
        &self.source[self.position..]
    }

    fn step(&mut self, character: char) -> Result<(), &'static str> {
        match character {
            '*' | '+' | '?' => return self.repeat(1, false),
            '{' => {
                if let Some((count, is_exact)) = self.counts() {
                    return self.repeat(count, is_exact);
                }
                self.atom();
            }
            '(' => self.open_group(),
            ')' => self.close_group()?,
            '|' => {
                match self.groups.last_mut() {
                    Some(group) => group.has_alternatives = true,
                    None => self.has_alternatives = true,
                }
                (self.last_width, self.is_fixed) = (0, false);
            }
            '^' => {
                self.atom();
                self.is_fixed = self.groups.is_empty();
            }
            '[' => self.class()?,
            '\\' => self.escape()?,
            _ => self.atom(),
        }
        self.follows_quantifier = false;
        Ok(())
    }

    fn atom(&mut self) {
        self.last_width = 1;
        self.outline.width = self.outline.width.saturating_add(1);
    }

    /// Consumes the rest of `{n}`, `{n,}` or `{n,m}`. Returns the larger count, and whether it is the only one.
    fn counts(&mut self) -> Option<(usize, bool)> {
        let rest = self.rest();
        let end = rest.find(|next: char| !next.is_ascii_digit() && next != ',' && !next.is_whitespace())?;
        let counts = rest[end..].starts_with('}').then_some(&rest[..end])?;
        let count = counts.split(',').filter_map(|count| count.trim().parse().ok()).max()?;
        self.position += end + 1;
        Some((count, !counts.contains(',')))
    }

    fn repeat(&mut self, count: usize, is_exact: bool) -> Result<(), &'static str> {
        if self.last_width == 0 {
            return Err("a quantifier has nothing to repeat");
        }
        if self.follows_quantifier {
            self.outline.unsupported = Some("a possessive or repeated quantifier");
        }
        let total = if self.is_fixed { &mut self.waived } else { &mut self.outline.width };
        *total = total.saturating_add(self.last_width.saturating_mul(count.saturating_sub(1)));
        self.position += usize::from(self.rest().starts_with('?'));
        self.is_fixed &= is_exact;
        self.follows_quantifier = true;
        Ok(())
    }

    fn open_group(&mut self) {
        self.groups.push(Group {
            start: self.position - 1,
            width_before: self.outline.width,
            waived_before: self.waived,
            has_alternatives: false,
        });
        (self.last_width, self.waived) = (0, 0);
        if self.groups.len() > GROUP_DEPTH_MAX {
            self.outline.unsupported = Some("too many nested groups");
        }
        let Some(kind) = self.rest().strip_prefix('?') else { return };
        self.position += 1;
        if kind.starts_with(['=', '!']) {
            if !self.is_leading(self.position - 2) {
                self.outline.unsupported = Some("a lookahead that does not directly follow a leading ^");
            }
        } else if kind.starts_with("<=") || kind.starts_with("<!") {
            self.outline.unsupported = Some("a lookbehind");
        } else if !kind.starts_with("P<") && !kind.trim_start_matches(['i', 's']).starts_with([':', ')', '<'])
        {
            self.outline.unsupported = Some("an atomic group, or a flag other than i and s");
        }
    }

    fn is_leading(&self, start: usize) -> bool {
        self.source.starts_with('^') && start == self.outline.lookaheads.last().map_or(1, |last| last.end)
    }

    fn close_group(&mut self) -> Result<(), &'static str> {
        let Group { start, width_before, waived_before, has_alternatives } =
            self.groups.pop().ok_or("a closing parenthesis has no opening one")?;
        let is_quantified = self.rest().starts_with(['*', '+', '?', '{']);
        if is_quantified || has_alternatives {
            self.outline.width = self.outline.width.saturating_add(self.waived);
            (self.waived, self.is_fixed) = (0, false);
        }
        self.waived = self.waived.saturating_add(waived_before);
        self.last_width = (self.outline.width - width_before).max(1);
        let group = &self.source[start..self.position];
        if (group.starts_with("(?=") || group.starts_with("(?!")) && self.is_leading(start) {
            self.outline.lookaheads.push(start..self.position);
            self.is_fixed = true;
            if is_quantified {
                self.outline.unsupported = Some("a repeated lookahead");
            }
        }
        Ok(())
    }

    fn class(&mut self) -> Result<(), &'static str> {
        let mut is_escaped = false;
        let end = self.rest().bytes().position(|byte| {
            let is_end = byte == b']' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            is_end
        });
        self.position += end.ok_or("a character class is not closed")? + 1;
        self.atom();
        Ok(())
    }

    fn escape(&mut self) -> Result<(), &'static str> {
        let escaped = self.rest().chars().next().ok_or("it ends with a backslash")?;
        self.position += escaped.len_utf8();
        let rest = self.rest();
        match escaped {
            '1'..='9' | 'k' => self.outline.unsupported = Some("a backreference"),
            'Q' => {
                self.outline.unsupported = Some("\\Q");
                self.position += rest.find("\\E").unwrap_or(rest.len());
            }
            'p' | 'P' | 'u' | 'x' if rest.starts_with('{') => {
                self.position += rest.find('}').ok_or("a brace is not closed")? + 1;
            }
            _ => {}
        }
        self.atom();
        Ok(())
    }
}
