//! Finds the stored versions that cannot be parsed. Replay accepts them, because another registry wrote them or they were imported.

use schema_formats::{Schema, SchemaError, Source, Strictness, footprint};

use super::{State, source_bytes};
use crate::cache::SCHEMA_BYTES;
use crate::memory;
use crate::version::Version;

/// Maximum size of the texts that one survey parses for the first time, with their dependencies.
const SURVEY_BYTES_MAX: usize = 4 << 20;
const LISTED_MAX: usize = 20;

/// The live versions that cannot be parsed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    pub count: usize,
    /// The first 20, in the order of their subjects.
    pub listed: Vec<Unparsable>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unparsable {
    pub subject: String,
    pub version: i32,
    pub cause: SchemaError,
}

impl State {
    /// Checks the live versions, without filling the cache. It must not run on a serving thread.
    ///
    /// Returns `None` once it has done a bounded amount of work. Each schema remembers its verdict, so the next call continues.
    #[must_use]
    pub fn survey(&self) -> Option<Survey> {
        let mut survey = Survey::default();
        let mut bytes_left = SURVEY_BYTES_MAX;
        for version in self.index.all(false) {
            let is_parsable = version.schema.is_parsable.get().copied();
            let is_listed = survey.listed.len() < LISTED_MAX;
            if is_parsable == Some(false) && !is_listed {
                survey.count += 1;
            } else if is_parsable != Some(true) {
                let (bytes, result) = self.check(version);
                if let Err(cause) = result {
                    let subject = version.subject.as_str().to_owned();
                    survey.count += 1;
                    survey.listed.extend(is_listed.then_some(Unparsable {
                        subject,
                        version: version.number,
                        cause,
                    }));
                }
                if is_parsable.is_none() {
                    bytes_left = bytes_left.checked_sub(bytes)?;
                }
            }
        }
        Some(survey)
    }

    /// Returns the size of the work for a new verdict, and the result.
    fn check(&self, version: &Version) -> (usize, Result<(), SchemaError>) {
        let dependencies = match self.dependencies(version) {
            Ok(dependencies) => dependencies,
            // This is no verdict, because a missing reference may still arrive.
            Err(cause) => return (0, Err(cause)),
        };
        let content = version.content();
        let source = Source { format: content.format, text: &content.text, dependencies: &dependencies };
        let memory_bytes = footprint::of_schema(source);
        let admitted = memory::check_work(memory_bytes, self.limits.budget_bytes);
        let result = admitted.map_err(|error| SchemaError(error.to_string())).and_then(|()| {
            let _turn = self.cache.turn_to_parse(memory_bytes);
            Schema::parse(source, Strictness::Stored).map(drop)
        });
        version.schema.is_parsable.get_or_init(|| result.is_ok());
        (SCHEMA_BYTES + source_bytes(source), result)
    }
}
