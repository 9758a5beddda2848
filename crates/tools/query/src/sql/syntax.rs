//! Runs `sqlparser` within limits.

use std::cell::Cell;

use sqlparser::ast;
use sqlparser::dialect::{Dialect, Precedence};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, Tokenizer};

use super::tokens::{self, Source};

const NESTING_MAX: usize = 50;
/// The parser backtracks, which can take exponential time. A statement needs less than one attempt per token.
const ATTEMPTS_PER_TOKEN: usize = 4;
const MESSAGE_CHARS_MAX: usize = 200;

pub(super) fn parse(text: &str) -> Result<(Source, Box<ast::Query>), String> {
    let dialect = TopicDialect::default();
    let tokens = Tokenizer::new(&dialect, text).tokenize_with_location();
    let tokens = tokens.map_err(|error| syntax_error(&error.to_string()))?;
    let (source, tokens) = tokens::prepare(text, tokens)?;
    dialect.attempts_left.set(tokens.len() * ATTEMPTS_PER_TOKEN);
    let mut parser =
        Parser::new(&dialect).with_recursion_limit(NESTING_MAX).with_tokens_with_locations(tokens.clone());
    let query = parser.parse_query().and_then(|query| {
        while parser.consume_token(&Token::SemiColon) {}
        match parser.peek_token_ref() {
            next if next.token == Token::EOF => Ok(query),
            next => parser.expected_ref("the end of the statement", next),
        }
    });
    match query {
        Ok(query) => Ok((source, query)),
        Err(ParserError::RecursionLimitExceeded) => Err("the statement is nested too deeply".to_owned()),
        Err(ParserError::ParserError(message) | ParserError::TokenizerError(message)) => {
            Err(tokens::unsupported_near(&tokens, parser.index()).unwrap_or_else(|| syntax_error(&message)))
        }
    }
}

fn syntax_error(message: &str) -> String {
    let message = message
        .replacen("Expected:", "expected", 1)
        .replacen("found: EOF", "found the end of the statement", 1)
        .replacen("found:", "found", 1)
        .replacen("at Line:", "at line", 1)
        .replacen("Column:", "column", 1);
    format!("syntax error: {}", shorten(&message))
}

/// Shortens text of the statement for an error message.
pub(super) fn shorten(text: &str) -> String {
    match text.char_indices().nth(MESSAGE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[derive(Debug, Default)]
struct TopicDialect {
    attempts_left: Cell<usize>,
}

impl Dialect for TopicDialect {
    fn is_identifier_start(&self, c: char) -> bool {
        c.is_alphabetic() || matches!(c, '_' | '@')
    }

    fn is_identifier_part(&self, c: char) -> bool {
        c.is_alphanumeric() || matches!(c, '_' | '@' | '$')
    }

    fn supports_filter_during_aggregation(&self) -> bool {
        true
    }

    fn supports_lambda_functions(&self) -> bool {
        true
    }

    fn allow_extract_custom(&self) -> bool {
        true
    }

    fn get_next_precedence(&self, parser: &Parser<'_>) -> Option<Result<u8, ParserError>> {
        let precedence = match &parser.peek_token_ref().token {
            // `'a' || 1 + 2` adds first.
            Token::StringConcat => Precedence::PgOther,
            Token::CustomBinaryOperator(_) => Precedence::MulDivModOp,
            _ => return None,
        };
        Some(Ok(self.prec_value(precedence)))
    }

    fn parse_prefix(&self, _: &mut Parser<'_>) -> Option<Result<ast::Expr, ParserError>> {
        let left = self.attempts_left.get();
        self.attempts_left.set(left.saturating_sub(1));
        // The parser does not backtrack from this error.
        (left == 0).then_some(Err(ParserError::RecursionLimitExceeded))
    }
}
