//! The levels of `metadata.version`, their Kafka names, and the downgrades that are safe.

/// One level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetadataVersion {
    pub level: i16,
    /// The release and its revision, such as `4.4-IV2`.
    pub name: &'static str,
    /// Whether this level introduced records that nodes of a lower level cannot read.
    changes_records: bool,
}

const fn version(level: i16, name: &'static str, changes_records: bool) -> MetadataVersion {
    MetadataVersion { level, name, changes_records }
}

/// All levels, oldest first and without gaps.
const VERSIONS: &[MetadataVersion] = &[
    version(7, "3.3-IV3", true),
    version(8, "3.4-IV0", true),
    version(9, "3.5-IV0", false),
    version(10, "3.5-IV1", false),
    version(11, "3.5-IV2", true),
    version(12, "3.6-IV0", false),
    version(13, "3.6-IV1", true),
    version(14, "3.6-IV2", true),
    version(15, "3.7-IV0", true),
    version(16, "3.7-IV1", false),
    version(17, "3.7-IV2", true),
    version(18, "3.7-IV3", false),
    version(19, "3.7-IV4", false),
    version(20, "3.8-IV0", false),
    version(21, "3.9-IV0", false),
    version(22, "4.0-IV0", false),
    version(23, "4.0-IV1", true),
    version(24, "4.0-IV2", false),
    version(25, "4.0-IV3", false),
    version(26, "4.1-IV0", false),
    version(27, "4.1-IV1", false),
    version(28, "4.2-IV0", false),
    version(29, "4.2-IV1", false),
    version(30, "4.3-IV0", true),
    version(31, "4.4-IV0", false),
    version(32, "4.4-IV1", true),
    version(33, "4.4-IV2", true),
    version(34, "4.5-IV0", false),
];

impl MetadataVersion {
    pub(crate) const OLDEST: i16 = VERSIONS[0].level;
    pub(crate) const NEWEST: i16 = 33;
    /// The first level with cordoned log directories (KIP-1066), 4.3-IV0.
    pub const CORDONED_LOG_DIRS: i16 = 30;
    /// The newest level that tests may use.
    pub(crate) const NEWEST_UNSTABLE: i16 = VERSIONS[VERSIONS.len() - 1].level;

    /// Returns the newest stable level.
    #[must_use]
    pub const fn newest() -> Self {
        VERSIONS[(Self::NEWEST - Self::OLDEST) as usize]
    }

    /// Looks up a version by level.
    #[must_use]
    pub fn at(level: i16) -> Option<Self> {
        VERSIONS.iter().find(|version| version.level == level).copied()
    }

    /// Looks up a version by name. A release (`4.3`, `4.3.1`) selects its last level.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let release = name.splitn(3, '.').take(2).collect::<Vec<_>>().join(".");
        let is_meant = |version: &&Self| {
            version.name == name || version.name.split_once("-IV").is_some_and(|(of, _)| of == release)
        };
        VERSIONS.iter().rev().find(is_meant).copied()
    }

    /// Returns the major and minor number of the Kafka release that introduced this level.
    #[must_use]
    pub fn release(self) -> (u8, u8) {
        let mut numbers = self.name.split(['.', '-']).map_while(|number| number.parse().ok());
        numbers.next().zip(numbers.next()).unwrap_or_default()
    }

    pub(crate) const fn register_broker_record_version(self) -> i16 {
        match self.level {
            ..8 => 1,
            // 3.4-IV0: migration from ZooKeeper
            8..17 => 2,
            // 3.7-IV2: log directories
            17..30 => 3,
            // 4.3-IV0: cordoned log directories
            30.. => 4,
        }
    }

    pub(crate) const fn partition_record_version(self) -> i16 {
        match self.level {
            ..17 => 0,
            // 3.7-IV2: log directories
            17..23 => 1,
            // 4.0-IV1: eligible leader replicas
            23.. => 2,
        }
    }

    /// Whether a cluster of this level may have records that `older` does not know.
    #[must_use]
    pub fn may_have_records_unknown_to(self, older: Self) -> bool {
        let between = |version: &&Self| version.level > older.level && version.level <= self.level;
        VERSIONS.iter().filter(between).any(|version| version.changes_records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_have_no_gaps() {
        assert!(VERSIONS.windows(2).all(|pair| pair[0].level + 1 == pair[1].level));
        assert_eq!(MetadataVersion::newest().name, "4.4-IV2");
    }

    #[test]
    fn a_release_means_its_last_level() {
        let named = |name| MetadataVersion::named(name).map(|version| version.level);
        assert_eq!(named("3.7"), Some(19));
        assert_eq!(named("3.7.2"), Some(19));
        assert_eq!(named("3.7-IV0"), Some(15));
        assert_eq!(named("4.3"), Some(30));
        assert_eq!(named("4.4.0"), Some(33));
        for unknown in ["3.2", "3.7-IV9", "4", "", "five"] {
            assert_eq!(named(unknown), None, "{unknown}");
        }
    }

    #[test]
    fn downgrade_is_possible_without_new_record_types() {
        let is_closed = |from, to| {
            let [from, to] = [from, to].map(|level| MetadataVersion::at(level).unwrap());
            from.may_have_records_unknown_to(to)
        };
        assert!(!is_closed(20, 18));
        assert!(!is_closed(29, 23));
        assert!(is_closed(30, 29));
        assert!(is_closed(29, 22));
    }
}
