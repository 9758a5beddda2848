//! Generates ids for members that do not supply one.

use model::Uuid;

/// Returns a random UUID in Kafka's text format. `rng` supplies random bits.
pub(in crate::group) fn new_member_id(rng: &mut dyn FnMut() -> u128) -> String {
    Uuid::generate(rng).to_string()
}
