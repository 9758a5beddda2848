//! Changes to brokers, topics, groups and transactions, each in two steps.
//!
//! ```text
//! POST PATH/preview  form ──▶ consequences, and a plan that records the state they were computed from
//! POST PATH          plan ──▶ 409 if that state has changed, otherwise the change
//! ```
//!
//! The consequences come from the crate `plans`, as those that the commands print.
//! The console stores nothing between the steps. A plan is not a credential: the brokers authorize the change itself.

mod abort;
mod add_partitions;
mod cancel_move;
mod delete_group;
mod delete_topic;
mod empty;
mod moves;
mod nodes;
mod preview;
mod reassign;
mod redrive;
mod settings;
mod target;
mod undelete;

use futures_util::FutureExt as _;

use crate::answer::{Failure, Page, not_found, parse};
use crate::user::User;

pub(crate) use moves::page as moves_page;
pub(crate) use target::page as manage_page;
pub(crate) use undelete::page as deleted_topics_page;

/// Previews or applies the change that `path` names.
pub(crate) async fn route(user: &User, path: &[&str], body: &[u8]) -> Result<Page, Failure> {
    // Boxing keeps this future, and the stack frame that polls it, small.
    let change = match path {
        ["topics", topic, "configs", "preview"] => settings::preview(user, topic, parse(body)?).boxed(),
        ["topics", topic, "configs"] => settings::apply(user, topic, parse(body)?).boxed(),
        ["topics", topic, "partitions", "preview"] => {
            add_partitions::preview(user, topic, parse(body)?).boxed()
        }
        ["topics", topic, "partitions"] => add_partitions::apply(user, topic, parse(body)?).boxed(),
        ["topics", topic, "empty", "preview"] => empty::preview(user, topic).boxed(),
        ["topics", topic, "empty"] => empty::apply(user, topic, parse(body)?).boxed(),
        ["topics", topic, "delete", "preview"] => delete_topic::preview(user, topic, parse(body)?).boxed(),
        ["topics", topic, "delete"] => delete_topic::apply(user, topic, parse(body)?).boxed(),
        ["topics", topic, "move", "preview"] => reassign::preview(user, topic, parse(body)?).boxed(),
        ["topics", topic, "move"] => reassign::apply(user, topic, parse(body)?).boxed(),
        ["topics", topic, "move", "cancel", "preview"] => {
            cancel_move::preview(user, topic, parse(body)?).boxed()
        }
        ["topics", topic, "move", "cancel"] => cancel_move::apply(user, topic, parse(body)?).boxed(),
        ["brokers", id, action @ .., "preview"] => {
            nodes::preview(user, id, nodes::Action::of(action)?).boxed()
        }
        ["brokers", id, action @ ..] => {
            nodes::apply(user, id, nodes::Action::of(action)?, parse(body)?).boxed()
        }
        ["deleted-topics", id, "undelete", "preview"] => undelete::preview(user, id).boxed(),
        ["deleted-topics", id, "undelete"] => undelete::apply(user, id).boxed(),
        ["groups", group, "delete", "preview"] => delete_group::preview(user, group).boxed(),
        ["groups", group, "delete"] => delete_group::apply(user, group, parse(body)?).boxed(),
        ["groups", group, "redrive", "preview"] => redrive::preview(user, group, parse(body)?).boxed(),
        ["groups", group, "redrive"] => redrive::apply(user, group, parse(body)?).boxed(),
        ["transactions", id, "abort", "preview"] => abort::preview(user, id).boxed(),
        ["transactions", id, "abort"] => abort::apply(user, id, parse(body)?).boxed(),
        _ => return Err(not_found()),
    };
    change.await
}
