//! The result of a command, printed in the requested format.

use std::process::ExitCode;

use serde_json::{Value, json};

use super::table::{Column, csv, names, table};
use super::{EXIT_FAILED, Failure, Output, escape, print_stderr, write_out, yaml};

/// A command's result items and how to display them. Any failure makes the exit code 1.
#[derive(Debug, Default)]
pub struct Outcome {
    items: Vec<Value>,
    failures: Vec<Failure>,
    /// Number of failures already printed.
    printed_failures: usize,
    /// Lines for stderr that follow the failures, in every output format.
    notes: Vec<String>,
    columns: &'static [Column],
    /// Text printed instead of the table.
    text: Option<String>,
    is_bad: bool,
    /// Whether the command has already written its output.
    is_written: bool,
}

impl Outcome {
    /// Returns the result of a command that streams its output.
    pub fn written() -> Self {
        Self { is_written: true, ..Self::default() }
    }

    /// Returns a table. Each item is a JSON object, and each column names one of its keys.
    pub fn table(columns: &'static [Column], items: Vec<Value>) -> Self {
        Self { items, columns, ..Self::default() }
    }

    /// Sets the text to print instead of the table.
    pub fn text(self, text: String) -> Self {
        Self { text: Some(text), ..self }
    }

    /// Records a completed action as a line of text and an item.
    pub fn done(&mut self, line: &str, item: Value) {
        let text = self.text.get_or_insert_default();
        text.push_str(&escape(line));
        text.push('\n');
        self.items.push(item);
    }

    /// Adds a line that tells the user what to do about the failures.
    pub fn note(&mut self, line: &str) {
        self.notes.push(escape(line));
    }

    pub fn fail(&mut self, failure: impl Into<Failure>) {
        self.failures.push(failure.into());
    }

    /// Prints the failures so far, while the command is still running. [`Self::print`] prints only later
    /// ones.
    pub fn print_failures(&mut self) {
        self.failures.iter().skip(self.printed_failures).for_each(Failure::print_stderr);
        self.printed_failures = self.failures.len();
    }

    pub fn failures_mut(&mut self) -> &mut [Failure] {
        &mut self.failures
    }

    pub fn failed(mut self, failure: impl Into<Failure>) -> Self {
        self.fail(failure);
        self
    }

    /// Sets exit code 1 without an error, for a result that itself indicates a problem.
    pub fn unhealthy_if(self, is_bad: bool) -> Self {
        Self { is_bad, ..self }
    }

    /// Prints the failure of a whole command and returns the exit code.
    pub fn report(failure: Failure, command: &str, output: Output) -> ExitCode {
        let code = failure.exit_code();
        failure.print_stderr();
        let outcome = Self::default().failed(failure);
        match output {
            Output::Json => outcome.print_json(command),
            Output::Yaml => outcome.print_yaml(command),
            Output::Table | Output::Wide | Output::Csv | Output::Name => {}
        }
        ExitCode::from(code)
    }

    fn envelope(&self, command: &str) -> Value {
        let errors: Vec<Value> = self.failures.iter().map(Failure::json).collect();
        json!({
            "ok": self.failures.is_empty() && !self.is_bad,
            "command": command,
            "items": self.items,
            "errors": errors,
        })
    }

    pub fn print_json(&self, command: &str) {
        drop(write_out(format!("{}\n", self.envelope(command)).as_bytes()));
    }

    pub fn print_yaml(&self, command: &str) {
        drop(write_out(yaml::text(&self.envelope(command)).as_bytes()));
    }

    pub fn print(mut self, command: &str, output: Output, is_quiet: bool) -> ExitCode {
        self.print_failures();
        self.notes.iter().for_each(|line| print_stderr(line));
        let rows = &self.items;
        let text = match output {
            _ if self.is_written && self.failures.is_empty() => String::new(),
            Output::Json => format!("{}\n", self.envelope(command)),
            Output::Yaml => yaml::text(&self.envelope(command)),
            Output::Csv => csv(self.columns, rows),
            Output::Name => names(self.columns, rows),
            Output::Table | Output::Wide => match self.text {
                Some(_) if is_quiet && self.columns.is_empty() => String::new(),
                Some(text) => text,
                None if rows.is_empty() => String::new(),
                None => table(self.columns, rows, output == Output::Wide),
            },
        };
        if let Err(error) = write_out(text.as_bytes()) {
            print_stderr(&format!("error: failed to write to stdout: {error}"));
            return ExitCode::from(EXIT_FAILED);
        }
        let usage = self.failures.iter().map(Failure::exit_code).max();
        ExitCode::from(usage.unwrap_or(if self.is_bad { EXIT_FAILED } else { 0 }))
    }
}
