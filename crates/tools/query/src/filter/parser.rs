//! Parses tokens into an expression tree.

use client::now_ms;
use regex::Regex;
use serde_json::Value;

use super::token::{Token, tokens};
use super::{Comparison, Node, Root, Step};
use crate::time::parse_time;

/// Maximum nesting depth of parentheses and `not`.
const DEPTH_MAX: usize = 64;

pub(super) fn parse(text: &str) -> Result<Node, String> {
    let mut parser = Parser { tokens: tokens(text)?, at: 0, depth: 0 };
    let node = parser.or()?;
    match parser.tokens.get(parser.at) {
        None => Ok(node),
        Some(token) => Err(format!("unexpected {}", name(token))),
    }
}

struct Parser {
    tokens: Vec<Token>,
    at: usize,
    depth: usize,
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

    fn or(&mut self) -> Result<Node, String> {
        let mut node = self.and()?;
        while self.takes(&["or", "||"]) {
            node = Node::Or(Box::new(node), Box::new(self.and()?));
        }
        Ok(node)
    }

    fn and(&mut self) -> Result<Node, String> {
        let mut node = self.not()?;
        while self.takes(&["and", "&&"]) {
            node = Node::And(Box::new(node), Box::new(self.not()?));
        }
        Ok(node)
    }

    fn not(&mut self) -> Result<Node, String> {
        if !self.takes(&["not", "!"]) {
            return self.compare();
        }
        self.within(|parser| Ok(Node::Not(Box::new(parser.not()?))))
    }

    fn within(&mut self, part: impl FnOnce(&mut Self) -> Result<Node, String>) -> Result<Node, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("the expression is nested more than {DEPTH_MAX} levels deep"));
        }
        let node = part(self)?;
        self.depth -= 1;
        Ok(node)
    }

    fn compare(&mut self) -> Result<Node, String> {
        let left = self.operand()?;
        if self.takes(&["matches"]) {
            return match self.next() {
                Some(Token::Text(pattern)) => {
                    let pattern = Regex::new(&pattern).map_err(|error| error.to_string())?;
                    Ok(Node::Matches(Box::new(left), pattern))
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
            ("contains", Comparison::Contains),
        ];
        let Some((_, how)) = signs.into_iter().find(|(sign, _)| self.takes(&[sign])) else { return Ok(left) };
        let right = self.operand()?;
        let (left, right) = (with_time(left, &right)?, right);
        let right = with_time(right, &left)?;
        Ok(Node::Compare(Box::new(left), how, Box::new(right)))
    }

    fn operand(&mut self) -> Result<Node, String> {
        match self.next() {
            Some(Token::Symbol("(")) => {
                let node = self.within(Self::or)?;
                if self.takes(&[")"]) { Ok(node) } else { Err("unclosed (".to_owned()) }
            }
            Some(Token::Text(text)) => Ok(Node::Literal(text.into())),
            Some(Token::Number(number)) => Ok(Node::Literal(number.into())),
            Some(Token::Name(name)) => match name.as_str() {
                "true" => Ok(Node::Literal(true.into())),
                "false" => Ok(Node::Literal(false.into())),
                "null" => Ok(Node::Literal(Value::Null)),
                name => self.path(name),
            },
            Some(token) => Err(format!("unexpected {}", name(&token))),
            None => Err("unexpected end of the expression".to_owned()),
        }
    }

    fn path(&mut self, root: &str) -> Result<Node, String> {
        let root = match root {
            "key" => Root::Key,
            "value" => Root::Value,
            "header" | "headers" => Root::Header,
            "topic" => Root::Topic,
            "partition" => Root::Partition,
            "offset" => Root::Offset,
            "timestamp" => Root::Timestamp,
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
                    Some(Token::Number(index)) => {
                        index.as_u64().and_then(|index| usize::try_from(index).ok()).map(Step::Index)
                    }
                    _ => None,
                };
                steps.push(step.ok_or("expected a number or a quoted name after [")?);
                if !self.takes(&["]"]) {
                    return Err("unclosed [".to_owned());
                }
            } else {
                return Ok(Node::Path(root, steps));
            }
        }
    }
}

/// Parses a string literal as a time, such as `5m ago`, if it is compared with the timestamp.
fn with_time(node: Node, other: &Node) -> Result<Node, String> {
    match (&node, other) {
        (Node::Literal(Value::String(text)), Node::Path(Root::Timestamp, _)) => {
            parse_time(text, now_ms()).map(|ms| Node::Literal(ms.into()))
        }
        _ => Ok(node),
    }
}

fn name(token: &Token) -> String {
    match token {
        Token::Name(text) => text.clone(),
        Token::Text(text) => format!("{text:?}"),
        Token::Number(number) => number.to_string(),
        Token::Symbol(sign) => (*sign).to_owned(),
    }
}
