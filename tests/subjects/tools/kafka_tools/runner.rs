//! Runs command lines, either in a JVM with Apache Kafka's tools or with Ottla's own tools.

/// Far more than any tool needs, so that a slow machine fails no test.
const LIMIT_MS: u64 = 90_000;

/// A tool's exit code and output.
#[derive(Debug)]
pub(super) struct Answer {
    /// −1 if the tool did not exit.
    pub(super) code: i64,
    pub(super) out: String,
    pub(super) err: String,
}

pub(super) trait Runner {
    /// Runs `words` for at most `limit_ms`. The first word is a tool, or a step if it starts with `@`.
    fn run_for(&mut self, limit_ms: u64, words: &[String], stdin: &str) -> Answer;

    /// Runs `words` to completion.
    fn run(&mut self, words: &[String], stdin: &str) -> Answer {
        self.run_for(LIMIT_MS, words, stdin)
    }
}
