//! Parses JAAS configuration as used by Kafka: `module required key="value" …;`.

use std::collections::BTreeMap;
use std::fmt;
use std::iter::Peekable;
use std::str::Chars;

const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
const BEARER_MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
/// Prefix of the [`PLAIN_MODULE`] options that define users.
const USER_PREFIX: &str = "user_";
/// Prefix of the [`BEARER_MODULE`] options that are sent with the token as SASL extensions.
const EXTENSION_PREFIX: &str = "extension_";

/// The login module named in `sasl.jaas.config`, with its options.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginModule {
    class: String,
    options: BTreeMap<String, String>,
}

/// A JAAS syntax error. It never includes an option's value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JaasError {
    #[error("the login module is missing")]
    Empty,
    #[error("expected `required` after the login module")]
    Flag,
    #[error("option {0} has no value: write {0}=\"…\"")]
    Value(String),
    #[error("a quote is not closed")]
    Quote,
    #[error("it does not end with a semicolon")]
    End,
    #[error("it names more than one login module")]
    Several,
}

#[derive(Debug, PartialEq, Eq)]
enum Token {
    Word(String),
    Punctuation(char),
}

impl LoginModule {
    /// Parses a JAAS configuration entry.
    ///
    /// # Errors
    /// The text is not exactly one module with its options.
    pub fn parse(text: &str) -> Result<Self, JaasError> {
        let mut tokens = tokens(text)?.into_iter();
        let Some(Token::Word(class)) = tokens.next() else { return Err(JaasError::Empty) };
        let is_flag = |word: &str| {
            ["required", "requisite", "sufficient", "optional"]
                .iter()
                .any(|flag| flag.eq_ignore_ascii_case(word))
        };
        if !matches!(tokens.next(), Some(Token::Word(word)) if is_flag(&word)) {
            return Err(JaasError::Flag);
        }
        let mut options = BTreeMap::new();
        loop {
            match tokens.next() {
                Some(Token::Punctuation(';')) => break,
                Some(Token::Word(key)) => match (tokens.next(), tokens.next()) {
                    (Some(Token::Punctuation('=')), Some(Token::Word(value))) => {
                        drop(options.insert(key, value));
                    }
                    _ => return Err(JaasError::Value(key)),
                },
                _ => return Err(JaasError::End),
            }
        }
        if tokens.next().is_some() { Err(JaasError::Several) } else { Ok(Self { class, options }) }
    }

    #[must_use]
    pub fn class(&self) -> &str {
        &self.class
    }

    #[must_use]
    pub fn is_plain(&self) -> bool {
        self.class == PLAIN_MODULE
    }

    #[must_use]
    pub fn is_scram(&self) -> bool {
        self.class == SCRAM_MODULE
    }

    #[must_use]
    pub fn is_bearer(&self) -> bool {
        self.class == BEARER_MODULE
    }

    /// Iterates over the SASL/PLAIN users and their passwords.
    pub fn users(&self) -> impl Iterator<Item = (&str, &str)> {
        self.options.iter().filter_map(|(key, value)| Some((key.strip_prefix(USER_PREFIX)?, value.as_str())))
    }

    #[must_use]
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(String::as_str)
    }

    /// Returns whether the user name and password are those of a delegation token.
    #[must_use]
    pub fn is_delegation_token(&self) -> bool {
        self.option("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Iterates over the SASL extensions that a client sends with its OAUTHBEARER token.
    pub fn extensions(&self) -> impl Iterator<Item = (&str, &str)> {
        self.options
            .iter()
            .filter_map(|(key, value)| Some((key.strip_prefix(EXTENSION_PREFIX)?, value.as_str())))
    }

    /// Returns the user name and password with which this node authenticates as a client.
    #[must_use]
    pub fn user_and_password(&self) -> Option<(&str, &str)> {
        Some((self.options.get("username")?, self.options.get("password")?))
    }
}

impl fmt::Debug for LoginModule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LoginModule").field("class", &self.class).finish_non_exhaustive()
    }
}

fn tokens(text: &str) -> Result<Vec<Token>, JaasError> {
    let mut tokens = Vec::new();
    let mut rest = text.chars().peekable();
    while let Some(&next) = rest.peek() {
        match next {
            '"' | '\'' => tokens.push(Token::Word(quoted(&mut rest)?)),
            '/' => skip_comment(&mut rest),
            _ if next.is_whitespace() => drop(rest.next()),
            _ if is_of_word(next) => {
                let mut word = String::new();
                while let Some(next) = rest.next_if(|next| is_of_word(*next)) {
                    word.push(next);
                }
                tokens.push(Token::Word(word));
            }
            _ => {
                rest.next();
                tokens.push(Token::Punctuation(next));
            }
        }
    }
    Ok(tokens)
}

fn is_of_word(sign: char) -> bool {
    sign.is_alphanumeric() || "._-$".contains(sign)
}

fn quoted(rest: &mut Peekable<Chars<'_>>) -> Result<String, JaasError> {
    let quote = rest.next();
    let mut text = String::new();
    loop {
        match rest.next() {
            None | Some('\n') => return Err(JaasError::Quote),
            end if end == quote => return Ok(text),
            Some('\\') => match rest.next() {
                None => return Err(JaasError::Quote),
                Some('n') => text.push('\n'),
                Some('t') => text.push('\t'),
                Some('r') => text.push('\r'),
                Some(other) => text.push(other),
            },
            Some(other) => text.push(other),
        }
    }
}

/// Skips a `//` comment, a `/* … */` comment or a lone slash.
fn skip_comment(rest: &mut Peekable<Chars<'_>>) {
    rest.next();
    if rest.next_if_eq(&'/').is_some() {
        rest.by_ref().take_while(|sign| *sign != '\n').for_each(drop);
    } else if rest.next_if_eq(&'*').is_some() {
        while let Some(sign) = rest.next() {
            if sign == '*' && rest.next_if_eq(&'/').is_some() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lines_of_kafka_s_documentation_are_understood() {
        let module = LoginModule::parse(
            "org.apache.kafka.common.security.plain.PlainLoginModule required\n  username=\"admin\"\n \
             password=\"admin-secret\" // the broker's own\n user_admin=\"admin-secret\" user_alice='a \\\"b\\\" c;';",
        );
        let module = module.unwrap();
        assert!(module.is_plain() && !module.is_scram());
        assert_eq!(module.user_and_password(), Some(("admin", "admin-secret")));
        assert_eq!(module.users().collect::<Vec<_>>(), [("admin", "admin-secret"), ("alice", "a \"b\" c;")]);
        assert!(!format!("{module:?}").contains("secret"));
        let scram = LoginModule::parse("org.apache.kafka.common.security.scram.ScramLoginModule required;");
        assert!(scram.is_ok_and(|module| module.is_scram() && module.user_and_password().is_none()));
    }

    #[test]
    fn errors_do_not_reveal_the_password() {
        for (text, error) in [
            ("", JaasError::Empty),
            ("a.B username=\"x\";", JaasError::Flag),
            ("a.B required username=;", JaasError::Value("username".to_owned())),
            ("a.B required username=\"x;", JaasError::Quote),
            ("a.B required username=\"x\"", JaasError::End),
            ("a.B required; a.C required;", JaasError::Several),
        ] {
            assert_eq!(LoginModule::parse(text), Err(error), "{text}");
        }
    }
}
