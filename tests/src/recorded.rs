//! Apache Kafka's responses, recorded as text files so that the tests that compare with them need no JVM.
//!
//! `RECORD=1` makes a test start Apache Kafka and rewrite its recording before it compares. `UPDATE=1` is for
//! files that are generated from Ottla itself, and never starts Kafka.

/// Returns whether this run records Apache Kafka's responses again.
#[must_use]
pub fn is_recording() -> bool {
    std::env::var_os("RECORD").is_some_and(|value| !value.is_empty())
}

/// A recording, and the test that writes it.
#[derive(Clone, Copy, Debug)]
pub struct Recording<'a> {
    /// Path of the file, relative to `tests/`.
    pub path: &'a str,
    /// Filter that selects the test in `cargo test`.
    pub test: &'a str,
}

impl Recording<'_> {
    /// Returns the recorded text. With `RECORD=1`, first replaces it with the result of `ask_kafka`.
    #[must_use]
    pub fn load_or_record(self, ask_kafka: impl FnOnce() -> String) -> String {
        if is_recording() {
            self.store(&ask_kafka());
        }
        self.load()
    }

    /// Returns the recorded text.
    ///
    /// # Panics
    /// When the file cannot be read.
    #[must_use]
    pub fn load(self) -> String {
        std::fs::read_to_string(crate::dir().join(self.path))
            .unwrap_or_else(|error| panic!("failed to read a recording: {error}\n{}", self.remedy()))
    }

    /// Replaces the recorded text.
    ///
    /// # Panics
    /// When the file cannot be written.
    pub fn store(self, text: &str) {
        let path = crate::dir().join(self.path);
        std::fs::create_dir_all(path.parent().expect("a directory")).expect("the recording's directory");
        std::fs::write(path, text).expect("failed to write a recording");
    }

    /// Returns the instruction for recording again, for use in failure messages.
    #[must_use]
    pub fn remedy(self) -> String {
        let Self { path, test } = self;
        format!(
            "To record tests/{path} from Apache Kafka (needs Java): RECORD=1 cargo test --test all {test}"
        )
    }
}

/// Returns a stable 64-bit hash (FNV-1a) in hexadecimal, which stands for data that is too long to record.
#[must_use]
pub fn digest(bytes: &[u8]) -> String {
    let mut hash = 0xcbf2_9ce4_8422_2325_u64;
    for byte in bytes {
        hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    }
    format!("{hash:016x}")
}
