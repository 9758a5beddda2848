//! Collects the schemas that a schema refers to, directly or indirectly.

use std::collections::HashMap;
use std::sync::Arc;

use schema_formats::{Dependency, Format};

use crate::content::Reference;
use crate::error::Quoted;
use crate::index::Index;
use crate::subject::Subject;

/// Maximum length of a chain of references.
const DEPTH_MAX: usize = 50;
/// Maximum number of schemas that one schema depends on, and of their total size.
pub(crate) const DEPENDENCIES_MAX: usize = 1000;
const DEPENDENCY_BYTES_MAX: usize = 8_000_000;

/// Why references cannot be resolved.
pub(crate) enum Failure {
    /// A target does not exist, and nothing else is wrong.
    Missing(String),
    Invalid(String),
}

impl Failure {
    pub(crate) fn into_message(self) -> String {
        let (Self::Missing(message) | Self::Invalid(message)) = self;
        message
    }
}

/// A depth-first traversal that visits each name once. As in Confluent, the first reference with a name defines it.
pub(crate) struct Resolver<'a> {
    index: &'a Index,
    format: Format,
    /// The versions that lead to the current one.
    path: Vec<(Subject, i32)>,
    /// The length of the longest chain that starts at each visited name.
    heights: HashMap<Arc<str>, usize>,
    dependencies: Vec<Dependency>,
    bytes: usize,
    missing: Option<String>,
}

impl<'a> Resolver<'a> {
    /// `root` is the version that has the references, if it is known. It need not exist yet.
    pub(crate) fn new(index: &'a Index, format: Format, root: Option<(&Subject, i32)>) -> Self {
        Self {
            index,
            format,
            path: root.map(|(subject, number)| (subject.clone(), number)).into_iter().collect(),
            heights: HashMap::new(),
            dependencies: Vec::new(),
            bytes: 0,
            missing: None,
        }
    }

    /// Returns the dependencies, each after its own. Soft-deleted versions resolve too.
    pub(crate) fn resolve(
        mut self,
        context: &str,
        references: &[Reference],
    ) -> Result<Vec<Dependency>, Failure> {
        self.visit_all(context, references, 0).map_err(Failure::Invalid)?;
        self.missing.map_or(Ok(self.dependencies), |message| Err(Failure::Missing(message)))
    }

    /// Returns the length of the longest chain that starts with one of `references`.
    fn visit_all(&mut self, context: &str, references: &[Reference], depth: usize) -> Result<usize, String> {
        let mut height = 0;
        for reference in references {
            let target = (Subject::parse(&reference.subject, context), reference.version);
            if self.path.contains(&target) {
                return Err(format!(
                    "the references form a cycle through version {} of {}: remove one of them",
                    target.1, target.0
                ));
            }
            let known = self.heights.get(&reference.name).copied();
            if depth + known.unwrap_or(1) > DEPTH_MAX {
                return Err(format!(
                    "references are nested more than {DEPTH_MAX} deep: merge some of the schemas"
                ));
            }
            height = height.max(match known {
                Some(height) => height,
                None => self.visit(&reference.name, target, depth)?,
            });
        }
        Ok(height)
    }

    fn visit(&mut self, name: &Arc<str>, target: (Subject, i32), depth: usize) -> Result<usize, String> {
        if self.heights.len() == DEPENDENCIES_MAX {
            return Err(format!(
                "the schema depends on more than {DEPENDENCIES_MAX} others: use fewer references"
            ));
        }
        self.heights.insert(name.clone(), 1);
        let describe =
            || format!("the reference {} names version {} of {}", Quoted(name), target.1, target.0);
        let Some(version) = self.index.get(&target.0, target.1) else {
            self.missing
                .get_or_insert_with(|| format!("{}, which does not exist: register it first", describe()));
            return Ok(1);
        };
        let content = version.content();
        if content.type_name() != self.format.name() {
            return Err(format!(
                "{}, which is {:.40} and not {}",
                describe(),
                content.type_name(),
                self.format
            ));
        }
        // The references count too, because following them takes time even if their targets are known.
        let references = &content.extras().references;
        self.bytes += content.text.len() + references.iter().map(|it| it.subject.len() + 32).sum::<usize>();
        if self.bytes > DEPENDENCY_BYTES_MAX {
            return Err(format!(
                "the referenced schemas exceed {DEPENDENCY_BYTES_MAX} bytes: use fewer references"
            ));
        }
        self.path.push(target);
        let height = 1 + self.visit_all(version.subject.context(), references, depth + 1)?;
        self.path.pop();
        self.heights.insert(name.clone(), height);
        self.dependencies.push(Dependency { name: name.clone(), text: content.text.clone() });
        Ok(height)
    }
}
