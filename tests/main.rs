//! Whole-program tests, linked into one executable. See `docs/development/testing.md`.
//!
//! The target belongs to the package `ottla` (`crates/cli/Cargo.toml`), so Cargo builds the binary before it runs them.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod release;
mod subjects;

mod comparison {
    pub(crate) mod compare;
}

mod scenarios {
    mod progress;
}

mod distribution {
    mod embedded;
}

mod checks {
    mod layering;
}
