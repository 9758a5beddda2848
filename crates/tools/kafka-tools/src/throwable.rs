//! Java exceptions as the tools print them: class, message and cause, without stack frames.

mod of_error_code;

pub(crate) use of_error_code::{check, message as message_of};

use std::borrow::Cow;
use std::fmt;
use std::io;

/// An exception.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Throwable {
    class: Cow<'static, str>,
    message: Option<String>,
    /// A position in an input file, printed where Java prints its stack frames.
    location: Option<Box<str>>,
    cause: Option<Box<Throwable>>,
    suppressed: Vec<Throwable>,
}

impl Throwable {
    pub(crate) fn new(class: impl Into<Cow<'static, str>>, message: impl Into<String>) -> Self {
        Self {
            class: class.into(),
            message: Some(message.into()),
            location: None,
            cause: None,
            suppressed: Vec::new(),
        }
    }

    /// Wraps `cause` in an exception whose message is the cause's class and message.
    pub(crate) fn caused_by(class: &'static str, cause: Self) -> Self {
        Self::new(class, cause.to_string()).because(cause)
    }

    pub(crate) fn because(self, cause: Self) -> Self {
        Self { cause: Some(Box::new(cause)), ..self }
    }

    pub(crate) fn at(self, location: String) -> Self {
        Self { location: Some(location.into()), ..self }
    }

    pub(crate) fn with_suppressed(self, suppressed: Vec<Self>) -> Self {
        Self { suppressed, ..self }
    }

    pub(crate) fn illegal_argument(message: impl Into<String>) -> Self {
        Self::new("java.lang.IllegalArgumentException", message)
    }

    pub(crate) fn number_format(text: &str) -> Self {
        Self::new("java.lang.NumberFormatException", format!("For input string: \"{text}\""))
    }

    /// Wraps this in the `ExecutionException` that an admin client's future throws.
    pub(crate) fn in_execution(self) -> Self {
        Self::caused_by("java.util.concurrent.ExecutionException", self)
    }

    pub(crate) fn in_runtime(self) -> Self {
        Self::caused_by("java.lang.RuntimeException", self)
    }

    /// Returns the exception for a file that cannot be opened.
    pub(crate) fn of_file(path: &str, error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::NotFound => Self::new("java.nio.file.NoSuchFileException", path),
            io::ErrorKind::PermissionDenied => Self::new("java.nio.file.AccessDeniedException", path),
            io::ErrorKind::IsADirectory => Self::new("java.io.IOException", "Is a directory"),
            _ => Self::new("java.io.IOException", error.to_string()),
        }
    }

    pub(crate) fn class(&self) -> &str {
        &self.class
    }

    pub(crate) fn message(&self) -> &str {
        self.message.as_deref().unwrap_or("null")
    }

    /// Returns whether this is of exactly `class`. An unqualified name refers to Kafka's errors package.
    pub(crate) fn is(&self, class: &str) -> bool {
        let of_kafka = self.class.strip_prefix(KAFKA_ERRORS);
        self.class == class || of_kafka == Some(class)
    }

    /// Returns whether this is `IllegalArgumentException` or a subclass.
    pub(crate) fn is_illegal_argument(&self) -> bool {
        self.is("java.lang.IllegalArgumentException") || self.is("java.lang.NumberFormatException")
    }

    /// Returns whether this is a joptsimple exception.
    pub(crate) fn is_about_options(&self) -> bool {
        self.class.starts_with("joptsimple.")
    }

    /// Formats the exception with its causes. Every line ends with a newline.
    pub(crate) fn trace(&self) -> String {
        let mut text = String::new();
        self.write_trace(&mut text, "", "");
        text
    }

    fn write_trace(&self, text: &mut String, indent: &str, caption: &str) {
        text.push_str(&format!("{indent}{caption}{self}\n"));
        if let Some(location) = &self.location {
            text.push_str(&format!("{indent}\tat {location}\n"));
        }
        for suppressed in &self.suppressed {
            suppressed.write_trace(text, &format!("{indent}\t"), "Suppressed: ");
        }
        if let Some(cause) = &self.cause {
            cause.write_trace(text, indent, "Caused by: ");
        }
    }
}

const KAFKA_ERRORS: &str = "org.apache.kafka.common.errors.";

impl fmt::Display for Throwable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.message {
            Some(message) => write!(f, "{}: {message}", self.class),
            None => f.write_str(&self.class),
        }
    }
}

#[test]
fn a_trace_names_causes_and_what_was_suppressed() {
    let missing = Throwable::of_file("a.json", &io::ErrorKind::NotFound.into());
    let unread = Throwable::new("java.io.IOException", "Unable to read file a.json").because(missing);
    let trace = unread.in_runtime().with_suppressed(vec![Throwable::illegal_argument("x")]).trace();
    assert_eq!(
        trace,
        "java.lang.RuntimeException: java.io.IOException: Unable to read file a.json\n\
         \tSuppressed: java.lang.IllegalArgumentException: x\n\
         Caused by: java.io.IOException: Unable to read file a.json\n\
         Caused by: java.nio.file.NoSuchFileException: a.json\n"
    );
}
