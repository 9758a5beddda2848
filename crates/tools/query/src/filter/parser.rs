//! Parses tokens into an expression tree.

use client::now_ms;

use super::token::{Token, tokens};
use crate::Value;
use crate::expr::{Comparison, Expr, Op, Part, Paths, Patterns, Step, functions};
use crate::value::{from_json, relative_time, time_literal};

/// Maximum nesting depth of parentheses and `not`.
const DEPTH_MAX: usize = 64;

pub(super) fn parse(text: &str) -> Result<(Expr, Paths), String> {
    let mut parser = Parser { tokens: tokens(text)?, ..Parser::default() };
    let node = parser.or()?;
    match parser.tokens.get(parser.at) {
        None => Ok((condition(node), parser.fields)),
        Some(token) => Err(format!("unexpected {}", name(token))),
    }
}

#[derive(Default)]
struct Parser {
    tokens: Vec<Token>,
    at: usize,
    depth: usize,
    fields: Paths,
    patterns: Patterns,
}

impl Parser {
    /// Consumes the next token if it is one of `words`.
    fn takes(&mut self, words: &[&str]) -> bool {
        let is_match = match self.tokens.get(self.at) {
            Some(Token::Symbol(sign)) => words.contains(sign),
            Some(Token::Name(name)) => words.contains(&name.as_str()),
            Some(Token::Text(_) | Token::Number(_)) | None => false,
        };
        self.at += usize::from(is_match);
        is_match
    }

    fn next(&mut self) -> Option<Token> {
        let token = self.tokens.get(self.at).cloned();
        self.at += 1;
        token
    }

    fn or(&mut self) -> Result<Expr, String> {
        self.chain(Op::Or, &["or", "||"], Self::and)
    }

    fn and(&mut self) -> Result<Expr, String> {
        self.chain(Op::And, &["and", "&&"], Self::not)
    }

    /// Parses operands between `words` into one node, so that a long chain does not make the tree deep.
    fn chain(
        &mut self,
        op: Op,
        words: &[&str],
        operand: fn(&mut Self) -> Result<Expr, String>,
    ) -> Result<Expr, String> {
        let mut operands = vec![operand(self)?];
        while self.takes(words) {
            operands.push(operand(self)?);
        }
        Ok(match <[Expr; 1]>::try_from(operands) {
            Ok([only]) => only,
            Err(operands) => Expr::Call(op, operands.into_iter().map(condition).collect()),
        })
    }

    fn not(&mut self) -> Result<Expr, String> {
        if !self.takes(&["not", "!"]) {
            return self.compare();
        }
        self.within(|parser| Ok(Expr::Call(Op::Not, vec![condition(parser.not()?)])))
    }

    fn within(&mut self, part: impl FnOnce(&mut Self) -> Result<Expr, String>) -> Result<Expr, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("the expression is nested more than {DEPTH_MAX} levels deep"));
        }
        let node = part(self)?;
        self.depth -= 1;
        Ok(node)
    }

    fn compare(&mut self) -> Result<Expr, String> {
        let left = self.operand()?;
        if self.takes(&["matches"]) {
            return match self.next() {
                Some(Token::Text(pattern)) => {
                    Ok(Expr::Call(Op::Matches(self.patterns.compile(&pattern)?), vec![left]))
                }
                _ => Err("matches needs a regular expression in quotes".to_owned()),
            };
        }
        let signs = [
            ("==", Comparison::Equal),
            ("!=", Comparison::NotEqual),
            ("<=", Comparison::LessOrEqual),
            (">=", Comparison::GreaterOrEqual),
            ("<", Comparison::Less),
            (">", Comparison::Greater),
        ];
        let op = match signs.into_iter().find(|(sign, _)| self.takes(&[sign])) {
            Some((_, how)) => Op::Compare(how),
            None if self.takes(&["contains"]) => Op::Function(&functions::CONTAINS),
            None => return Ok(left),
        };
        let right = self.operand()?;
        let Op::Compare(how) = op else { return Ok(Expr::Call(op, vec![left, right])) };
        let left = with_time(left, how, &right)?;
        let right = with_time(right, how, &left)?;
        let operands = vec![left, right];
        // `== null` is SQL's `is null`.
        Ok(match (how, operands.contains(&Expr::Literal(Value::Null))) {
            (Comparison::Equal, true) => Expr::Call(Op::Same, operands),
            (Comparison::NotEqual, true) => Expr::Call(Op::Not, vec![Expr::Call(Op::Same, operands)]),
            _ => Expr::Call(op, operands),
        })
    }

    fn operand(&mut self) -> Result<Expr, String> {
        match self.next() {
            Some(Token::Symbol("(")) => {
                let node = self.within(Self::or)?;
                if self.takes(&[")"]) { Ok(node) } else { Err("unclosed (".to_owned()) }
            }
            Some(Token::Text(text)) => Ok(Expr::Literal(Value::text(text))),
            Some(Token::Number(number)) => Ok(Expr::Literal(from_json::number(&number).into_owned())),
            Some(Token::Name(name)) => match name.as_str() {
                "true" => Ok(Expr::Literal(Value::Bool(true))),
                "false" => Ok(Expr::Literal(Value::Bool(false))),
                "null" => Ok(Expr::Literal(Value::Null)),
                name => self.path(name),
            },
            Some(token) => Err(format!("unexpected {}", name(&token))),
            None => Err("unexpected end of the expression".to_owned()),
        }
    }

    fn path(&mut self, root: &str) -> Result<Expr, String> {
        let root = match root {
            "key" => Part::Key,
            "value" => Part::Value,
            "raw" => match (self.takes(&["."]), self.next()) {
                (true, Some(Token::Name(name))) if name == "key" => Part::RawKey,
                (true, Some(Token::Name(name))) if name == "value" => Part::RawValue,
                _ => return Err("expected raw.key or raw.value".to_owned()),
            },
            "header" | "headers" => Part::Headers,
            "topic" => Part::Topic,
            "partition" => Part::Partition,
            "offset" => Part::Offset,
            "timestamp" => Part::Time,
            other => {
                return Err(format!(
                    "{other:?} is not a record field: expected key, value, header.NAME, topic, partition, offset or \
                     timestamp; put strings in quotes"
                ));
            }
        };
        let mut steps = Vec::new();
        loop {
            if self.takes(&["."]) {
                match self.next() {
                    Some(Token::Name(name) | Token::Text(name)) => steps.push(Step::Field(name)),
                    _ => return Err("expected a field name after .".to_owned()),
                }
            } else if self.takes(&["["]) {
                let step = match self.next() {
                    Some(Token::Text(name)) => Some(Step::Field(name)),
                    Some(Token::Number(index)) => index.parse().ok().map(Step::Index),
                    _ => None,
                };
                steps.push(step.ok_or("expected a number or a quoted name after [")?);
                if !self.takes(&["]"]) {
                    return Err("unclosed [".to_owned());
                }
            } else if root == Part::Headers && !matches!(steps.first(), Some(Step::Field(_))) {
                return Ok(Expr::Literal(Value::Null));
            } else {
                return Ok(Expr::path(Expr::Part(root), &steps, &mut self.fields));
            }
        }
    }
}

/// Makes a bare operand a test of its presence.
fn condition(node: Expr) -> Expr {
    match node {
        Expr::Call(ref op, _) if !matches!(op, Op::Path(..)) => node,
        _ => Expr::Call(Op::Exists, vec![node]),
    }
}

/// Parses a string literal as a time if it is compared with the timestamp, or is one such as `5m ago`.
fn with_time(node: Expr, how: Comparison, other: &Expr) -> Result<Expr, String> {
    match (&node, other) {
        (Expr::Literal(Value::Text(text)), Expr::Part(Part::Time)) => {
            time_literal(text, now_ms()).map(Expr::Literal)
        }
        (Expr::Literal(Value::Text(text)), _) if !how.is_equality() => {
            Ok(relative_time(text, now_ms()).map_or(node, Expr::Literal))
        }
        _ => Ok(node),
    }
}

fn name(token: &Token) -> String {
    match token {
        Token::Name(text) | Token::Number(text) => text.clone(),
        Token::Text(text) => format!("{text:?}"),
        Token::Symbol(sign) => (*sign).to_owned(),
    }
}
