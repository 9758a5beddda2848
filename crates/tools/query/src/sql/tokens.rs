//! Prepares a statement's tokens for `sqlparser`.
//!
//! Only the words of our grammar stay keywords. So fields may be named `user`, `value` or `key`, and the rest of
//! the parser's large grammar is out of reach.

use model::clamp;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Location, Token, TokenWithSpan};

const TOKENS_MAX: usize = 16_384;

const KEYWORDS: &str = "select distinct all on as from where group by having order asc desc nulls first last limit \
    offset and or not is null true false in between like ilike escape regexp rlike case when then else end cast \
    try_cast extract filter interval timestamp timestamptz date double precision current_timestamp current_date millisecond \
    milliseconds second seconds minute minutes hour hours day days week weeks month months quarter year years";

/// Words that explain a syntax error near them, and the features that they stand for.
const UNSUPPORTED: [(&str, &str); 8] = [
    ("join", "a join"),
    ("union intersect except", "combining queries"),
    ("over window qualify", "a window function"),
    ("with", "a with clause"),
    ("exists lateral", "a subquery"),
    ("top fetch", "this form of limit"),
    ("similar glob match", "this form of like or regexp"),
    ("into collate within for tablesample pivot unpivot prewhere connect grouping using xor", "this clause"),
];

pub(super) fn unsupported(feature: &str) -> String {
    let hint = match feature {
        "a join" | "a subquery" => {
            ": make the topic a table with `ottla table enable`, and query that with DuckDB"
        }
        "within group" => ": write quantile_cont(x, 0.95) or quantile_disc(x, 0.95)",
        _ => "",
    };
    format!("{feature} is not supported{hint}")
}

/// The `from` clause.
#[derive(Debug)]
pub(super) struct Source {
    pub(super) topic: String,
    pub(super) is_latest: bool,
}

/// Returns the source, and the tokens with one quoted name in its place.
pub(super) fn prepare(
    text: &str,
    mut tokens: Vec<TokenWithSpan>,
) -> Result<(Source, Vec<TokenWithSpan>), String> {
    let comments =
        tokens.iter().filter(|it| matches!(it.token, Token::Whitespace(_))).map(|it| it.span.start);
    let gaps: Vec<Location> = comments.collect();
    tokens.retain(|it| !matches!(it.token, Token::Whitespace(_)));
    if tokens.len() > TOKENS_MAX {
        return Err(format!("the statement has more than {TOKENS_MAX} words and symbols"));
    }
    if !is_word(&tokens, 0, "select") {
        let other = || "expected a select statement, such as: select count(*) from orders".to_owned();
        return Err(unsupported_near(&tokens, 0)
            .filter(|_| is_word(&tokens, 0, "with"))
            .unwrap_or_else(other));
    }
    normalize(&mut tokens);
    let source = take_source(text, &gaps, &mut tokens);
    for at in 1..tokens.len() {
        if is_word(&tokens, at, "select") {
            return Err(unsupported_near(&tokens[..at], at).unwrap_or_else(|| match tokens[at - 1].token {
                Token::SemiColon => "expected only one statement".to_owned(),
                _ => unsupported("a subquery"),
            }));
        }
        // The parser would take these for an alias.
        if is_word(&tokens, at, "isnull notnull") {
            return Err(format!("{} is not supported: write is null or is not null", tokens[at].token));
        }
        let next = tokens.get(at + 1).map(|it| &it.token);
        let has_literal = matches!(next, Some(Token::SingleQuotedString(_) | Token::Number(..)));
        let is_keyword = is_word(&tokens, at, KEYWORDS) && (has_literal || !is_word(&tokens, at, "interval"))
            || is_word(&tokens, at, "any") && next == Some(&Token::LParen)
            || (0..3).any(|before| are_words(&tokens, at.wrapping_sub(before), &["at", "time", "zone"]));
        if let (Token::Word(word), false) = (&mut tokens[at].token, is_keyword) {
            word.keyword = Keyword::NoKeyword;
        }
    }
    Ok((source?, tokens))
}

/// Replaces `cross join unnest` with `, unnest`, `lambda x:` with `x ->`, and two slashes with one operator.
fn normalize(tokens: &mut Vec<TokenWithSpan>) {
    for at in (0..tokens.len()).rev() {
        if are_words(tokens, at, &["cross", "join", "unnest"]) {
            tokens[at + 1].token = Token::Comma;
            tokens.remove(at);
        } else if let [first, second, ..] = &mut tokens[at..]
            && first.token == Token::Div
            && second.token == Token::Div
            && first.span.end == second.span.start
        {
            second.token = Token::CustomBinaryOperator("//".to_owned());
            tokens.remove(at);
        } else if is_word(tokens, at, "lambda")
            && tokens.get(at + 2).is_some_and(|it| it.token == Token::Colon)
        {
            tokens[at + 2].token = Token::Arrow;
            tokens.remove(at);
        }
    }
}

fn are_words(tokens: &[TokenWithSpan], first: usize, words: &[&str]) -> bool {
    words.iter().enumerate().all(|(index, word)| is_word(tokens, first.saturating_add(index), word))
}

/// Names an unsupported feature whose word is at most two tokens away from `at`.
pub(super) fn unsupported_near(tokens: &[TokenWithSpan], at: usize) -> Option<String> {
    (at.saturating_sub(2)..=at + 2).find_map(|at| {
        let (_, feature) = UNSUPPORTED.iter().find(|(words, _)| is_word(tokens, at, words))?;
        Some(format!("{feature} ({}) is not supported", tokens[at].token))
    })
}

/// Returns whether a token is one of `words`, and is neither quoted nor a part of a dotted name.
fn is_word(tokens: &[TokenWithSpan], at: usize, words: &str) -> bool {
    let token = |at: usize| tokens.get(at).map(|it| &it.token);
    let Some(Token::Word(word)) = token(at) else { return false };
    word.quote_style.is_none()
        && ![token(at.wrapping_sub(1)), token(at + 1)].contains(&Some(&Token::Period))
        && words.split(' ').any(|known| known.eq_ignore_ascii_case(&word.value))
}

/// Replaces `TOPIC` or `latest(TOPIC)`. `gaps` are the starts of white space and comments.
fn take_source(text: &str, gaps: &[Location], tokens: &mut Vec<TokenWithSpan>) -> Result<Source, String> {
    let mut depth = 0;
    let from = (1..tokens.len()).find(|at| {
        depth +=
            i32::from(tokens[*at].token == Token::LParen) - i32::from(tokens[*at].token == Token::RParen);
        depth == 0 && is_word(tokens, *at, "from") && !is_word(tokens, at - 1, "distinct")
    });
    let start = from.ok_or("the statement has no topic: add from TOPIC")? + 1;
    let is_at = |at: usize, token: Token| tokens.get(at).is_some_and(|it| it.token == token);
    let is_latest = is_word(tokens, start, "latest") && is_at(start + 1, Token::LParen);
    let name_at = if is_latest { start + 2 } else { start };
    let (topic, count) = topic_name(text, gaps, tokens.get(name_at..).unwrap_or_default())?;
    if is_latest && !is_at(name_at + count, Token::RParen) {
        return Err("expected ) after the topic of latest(".to_owned());
    }
    let span = tokens[start].span;
    let name = TokenWithSpan::new(Token::make_word(&topic, Some('"')), span);
    tokens.splice(start..name_at + count + usize::from(is_latest), [name]);
    Ok(Source { topic, is_latest })
}

/// Returns the topic that the tokens start with, and their number. An unquoted name is read from the text,
/// because `orders-2.v1` is several tokens.
fn topic_name(text: &str, gaps: &[Location], tokens: &[TokenWithSpan]) -> Result<(String, usize), String> {
    let missing = || "expected a topic name after from".to_owned();
    let first = tokens.first().ok_or_else(missing)?;
    let (name, count) = match &first.token {
        Token::SingleQuotedString(name) => (name.clone(), 1),
        Token::Word(word) if word.quote_style.is_some() => (word.value.clone(), 1),
        _ => {
            let start = first.span.start;
            let index = |number: u64| clamp::size(number).saturating_sub(1);
            let line = text.split('\n').nth(index(start.line)).unwrap_or_default();
            let is_legal = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
            let name: String = line.chars().skip(index(start.column)).take_while(is_legal).collect();
            let end = Location::new(start.line, start.column + name.len() as u64);
            let count = tokens.iter().take_while(|it| it.span.start < end).count();
            // `--` starts a comment, which has swallowed the rest of the line.
            let has_comment = gaps.iter().any(|gap| (start..end).contains(gap));
            if has_comment || tokens[..count].last().is_some_and(|it| it.span.end != end) {
                return Err("put the topic name in double quotes".to_owned());
            }
            (name, count)
        }
    };
    if name.is_empty() { Err(missing()) } else { Ok((name, count)) }
}
