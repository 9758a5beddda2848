//! The subscribers of a topic, sorted by ascending partition count. In each round, partitions are taken from
//! the most loaded ("rich") members at the end and given to the least loaded ("poor") at the front.

/// ```text
///  partitions           ┌─ rich ─┐
///      ▲                         █ █ ◀ left out: has none of this topic to give
///      │                █ █ █ █ █ █
///      │ █ █ █ █ █ █ █ █ █ █ █ █ █
///      └ └─ poor ─┘ ─────────────────▶ line
/// ```
/// A round visits each member of a range once. The range's level then goes up (poor) or down (rich) by one,
/// and the range grows to include the members that are already at that level.
pub(super) struct Line {
    members: Vec<usize>,
    /// Partition count of each poor member at the start of the round.
    poor_level: isize,
    /// End of the poor range, exclusive.
    poor_end: usize,
    poor_next: usize,
    /// Partition count of each rich member at the start of the round.
    rich_level: isize,
    rich_start: usize,
    rich_end: usize,
    /// End of the rich members that this round has not visited yet, exclusive.
    rich_next: usize,
}

impl Line {
    /// `subscribers` must not be empty. `sizes` holds the partition count of each member.
    pub(super) fn new(subscribers: &[usize], sizes: &[usize]) -> Self {
        let mut members = subscribers.to_vec();
        members.sort_by_key(|member| (sizes[*member], *member));
        let end = members.len();
        Self {
            poor_level: size(sizes, members[0]) - 1,
            poor_end: 0,
            poor_next: 0,
            rich_level: size(sizes, members[end - 1]) + 1,
            rich_start: end,
            rich_end: end,
            rich_next: end,
            members,
        }
    }

    /// Returns the member that should receive the next partition.
    pub(super) fn next_poorest(&mut self, sizes: &[usize]) -> usize {
        if self.poor_next == self.poor_end {
            self.poor_level += 1;
            while self.members.get(self.poor_end).is_some_and(|next| size(sizes, *next) == self.poor_level) {
                self.poor_end += 1;
            }
            self.poor_next = 0;
        }
        self.poor_next += 1;
        self.members[self.poor_next - 1]
    }

    /// Returns the member that should give up the next partition, or `None` if no member has one left.
    pub(super) fn next_richest(&mut self, sizes: &[usize]) -> Option<usize> {
        if self.rich_next <= self.rich_start {
            self.rich_level = match self.rich_start.checked_sub(1) {
                // Every member of the range has been excluded.
                Some(before) if self.rich_end <= self.rich_start => size(sizes, self.members[before]),
                _ => self.rich_level - 1,
            };
            while self.rich_start > 0 && size(sizes, self.members[self.rich_start - 1]) == self.rich_level {
                self.rich_start -= 1;
            }
            self.rich_next = self.rich_end;
        }
        self.rich_next = self.rich_next.checked_sub(1)?;
        Some(self.members[self.rich_next])
    }

    /// Excludes the member last returned by [`Self::next_richest`], which has no partition to give.
    pub(super) fn leave_out_richest(&mut self) {
        self.rich_end -= 1;
        self.members.swap(self.rich_next, self.rich_end);
    }

    /// Returns whether another move would only swap which member has more.
    pub(super) fn is_balanced(&self) -> bool {
        self.rich_level - self.poor_level <= 1
    }
}

fn size(sizes: &[usize], member: usize) -> isize {
    sizes[member].cast_signed()
}
