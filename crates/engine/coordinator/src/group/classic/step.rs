//! The context that a shard lends to a group for one operation: time, configuration, timers and the effect
//! list.

use timebase::Now;

use super::tag::GroupTag;
use crate::group::rebalances::Rebalances;
use crate::group::request::GroupResponse;
use crate::group::timers::Timers;
use crate::group::{GroupConfig, GroupEffect};
use crate::shard::{CoordinatorRecord, Effect, Ticket, Write};

#[derive(Debug)]
pub(in crate::group) struct Step<'a> {
    pub(in crate::group) now: Now,
    pub(in crate::group) config: &'a GroupConfig,
    pub(in crate::group) rebalances: &'a Rebalances,
    pub(in crate::group) timers: &'a mut Timers,
    pub(in crate::group) effects: &'a mut Vec<GroupEffect>,
}

impl Step<'_> {
    pub(in crate::group) fn reply(&mut self, ticket: Ticket, response: GroupResponse) {
        self.effects.push(Effect::Reply(ticket, response));
    }

    pub(in crate::group) fn reply_when_committed(&mut self, ticket: Ticket, response: GroupResponse) {
        self.effects.push(Effect::ReplyWhenCommitted(ticket, response));
    }

    pub(in crate::group) fn write(
        &mut self,
        records: Vec<CoordinatorRecord>,
        replies: Vec<(Ticket, GroupResponse)>,
        tag: GroupTag,
    ) {
        self.effects.push(Effect::Write(Write { records, producer: None, replies, tag }));
    }
}
