//! A request for each entry of the permission table. Authorized requests are sent in this order.

mod cluster;
mod configs;
mod groups;
mod share;
mod topics;
mod transactions;

use super::case::Case;
use super::fixture::Fixture;

pub(super) fn all(fixture: &Fixture) -> Vec<Case<'_>> {
    let parts = [
        topics::records(fixture),
        topics::offsets(),
        topics::metadata(),
        topics::changes(fixture),
        groups::listings(),
        groups::classic(fixture),
        groups::heartbeats(fixture),
        groups::offsets(fixture),
        share::members(fixture),
        share::states(fixture),
        transactions::descriptions(),
        transactions::writes(fixture),
        configs::all(),
        cluster::security(),
        cluster::administration(),
        cluster::between_nodes(),
    ];
    parts.into_iter().flatten().collect()
}
