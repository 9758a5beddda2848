//! Java system properties: the `-Dname=value` options in the variables that Kafka's scripts and the JVM read.

use std::collections::BTreeMap;
use std::fmt;

use super::keys;

/// Variables with JVM options, in increasing precedence.
const JVM_VARIABLES: [&str; 10] = [
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_OPTS",
    SERVER_VARIABLE,
    "_JAVA_OPTIONS",
];
/// Only `kafka-server-start.sh` reads this variable.
const SERVER_VARIABLE: &str = "EXTRA_ARGS";

/// The system properties that a JVM started by Kafka's scripts would have.
#[derive(Clone, Default)]
pub struct JavaProperties {
    /// By property name: the value, and the variable that sets it.
    values: BTreeMap<String, (String, &'static str)>,
    /// Properties that the JVM derives from the environment.
    built_in: BTreeMap<&'static str, String>,
}

impl JavaProperties {
    /// Reads the properties that a broker would have.
    #[must_use]
    pub fn of_server(environment: &[(String, String)]) -> Self {
        Self::read(environment, JVM_VARIABLES.into_iter())
    }

    /// Reads the properties that a `kafka-*.sh` tool would have.
    #[must_use]
    pub fn of_tool(environment: &[(String, String)]) -> Self {
        Self::read(environment, JVM_VARIABLES.into_iter().filter(|name| *name != SERVER_VARIABLE))
    }

    fn read(environment: &[(String, String)], variables: impl Iterator<Item = &'static str>) -> Self {
        let get = |name: &str| environment.iter().find(|(known, _)| known == name).map(|(_, value)| value);
        let mut values = BTreeMap::new();
        for variable in variables {
            for option in get(variable).map_or_default(|text| options(variable, text)) {
                let Some(property) = option.strip_prefix("-D") else { continue };
                let (name, value) = property.split_once('=').unwrap_or((property, ""));
                values.insert(name.to_owned(), (value.to_owned(), variable));
            }
        }
        let built_in = [("user.home", "HOME"), ("user.name", "USER"), ("user.dir", "PWD")]
            .into_iter()
            .filter_map(|(name, variable)| Some((name, get(variable)?.clone())))
            .chain([("file.separator", "/".to_owned())])
            .collect();
        Self { values, built_in }
    }

    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|(value, _)| value).or_else(|| self.built_in.get(name)).map(String::as_str)
    }

    /// Returns the key, value and variable of each setting that stands for the JVM's default truststore.
    #[must_use]
    pub fn truststore_settings(&self) -> Vec<(&'static str, &str, &'static str)> {
        let properties = [
            (keys::SSL_TRUSTSTORE_LOCATION.name(), "javax.net.ssl.trustStore"),
            (keys::SSL_TRUSTSTORE_PASSWORD.name(), "javax.net.ssl.trustStorePassword"),
        ];
        // A password without a location belongs to the JVM's own truststore.
        let found = properties.into_iter().map_while(|(key, name)| Some((key, self.values.get(name)?)));
        found.map(|(key, (value, variable))| (key, value.as_str(), *variable)).collect()
    }

    /// Returns the variable that sets the property.
    #[must_use]
    pub fn variable(&self, name: &str) -> Option<&'static str> {
        self.values.get(name).map(|(_, variable)| *variable)
    }
}

impl fmt::Debug for JavaProperties {
    /// Omits the values, which may be passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.values.keys()).finish()
    }
}

/// Splits a variable into options. The JVM honours quotes in its own variables; the shell that expands Kafka's
/// variables does not.
fn options(variable: &str, text: &str) -> Vec<String> {
    if !variable.contains("JAVA_") {
        // `docker run --env-file` keeps quotes around the whole value.
        let unquoted = text.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
        return unquoted.unwrap_or(text).split_whitespace().map(str::to_owned).collect();
    }
    let (mut options, mut option, mut open_quote) = (Vec::new(), String::new(), None);
    for character in text.chars() {
        match open_quote {
            Some(quote) if character == quote => open_quote = None,
            None if matches!(character, '"' | '\'') => open_quote = Some(character),
            None if character.is_whitespace() => options.push(std::mem::take(&mut option)),
            _ => option.push(character),
        }
    }
    options.push(option);
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_option_on_the_java_command_line_wins() {
        let environment = [
            ("EXTRA_ARGS", "-name kafkaServer -Dserver=extra"),
            ("KAFKA_OPTS", "-Xmx1g -Da=first\n\t-Da=it's=last -Dserver=opts -Dflag"),
            ("KAFKA_JMX_OPTS", "\"-Da=jmx -Db=jmx\""),
            ("JAVA_TOOL_OPTIONS", "-Db=tool -Dc='two words' \"-Dd=x y\""),
            ("JAVA_OPTS", "-De=unread"),
            ("HOME", "/home/me"),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let server = JavaProperties::of_server(&environment);
        let found = ["a", "b", "c", "d", "e", "flag", "server", "user.home"].map(|name| server.get(name));
        let expected = ["it's=last", "jmx", "two words", "x y", "unset", "", "extra", "/home/me"];
        assert_eq!(found.map(|value| value.unwrap_or("unset")), expected);
        assert_eq!(server.variable("b"), Some("KAFKA_JMX_OPTS"));
        assert_eq!(JavaProperties::of_tool(&environment).get("server"), Some("opts"));
        assert!(!format!("{server:?}").contains("words"));
    }
}
