//! Converts the protocol codes of resource types and operations to display names, and back.

use security::acl::{Operation, ResourceType};

/// Display names in the order of their protocol codes, which start at 2.
const RESOURCES: [&str; 6] = ["topic", "group", "cluster", "transactional id", "delegation token", "user"];
const OPERATIONS: [&str; 14] = [
    "everything",
    "read",
    "write",
    "create",
    "delete",
    "alter",
    "describe",
    "cluster action",
    "describe configs",
    "alter configs",
    "idempotent write",
    "create tokens",
    "describe tokens",
    "two-phase commit",
];

pub(super) fn of_resource(number: i8) -> &'static str {
    named(&RESOURCES, number)
}

pub(super) fn of_operation(number: i8) -> &'static str {
    named(&OPERATIONS, number)
}

/// Parses a display name or Kafka's own name.
pub(super) fn resource(word: &str) -> Option<ResourceType> {
    numbered(&RESOURCES, word).and_then(ResourceType::from_code).or_else(|| ResourceType::from_name(word))
}

pub(super) fn operation(word: &str) -> Option<Operation> {
    numbered(&OPERATIONS, word).and_then(Operation::from_code).or_else(|| Operation::from_name(word))
}

fn named(names: &[&'static str], number: i8) -> &'static str {
    let index = usize::try_from(number).ok().and_then(|number| number.checked_sub(2));
    index.and_then(|index| names.get(index)).copied().unwrap_or("unknown")
}

fn numbered(names: &[&str], word: &str) -> Option<i8> {
    let index = names.iter().position(|name| *name == word)?;
    i8::try_from(index + 2).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn display_names_round_trip_to_kafka_codes() {
        assert_eq!([0, 1, -1, 99].map(of_resource), ["unknown"; 4]);
        for kind in ResourceType::ALL {
            assert_eq!(resource(of_resource(kind.code())), Some(*kind));
            assert_eq!(of_resource(kind.code()).replace(' ', ""), kind.title().to_lowercase());
        }
        for known in Operation::ALL {
            assert_eq!(operation(of_operation(known.code())), Some(*known));
            assert_eq!(operation(known.title()), Some(*known));
        }
        assert_eq!((of_operation(2), of_operation(15)), ("everything", "two-phase commit"));
        assert_eq!(operation("unknown"), None);
    }
}
