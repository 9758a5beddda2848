//! A check, and a finding that it produces.

use model::shell;
use serde::{Deserialize, Serialize};

/// How urgent a finding is. Sorts the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Severity {
    /// Clients or administrators get errors now.
    Critical,
    /// A component has failed, and the cluster works with less redundancy.
    Degraded,
    /// Nothing has failed, but something needs attention.
    Warning,
    /// An observation that also fits a harmless cause.
    Note,
}

impl Severity {
    /// Returns the word that the commands, the console and the manual use.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Degraded => "degraded",
            Self::Warning => "warning",
            Self::Note => "note",
        }
    }
}

/// The part of a cluster that a check is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Area {
    Controllers,
    Brokers,
    Partitions,
    Disks,
    Clients,
    Load,
}

/// One condition that an operator must know about.
#[derive(Debug)]
pub struct Check {
    /// Identifier in JSON output, and the name of the alert.
    pub name: &'static str,
    pub severity: Severity,
    pub area: Area,
    pub remedy: &'static str,
    /// `None` if no metric shows the condition.
    pub(crate) alert: Option<Alert>,
}

/// How Prometheus detects a check's condition.
#[derive(Debug)]
pub(crate) struct Alert {
    pub(crate) expression: &'static str,
    /// How long the expression must hold before the alert fires.
    pub(crate) pending: &'static str,
    pub(crate) summary: &'static str,
}

/// A failed check. It is self-contained, so that a client can show the findings of a newer broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub check: String,
    pub severity: Severity,
    pub area: Area,
    /// The affected resource, such as `broker 3` or a topic name.
    pub subject: String,
    /// A sentence that can be read without the subject. It may contain names that clients chose.
    pub message: String,
    pub remedy: String,
    /// General advice that many findings share. A report shows it once.
    #[serde(skip)]
    pub advice: Option<&'static str>,
    /// For a client's trouble, the groups to which the client belongs. Their findings are shown beneath it.
    #[serde(skip)]
    pub groups: Vec<String>,
}

impl Check {
    /// Creates a finding with this check's severity and remedy.
    #[must_use]
    pub fn finding(&self, subject: impl Into<String>, message: impl Into<String>) -> Finding {
        Finding {
            check: self.name.to_owned(),
            severity: self.severity,
            area: self.area,
            subject: subject.into(),
            message: message.into(),
            remedy: self.remedy.to_owned(),
            advice: None,
            groups: Vec::new(),
        }
    }
}

impl Finding {
    /// Returns whether the finding makes the cluster unhealthy. A warning or note does not.
    #[must_use]
    pub fn is_failure(&self) -> bool {
        self.severity < Severity::Warning
    }

    #[must_use]
    pub fn with_severity(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }

    /// Replaces the check's remedy with one that fits the cause.
    #[must_use]
    pub fn with_remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: remedy.into(), ..self }
    }

    /// Keeps only the remedy's first sentence, and so drops a last resort that would be refused or that the facts do not justify.
    pub fn without_last_resort(mut self) -> Self {
        if let Some(end) = self.remedy.find(". ") {
            self.remedy.truncate(end + 1);
        }
        self
    }

    /// Fills a placeholder of the remedy's command, such as `TOPIC`. The value is quoted for a shell.
    /// Fill a name that a client chose last, because it may contain another placeholder.
    #[must_use]
    pub fn with(mut self, placeholder: &str, value: impl std::fmt::Display) -> Self {
        let value = value.to_string();
        let fill = |part: &str| match part.split_once(&format!(" {placeholder}")) {
            Some((command, options)) if part.starts_with("ottla ") => {
                shell::with_operand(command, &value, options)
            }
            _ => part.replace(placeholder, &shell::quote(&value)),
        };
        // Commands are enclosed in backticks.
        self.remedy = self.remedy.split('`').map(fill).collect::<Vec<_>>().join("`");
        self
    }
}
