//! A schema's metadata.

use std::collections::{BTreeMap, BTreeSet};

use md5::{Digest as _, Md5};

use crate::error::Error;
use crate::json::{Members, Object, ToJson};

/// The property that records the version which a registration asked for.
pub(crate) const VERSION_PROPERTY: &str = "confluent:version";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Metadata {
    /// Tags by the path of a field.
    tags: BTreeMap<String, BTreeSet<String>>,
    pub(crate) properties: BTreeMap<String, String>,
    /// Names of properties. Their values are stored as they arrive, whether encrypted or not.
    sensitive: BTreeSet<String>,
}

impl Metadata {
    pub(crate) fn read(members: &Members<'_>) -> Result<Self, Error> {
        let tags = members.object("tags", |tags| {
            tags.names().map(|path| Ok((path.clone(), tags.text_set(path)?))).collect()
        })?;
        Ok(Self {
            tags: tags.unwrap_or_default(),
            properties: members.text_map("properties")?,
            sensitive: members.text_set("sensitive")?,
        })
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.tags.extend(other.tags.clone());
        self.properties.extend(other.properties.clone());
        self.sensitive.extend(other.sensitive.iter().cloned());
    }

    /// Returns whether this metadata from a request describes `stored`, to which the registry may have added the version.
    pub(crate) fn matches(&self, stored: &Self) -> bool {
        let has_version = self.properties.contains_key(VERSION_PROPERTY);
        let properties =
            stored.properties.iter().filter(|(name, _)| has_version || *name != VERSION_PROPERTY);
        self.tags == stored.tags && self.sensitive == stored.sensitive && properties.eq(&self.properties)
    }

    pub(super) fn hash(&self, hash: &mut Md5) {
        let tags = self.tags.iter().flat_map(|(path, tags)| [path].into_iter().chain(tags));
        let properties = self.properties.iter().flat_map(|(name, value)| [name, value]);
        tags.chain(properties).chain(&self.sensitive).for_each(|text| hash.update(text));
    }
}

impl ToJson for Metadata {
    fn write_json(&self, out: &mut Vec<u8>) {
        Object::new()
            .non_empty("tags", &self.tags)
            .non_empty("properties", &self.properties)
            .non_empty("sensitive", &self.sensitive)
            .write_json(out);
    }
}
