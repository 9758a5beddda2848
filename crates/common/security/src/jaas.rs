//! Parses JAAS configuration as used by Kafka: `module required key="value" …;`.

mod file;
mod tokens;

use std::collections::BTreeMap;
use std::fmt;

pub use file::{JaasFile, JaasFileError, JaasSection, expand};
use tokens::{Token, Tokens, quote};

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

/// A JAAS syntax error. It never includes text from the input: with a misplaced quote or space, part of a
/// password is read as an option's name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JaasError {
    #[error("the login module is missing")]
    Empty,
    #[error("expected `required` after the login module")]
    Flag,
    #[error("an option has no value: write name=\"value\", with quotes")]
    Value,
    #[error("a quote is not closed")]
    Quote,
    #[error("the login module does not end with a semicolon")]
    End,
    #[error("it names more than one login module")]
    Several,
    #[error("expected a section, such as `KafkaServer {{`; comments start with //")]
    SectionStart,
    #[error("expected a login module, or `}};` to end the section")]
    SectionEnd,
    #[error("an earlier section has the same name")]
    DuplicateSection,
    #[error("${{…}} names a Java system property that is not set: add -Dname=value to KAFKA_OPTS")]
    Property,
}

impl LoginModule {
    /// Parses a JAAS configuration entry.
    ///
    /// # Errors
    /// The text is not exactly one module with its options.
    pub fn parse(text: &str) -> Result<Self, JaasError> {
        let mut tokens = Tokens::new(text);
        let Some(Token::Word(class)) = tokens.read()? else { return Err(JaasError::Empty) };
        let module = Self::read(class, &mut tokens, &Ok)?;
        if tokens.read()?.is_some() { Err(JaasError::Several) } else { Ok(module) }
    }

    /// Reads the flag, the options and the semicolon that follow `class`. Values pass through `expand`.
    fn read(
        class: String,
        tokens: &mut Tokens<'_>,
        expand: &dyn Fn(String) -> Result<String, JaasError>,
    ) -> Result<Self, JaasError> {
        let is_flag = |word: &str| {
            ["required", "requisite", "sufficient", "optional"]
                .iter()
                .any(|flag| flag.eq_ignore_ascii_case(word))
        };
        if !matches!(tokens.read()?, Some(Token::Word(word)) if is_flag(&word)) {
            return Err(JaasError::Flag);
        }
        let mut options = BTreeMap::new();
        loop {
            let name = match tokens.read()? {
                Some(Token::Punctuation(';')) => return Ok(Self { class, options }),
                Some(Token::Word(name)) => name,
                _ => return Err(JaasError::End),
            };
            if tokens.read()? != Some(Token::Punctuation('=')) {
                return Err(JaasError::Value);
            }
            let Some(Token::Word(value)) = tokens.read()? else { return Err(JaasError::Value) };
            options.insert(name, expand(value)?);
        }
    }

    /// Creates the module of PLAIN or of SCRAM, with these options.
    #[must_use]
    pub fn for_passwords(is_scram: bool, options: impl IntoIterator<Item = (String, String)>) -> Self {
        let class = if is_scram { SCRAM_MODULE } else { PLAIN_MODULE };
        Self { class: class.to_owned(), options: options.into_iter().collect() }
    }

    /// Formats the module as a value of `sasl.jaas.config`. The result includes the passwords.
    #[must_use]
    pub fn to_config_value(&self) -> String {
        let options = self.options.iter().map(|(name, value)| format!("{}={}", quote(name), quote(value)));
        format!("{} required {};", quote(&self.class), options.collect::<Vec<_>>().join(" "))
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

    /// Iterates over the names and values of all options.
    pub fn options(&self) -> impl Iterator<Item = (&str, &str)> {
        self.options.iter().map(|(name, value)| (name.as_str(), value.as_str()))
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
    fn escapes_are_those_of_java() {
        let module = LoginModule::parse(r#"a.B required "x y"="\101\477\b\q\\\"\n";"#).unwrap();
        assert_eq!(module.option("x y"), Some("A'7\x08q\\\"\n"));
        assert_eq!(LoginModule::parse(&module.to_config_value()), Ok(module));
    }

    #[test]
    fn errors_do_not_reveal_the_password() {
        for (text, error) in [
            ("", JaasError::Empty),
            ("a.B username=\"x\";", JaasError::Flag),
            ("a.B required username=;", JaasError::Value),
            ("a.B required username=\"x;", JaasError::Quote),
            ("a.B required username=\"x\"", JaasError::End),
            ("a.B required; a.C required;", JaasError::Several),
        ] {
            assert_eq!(LoginModule::parse(text), Err(error), "{text}");
        }
    }
}
