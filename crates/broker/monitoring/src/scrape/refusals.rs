//! The refusals of each user's clients, so that one user who is refused all the time does not hide the others.

use std::collections::BTreeMap;

use diagnosis::clients::{Client, Reason};
use metric_catalog::catalog;
use metric_catalog::families::Families;
use node::Node;

/// The reasons for which `KafkaClientsRefused` fires.
const REASONS: [Reason; 7] = [
    Reason::BatchTooLarge,
    Reason::InvalidTimestamp,
    Reason::InvalidRecord,
    Reason::Denied,
    Reason::UnsupportedVersion,
    Reason::JoinRefused,
    Reason::Fenced,
];
/// Half of the time for which the alert is pending, so that a single refusal does not raise it.
const RECENT_S: u32 = 300;
/// The number of series that name a user. The others are added up under an empty name.
const NAMED_MAX: usize = 100;

pub(super) fn collect(node: &Node, families: &mut Families) {
    if families.has(catalog::CLIENT_REFUSALS) {
        for ((user, reason), count) in by_user(&node.metrics.clients.report()) {
            families.set(catalog::CLIENT_REFUSALS, &[user, reason.name()], count);
        }
    }
}

/// Counts the recent refusals. Those that began last keep their user, because the older ones have had their alert.
fn by_user(clients: &[Client]) -> BTreeMap<(&str, Reason), u64> {
    let mut series = BTreeMap::<_, (u32, u64)>::new();
    for client in clients {
        let recent =
            client.troubles.iter().filter(|it| REASONS.contains(&it.reason) && it.last_s_ago < RECENT_S);
        for trouble in recent {
            let (first_s_ago, count) = series.entry((&*client.identity.user, trouble.reason)).or_default();
            *first_s_ago = trouble.first_s_ago.max(*first_s_ago);
            *count += trouble.count;
        }
    }
    let mut series = Vec::from_iter(series);
    series.sort_by_key(|(_, (first_s_ago, _))| *first_s_ago);
    let mut counts = BTreeMap::new();
    for (rank, ((user, reason), (_, count))) in series.into_iter().enumerate() {
        *counts.entry((if rank < NAMED_MAX { user } else { "" }, reason)).or_default() += count;
    }
    counts
}

#[test]
fn the_newest_refusals_keep_their_user_and_quiet_ones_end() {
    use diagnosis::clients::{ClientTable, Identity, Occurrence, Resource};

    let table = ClientTable::default();
    let note = |user: &str, reason| {
        let identity = Identity::new([10, 0, 0, 1].into(), "app", user);
        table.note(&identity, "", Occurrence::new(reason, Resource::Cluster, &""));
    };
    note("quiet", Reason::Denied);
    table.advance(RECENT_S);
    (0..NAMED_MAX + 5).for_each(|number| note(&format!("old-{number}"), Reason::Denied));
    table.advance(RECENT_S + 1);
    note("throttled", Reason::Throttled);
    note("recent", Reason::Denied);
    note("recent", Reason::Denied);
    let clients = table.report();
    let counts = by_user(&clients);
    let count = |user| counts.get(&(user, Reason::Denied)).copied();
    assert_eq!(["recent", "", "quiet"].map(count), [Some(2), Some(6), None]);
    assert_eq!(counts.len(), NAMED_MAX + 1);
}
