//! A checksummed copy of `meta.properties`, without which a node cannot start.

use std::io;
use std::path::Path;

use model::BrokerId;

use crate::checkpoint::{
    TextFileError, differs_in_one_byte, load_checked, load_text, store_text, with_checksum,
};
use crate::fs::Fs;
use crate::meta_properties::{META_PROPERTIES, MetaProperties};

pub(super) const META_COPY: &str = ".meta-copy";

/// Restores `meta.properties` if it is damaged and the copy agrees with the configuration. Any other difference is deliberate. Returns
/// whether it did.
pub(super) fn restore(fs: &dyn Fs, dir: &Path, node_id: BrokerId, cluster_id: Option<&str>) -> bool {
    let (path, Ok(Some(copy))) = (dir.join(META_PROPERTIES), load_checked(fs, &dir.join(META_COPY))) else {
        return false;
    };
    let is_damaged = match load_text(fs, &path) {
        Ok(Some(text)) => {
            differs_in_one_byte(text.as_bytes(), copy.as_bytes())
                || MetaProperties::parse(&path, &text).is_err()
        }
        Ok(None) | Err(TextFileError::Malformed { .. }) => true,
        Err(TextFileError::Io { .. }) => false,
    };
    let is_expected =
        |it: MetaProperties| it.node_id == node_id && cluster_id.is_none_or(|id| id == it.cluster_id);
    is_damaged
        && MetaProperties::parse(&path, &copy).is_ok_and(is_expected)
        && store_text(fs, &path, &copy).is_ok()
}

/// Durably brings the copy up to date.
pub(super) fn update(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    let (path, text) =
        (dir.join(META_COPY), load_text(fs, &dir.join(META_PROPERTIES)).map_err(io::Error::other)?);
    let Some(text) = text.filter(|text| load_checked(fs, &path).ok().flatten().as_ref() != Some(text)) else {
        return Ok(());
    };
    store_text(fs, &path, &with_checksum(text)).map_err(io::Error::other)
}

/// Returns whether the copy has another directory id than `current`, and not merely the intact form of the same one.
pub(super) fn is_of_other_dir(fs: &dyn Fs, dir: &Path, current: &MetaProperties) -> bool {
    let path = dir.join(META_COPY);
    let former =
        load_checked(fs, &path).ok().flatten().and_then(|text| MetaProperties::parse(&path, &text).ok());
    former.and_then(|it| it.directory_id).zip(current.directory_id).is_some_and(|(former, current)| {
        former != current
            && !differs_in_one_byte(former.to_string().as_bytes(), current.to_string().as_bytes())
    })
}
