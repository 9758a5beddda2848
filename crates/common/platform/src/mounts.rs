//! The mounted file systems that this process sees.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;

use crate::system::{Selected, System as _};

/// One line of `/proc/self/mountinfo`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    pub point: PathBuf,
    /// The file system's device, as `MAJOR:MINOR`.
    pub device: String,
    /// The directory of the file system that appears at `point`. It is `/` unless this is a bind mount or a subvolume.
    pub root: PathBuf,
    /// The type of the file system, such as `ext4` or `tmpfs`.
    pub kind: String,
}

/// Returns the mounts, or none if they cannot be read and in the portable implementation. Of several mounts at one point, the
/// last is visible.
#[must_use]
pub fn mounts() -> Vec<Mount> {
    parse(&Selected::mount_info())
}

/// Parses text in the format of `/proc/self/mountinfo`, skipping malformed lines.
#[must_use]
pub fn parse(mount_info: &str) -> Vec<Mount> {
    // The fields are: ID PARENT DEVICE ROOT POINT OPTIONS [TAG…] - TYPE …
    let mounts = mount_info.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(2);
        let device = fields.next()?.to_owned();
        let root = unescape(fields.next()?);
        let point = unescape(fields.next()?);
        let kind = fields.skip_while(|field| *field != "-").nth(1)?.to_owned();
        Some(Mount { point, device, root, kind })
    });
    mounts.collect()
}

/// Decodes a path in the kernel's table or in `fstab`, where `\040` is a space.
#[must_use]
pub fn unescape(field: &str) -> PathBuf {
    let mut parts = field.split('\\');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        let escape = part.split_at_checked(3);
        let decoded = escape.and_then(|(digits, rest)| Some((u8::from_str_radix(digits, 8).ok()?, rest)));
        let (byte, rest) = decoded.unwrap_or((b'\\', part));
        bytes.push(byte);
        bytes.extend(rest.bytes());
    }
    OsString::from_vec(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_are_skipped_and_escapes_are_decoded() {
        let found =
            parse("36 35 8:1 /a\\b /mnt/my\\040disk rw shared:1 master:2 - ext4 /dev/sda1 rw\ncut off");
        let expected = Mount {
            point: "/mnt/my disk".into(),
            device: "8:1".to_owned(),
            root: "/a\\b".into(),
            kind: "ext4".to_owned(),
        };
        assert_eq!(found, [expected]);
    }
}
