//! Refuses a topic whose schema ids would mean something else in the target. An import changes no record, so the only way to carry
//! schemas is to import the registry's topic too.

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::schema_registry::RegistryError;
use client::{Metadata, Topic};

use super::Import;
use super::identity::Sources;
use crate::copier::schemas::{Conflict, Tags};
use crate::copier::visit_last_records;
use crate::ui::Failure;

const SCHEMAS: &str = "_schemas";
/// Offsets that are read at the end of each partition.
const SAMPLED_OFFSETS: i64 = 100;

/// How the target's registry relates to the source's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Registries {
    /// Neither has a schema, or this import makes the target's a copy.
    Equal,
    /// The target's was imported earlier, and may have registered schemas since.
    Imported {
        is_updated: bool,
    },
    Unrelated,
}

impl Registries {
    pub(super) async fn compare(import: &Import<'_>, here: &Metadata) -> Result<Self, Failure> {
        let mut has_schemas = false;
        for site in [&import.route.from, &import.route.to] {
            let Ok(registry) = site.registry() else { return Ok(Self::Unrelated) };
            has_schemas |= match registry.subjects(true).await {
                Ok(subjects) => !subjects.is_empty(),
                Err(error) => !matches!(error, RegistryError::Absent(_)),
            };
        }
        if !has_schemas {
            return Ok(Self::Equal);
        }
        let Ok(original) = import.from.topic(SCHEMAS).await else { return Ok(Self::Unrelated) };
        // A registry with a URL may store its schemas anywhere.
        let is_updated = import.matches(SCHEMAS) && import.route.to.registry()?.is_built_in();
        let end = [Wanted::new(SCHEMAS, 0, OffsetSpec::Latest)];
        let is_empty = here.topic(SCHEMAS).is_none()
            || offsets::list(&import.to, &end, false)
                .await?
                .iter()
                .all(|(_, end)| end.as_ref().is_ok_and(|it| it.offset == 0));
        if is_empty {
            return Ok(if is_updated { Self::Equal } else { Self::Unrelated });
        }
        let is_copy = Sources::read(&import.to, here.topic(SCHEMAS).into_iter()).await?.is_copy_of(&original);
        Ok(if is_copy { Self::Imported { is_updated } } else { Self::Unrelated })
    }

    /// Compares the schemas of the topic's subjects and of its newest records.
    pub(super) async fn check(self, import: &Import<'_>, topic: &Topic) -> Result<(), Failure> {
        if self == Self::Equal || *topic.name == *SCHEMAS {
            return Ok(());
        }
        let Topic { name, .. } = topic;
        let mut tags = Tags::default();
        visit_last_records(&import.from, topic, SAMPLED_OFFSETS, |record| tags.add(record)).await?;
        let mut schemas = tags.resolve(import.route, name).await?;
        // A topic whose records show no schema id does not depend on the registry being available.
        drop(schemas.add_subjects(import.route, name).await);
        let message = match schemas.conflict(import.route, name).await? {
            Some(Conflict::Taken(id)) => {
                format!("topic {name} has schema id {id}, which stands for another schema in the target")
            }
            Some(Conflict::Missing(id)) if self != (Self::Imported { is_updated: true }) => {
                format!("topic {name} has schema id {id}, which the target's registry lacks")
            }
            _ => match schemas.doubt(name).filter(|_| self == Self::Unrelated && !import.args.common.yes) {
                Some(doubt) => format!("the {doubt}, or else pass --yes"),
                None => return Ok(()),
            },
        };
        Err(Failure::new("OTHER_SCHEMAS", message).with_hint(
            "import _schemas too, before the target registers schemas of its own; or use ottla topic copy, which translates the ids",
        ))
    }
}
