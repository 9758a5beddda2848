//! Generates ids for members that do not supply one.

use model::Uuid;

/// Returns a random UUID in Kafka's text format. `chance` supplies random bits.
pub(in crate::group) fn new_member_id(chance: &mut dyn FnMut() -> u128) -> String {
    loop {
        if let Some(id) = Uuid::from_random(chance()) {
            return id.to_string();
        }
    }
}
