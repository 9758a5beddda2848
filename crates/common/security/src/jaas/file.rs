//! Parses a JAAS file: named sections, each with any number of login modules.
//!
//! ```text
//! KafkaServer {
//!     module required key="value" …;
//! };
//! ```

use std::collections::BTreeMap;

use super::tokens::{Token, Tokens};
use super::{BEARER_MODULE, JaasError, LoginModule, PLAIN_MODULE, SCRAM_MODULE};

/// Sun's and IBM's Kerberos modules differ only in their package.
const KERBEROS_MODULE_SUFFIX: &str = ".security.auth.module.Krb5LoginModule";

/// The sections of a JAAS file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JaasFile {
    sections: BTreeMap<String, JaasSection>,
}

/// One section, such as `KafkaServer`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JaasSection {
    line: usize,
    /// The modules in file order, each with the line on which it starts.
    modules: Vec<(usize, LoginModule)>,
}

/// An error in a JAAS file. It never includes text from the file, which might be part of a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {error}")]
pub struct JaasFileError {
    pub line: usize,
    pub error: JaasError,
}

/// Looks up a Java system property.
type PropertyLookup<'a> = &'a dyn Fn(&str) -> Option<String>;

impl JaasFile {
    /// Parses a file. As in Java, `${name}` in an option's value is replaced by that system property.
    ///
    /// # Errors
    /// The syntax is invalid, a section appears twice, or a property is not defined.
    pub fn parse(text: &str, property: PropertyLookup<'_>) -> Result<Self, JaasFileError> {
        let mut tokens = Tokens::new(text);
        let sections = read_sections(&mut tokens, property);
        sections
            .map(|sections| Self { sections })
            .map_err(|error| JaasFileError { line: tokens.line(), error })
    }

    /// Returns the named section. As in Java, a section without modules counts as missing.
    #[must_use]
    pub fn section(&self, name: &str) -> Option<&JaasSection> {
        self.sections.get(name).filter(|section| !section.modules.is_empty())
    }
}

impl JaasSection {
    /// Returns the line on which the section starts.
    #[must_use]
    pub fn line(&self) -> usize {
        self.line
    }

    /// Returns the line and class of the first module that belongs to none of Kafka's SASL mechanisms.
    #[must_use]
    pub fn custom_module(&self) -> Option<(usize, &str)> {
        let is_built_in = |module: &LoginModule| {
            ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER", "GSSAPI"].iter().any(|name| serves(module, name))
        };
        self.modules
            .iter()
            .find(|(_, module)| !is_built_in(module))
            .map(|(line, module)| (*line, module.class()))
    }

    /// Combines the modules of the named SASL mechanism into one. The first module that sets an option wins.
    ///
    /// Kafka takes `username` and `password` from the first PLAIN or SCRAM module that has them, whichever of
    /// the two mechanisms it uses. Doing the same keeps a node's principal unchanged.
    #[must_use]
    pub fn module(&self, mechanism: &str) -> Option<LoginModule> {
        let modules = || self.modules.iter().map(|(_, module)| module);
        let has_password = |module: &LoginModule| module.is_plain() || module.is_scram();
        let mut matching = modules().filter(|module| serves(module, mechanism));
        let mut combined = matching.next()?.clone();
        for (name, value) in matching.flat_map(|module| &module.options) {
            combined.options.entry(name.clone()).or_insert_with(|| value.clone());
        }
        let credentials =
            modules().filter(|module| has_password(module)).find_map(LoginModule::user_and_password);
        if let Some((user, password)) = credentials.filter(|_| has_password(&combined)) {
            combined.options.insert("username".to_owned(), user.to_owned());
            combined.options.insert("password".to_owned(), password.to_owned());
        }
        Some(combined)
    }
}

fn serves(module: &LoginModule, mechanism: &str) -> bool {
    match mechanism {
        "PLAIN" => module.class == PLAIN_MODULE,
        "OAUTHBEARER" => module.class == BEARER_MODULE,
        "GSSAPI" => matches!(module.class.strip_suffix(KERBEROS_MODULE_SUFFIX), Some("com.sun" | "com.ibm")),
        _ => mechanism.starts_with("SCRAM-") && module.class == SCRAM_MODULE,
    }
}

fn read_sections(
    tokens: &mut Tokens<'_>,
    property: PropertyLookup<'_>,
) -> Result<BTreeMap<String, JaasSection>, JaasError> {
    let mut sections = BTreeMap::new();
    while let Some(first) = tokens.read()? {
        let line = tokens.line();
        let Token::Word(name) = first else { return Err(JaasError::SectionStart) };
        if sections.contains_key(&name) {
            return Err(JaasError::DuplicateSection);
        }
        if tokens.read()? != Some(Token::Punctuation('{')) {
            return Err(JaasError::SectionStart);
        }
        sections.insert(name, JaasSection { line, modules: read_modules(tokens, property)? });
    }
    Ok(sections)
}

/// Reads the rest of a section, including its `};`.
fn read_modules(
    tokens: &mut Tokens<'_>,
    property: PropertyLookup<'_>,
) -> Result<Vec<(usize, LoginModule)>, JaasError> {
    let mut modules = Vec::new();
    loop {
        match tokens.read()? {
            Some(Token::Word(class)) => {
                let line = tokens.line();
                modules.push((line, LoginModule::read(class, tokens, &|value| expand(&value, property))?));
            }
            Some(Token::Punctuation('}')) if tokens.read()? == Some(Token::Punctuation(';')) => {
                return Ok(modules);
            }
            _ => return Err(JaasError::SectionEnd),
        }
    }
}

/// Replaces `${name}` by a system property. Java leaves `${{…}}` and an unclosed `${` unchanged.
///
/// # Errors
/// A property is not defined.
pub fn expand(text: &str, property: PropertyLookup<'_>) -> Result<String, JaasError> {
    let mut expanded = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("${") {
        let is_literal = after.starts_with('{');
        let Some((name, tail)) = after.split_once(if is_literal { "}}" } else { "}" }) else { break };
        if is_literal {
            expanded.push_str(&rest[..rest.len() - tail.len()]);
        } else {
            expanded.push_str(before);
            let value = if name == "/" { Some(name.to_owned()) } else { property(name) };
            expanded.push_str(&value.ok_or(JaasError::Property)?);
        }
        rest = tail;
    }
    Ok(expanded + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<JaasFile, JaasFileError> {
        JaasFile::parse(text, &|name| (name == "pw").then(|| "sesame".to_owned()))
    }

    #[test]
    fn modules_of_a_section_are_combined_per_mechanism() {
        let file = parse(&format!(
            "// comment\nKafkaServer {{\n {SCRAM_MODULE} required username=node password=\"first\";\n\
             /* two\nlines */ {PLAIN_MODULE} REQUIRED username=other password=second user_a=\"1\";\n\
             {PLAIN_MODULE} optional user_a=\"2\" \"user_b@example.com\"=\"3\";\n\
             com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal=*;\n}};\n\
             Empty {{ }};\nClient {{\n org.example.Custom required; }};"
        ))
        .unwrap();
        let server = file.section("KafkaServer").unwrap();
        let plain = server.module("PLAIN").unwrap();
        assert_eq!(plain.users().collect::<Vec<_>>(), [("a", "1"), ("b@example.com", "3")]);
        assert_eq!(plain.user_and_password(), Some(("node", "first")));
        assert!(server.module("SCRAM-SHA-512").unwrap().is_scram());
        let kerberos = server.module("GSSAPI").unwrap();
        assert_eq!((kerberos.option("principal"), kerberos.option("password")), (Some("*"), None));
        assert_eq!((server.module("OAUTHBEARER"), server.custom_module(), server.line()), (None, None, 2));
        assert_eq!(file.section("Client").unwrap().custom_module(), Some((11, "org.example.Custom")));
        assert!(file.section("Empty").is_none() && file.section("kafkaserver").is_none());
        assert!(!format!("{file:?}").contains("first"));
    }

    #[test]
    fn system_properties_are_expanded_in_values() {
        for (value, expected) in
            [("a${pw}${/}b", "asesame/b"), ("${{pw}}${pw}", "${{pw}}sesame"), ("$a${b", "$a${b")]
        {
            let file = parse(&format!("A {{ {PLAIN_MODULE} required user_a=\"{value}\"; }};")).unwrap();
            assert_eq!(file.section("A").unwrap().module("PLAIN").unwrap().option("user_a"), Some(expected));
        }
    }

    #[test]
    fn errors_have_a_line_and_no_text_from_the_file() {
        for (text, line, error) in [
            ("a.B required password=secret;", 1, JaasError::SectionStart),
            ("\n# secret\nA {};", 2, JaasError::SectionStart),
            ("A {\n a.B required\n password=my secret;\n};", 3, JaasError::Value),
            ("A {\n a.B required\n password=\"secret;\n};", 3, JaasError::Quote),
            ("A {\n a.B required\n password=\"${secret}\";\n};", 3, JaasError::Property),
            ("A {\n a.B required password=secret\n};", 3, JaasError::End),
            ("A {\n a.B required;\n password=secret;\n};", 3, JaasError::Flag),
            ("A {\n a.B required;\n}\n", 3, JaasError::SectionEnd),
            ("A {\n a.B required;", 2, JaasError::SectionEnd),
            ("A {};\nA {};", 2, JaasError::DuplicateSection),
        ] {
            let found = parse(text).unwrap_err();
            assert!(!found.to_string().contains("secret"), "{found}");
            assert_eq!(found, JaasFileError { line, error }, "{text}");
        }
    }
}
