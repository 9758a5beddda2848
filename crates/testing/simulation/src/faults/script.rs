//! Draws a run's faults before it starts. The script depends on nothing but the seed and its plan, so it is the same in every build.

use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::{DiskFault, Fault, NetworkFault, ProcessFault};
use crate::focus::Focus;
use crate::plan::Plan;

/// More than a run has time for.
const SERIES_STRIKES: u32 = 48;
const OVERLAPPING_STRIKES: u32 = 16;

/// Selects strikes by their numbers, one bit each. A failure shrinks by leaving strikes out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Strikes(pub(crate) u64);

impl Strikes {
    pub(crate) const ALL: Self = Self(u64::MAX);

    pub(crate) fn numbers(self) -> impl DoubleEndedIterator<Item = u32> {
        (0..u64::BITS).filter(move |number| self.0 & 1 << number != 0)
    }

    pub(crate) fn without(self, number: u32) -> Self {
        Self(self.0 & !(1 << number))
    }
}

#[derive(Debug, PartialEq)]
pub(crate) struct Script {
    /// No strike begins later.
    pub(super) duration: Duration,
    pub(super) series: Vec<Strike>,
    /// These run beside the series.
    pub(super) overlapping: Vec<Strike>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Strike {
    pub(super) number: u32,
    pub(super) fault: Fault,
    pub(super) cue: Cue,
    pub(super) duration: Duration,
    pub(super) calm_after: Duration,
}

/// The moment and the victim of a strike.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Cue {
    /// Once the clients have written this many records.
    Writes(i64, Victim),
    /// A node has logged something unusual, and is struck after the delay. `selection` selects the messages that count.
    RareEvent { selection: u64, delay: Duration },
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Victim {
    Any,
    Broker(i32),
    ActiveController,
}

struct Dice<'a> {
    rng: StdRng,
    plan: &'a Plan,
}

impl Script {
    pub(crate) fn draw(seed: u64, plan: &Plan, strikes: Strikes) -> Self {
        let dice = &mut Dice { rng: StdRng::seed_from_u64(seed), plan };
        let chosen = dice.some_faults();
        let mut typical = typical_of(plan.focus);
        typical.retain(|fault| fault.applies_to(plan));
        // A replica misses a tombstone, or records that are only in the store, only if it is away for long.
        let longest_ms = match plan.focus {
            Focus::Compaction | Focus::ReusedName | Focus::Tiering => 10_000,
            Focus::Metadata | Focus::Transactions => 5_000,
            Focus::Undelete => 3_000,
            _ => dice.pick(&[1_500, 5_000, 10_000]),
        };
        // Nearly every fault stops a single node, which then does little that the next one could interrupt.
        let calm_ms = if plan.nodes().len() == 1 { dice.pick(&[0, 4_000]) } else { 0 };
        let selection = dice.rng.random();
        let mut series = Vec::new();
        for number in 0..SERIES_STRIKES {
            let rarity = if plan.focus == Focus::ReusedName { 8 } else { 3 };
            let is_typical = !typical.is_empty() && (plan.focus.is_orderly() || !dice.one_in(rarity));
            let mut strike = dice.strike(number, &chosen, longest_ms);
            if is_typical {
                strike.fault = dice.pick(&typical);
                strike.cue = Cue::Writes(10, dice.victim());
                strike.duration = dice.millis(longest_ms / 4, longest_ms);
            } else if dice.one_in(2) {
                let cuts = [ProcessFault::PowerCut, ProcessFault::PowerCutOfAll].map(Fault::Process);
                strike.fault = dice.pick(&[cuts[0], cuts[1], strike.fault]);
                let delay_ms = dice.pick(&[0, 20, 300, 1_500]);
                strike.cue = Cue::RareEvent { selection, delay: dice.millis(0, delay_ms) };
            }
            series.push(Strike { calm_after: dice.millis(0, calm_ms), ..strike });
        }
        // Mostly absent: a cluster that is nearly always down does little that a fault could interrupt.
        let overlaps = !plan.focus.is_orderly() && dice.one_in(if typical.is_empty() { 2 } else { 6 });
        let mut overlapping = Vec::new();
        for index in (0..OVERLAPPING_STRIKES).filter(|_| overlaps) {
            let writes = if index == 0 { 0 } else { dice.pick(&[10, 40]) };
            let strike = dice.strike(SERIES_STRIKES + index, &chosen, longest_ms);
            overlapping.push(Strike { cue: Cue::Writes(writes, Victim::Any), ..strike });
        }
        for all in [&mut series, &mut overlapping] {
            all.retain(|strike| strikes.numbers().any(|number| number == strike.number));
        }
        Self { duration: dice.millis(30_000, 50_000), series, overlapping }
    }
}

impl Dice<'_> {
    /// Returns a random subset of the faults.
    fn some_faults(&mut self) -> Vec<Fault> {
        let all = ProcessFault::ALL.map(Fault::Process).into_iter().chain(DiskFault::ALL.map(Fault::Disk));
        let others = [Fault::ClockStep, Fault::WrongClock, Fault::StoreErrors];
        let all = all.chain(NetworkFault::ALL.map(Fault::Network)).chain(others);
        let rarity = self.pick(&[3, 8]);
        let mut chosen: Vec<Fault> = all.filter(|_| self.one_in(rarity)).collect();
        chosen.extend([0, 1].map(|_| Fault::Process(self.pick(&ProcessFault::SEVERE))));
        chosen.retain(|fault| fault.applies_to(self.plan));
        chosen
    }

    fn strike(&mut self, number: u32, faults: &[Fault], longest_ms: u64) -> Strike {
        let (min_ms, max_ms) = self.pick(&[(0, 500), (0, longest_ms), (longest_ms / 2, longest_ms)]);
        Strike {
            number,
            fault: self.pick(faults),
            cue: Cue::Writes(self.pick(&[10, 40]), self.victim()),
            duration: self.millis(min_ms, max_ms),
            calm_after: Duration::ZERO,
        }
    }

    fn victim(&mut self) -> Victim {
        let is_controller = self.plan.focus == Focus::Metadata && !self.one_in(3) || self.one_in(4);
        if is_controller { Victim::ActiveController } else { Victim::Broker(self.pick(&self.plan.brokers)) }
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(&mut self.rng).unwrap()
    }

    fn one_in(&mut self, count: u32) -> bool {
        self.rng.random_ratio(1, count)
    }

    fn millis(&mut self, min: u64, max: u64) -> Duration {
        Duration::from_millis(self.rng.random_range(min..=max))
    }
}

/// Returns the faults that a feature has most to fear.
fn typical_of(focus: Focus) -> Vec<Fault> {
    use DiskFault::{Decay, Removal, RestoredBackup};
    use Fault::{Disk, Network, Process, StoreErrors};
    use NetworkFault::{Isolation, StaleMetadata};
    use ProcessFault::{Churn, Rotation, StaggeredCrash, TimedPowerCutOfAll};
    match focus {
        Focus::Compaction => vec![Process(Churn), Process(Rotation)],
        Focus::Deletions => vec![Process(Churn), Process(Rotation), Network(Isolation)],
        Focus::LossyElections => vec![Process(Churn)],
        Focus::Damage => vec![Disk(Decay), Disk(Decay), Disk(Removal), Disk(Removal), Process(Churn)],
        Focus::Metadata => vec![Process(Rotation)],
        Focus::ReusedName => vec![Network(StaleMetadata)],
        Focus::Undelete => vec![Process(Rotation), Disk(RestoredBackup), Disk(RestoredBackup)],
        Focus::Unsynced => vec![Process(StaggeredCrash)],
        Focus::Transactions | Focus::Groups | Focus::Queues | Focus::Schemas => {
            vec![Process(Churn), Process(TimedPowerCutOfAll), Network(Isolation), Network(Isolation)]
        }
        Focus::Tiering => {
            vec![
                Process(Churn),
                Process(Rotation),
                Disk(DiskFault::Replaced),
                Network(Isolation),
                StoreErrors,
            ]
        }
        Focus::Scale => vec![Process(Churn), Process(Rotation), Disk(DiskFault::Replaced)],
        Focus::Tables => vec![Process(Churn), Network(Isolation), StoreErrors],
        Focus::Mixed | Focus::Availability | Focus::Reassignments | Focus::Mirrors | Focus::Upgrade => {
            Vec::new()
        }
    }
}

#[test]
fn a_script_depends_only_on_its_seed_and_loses_only_the_strikes_that_are_left_out() {
    let plan = Plan::new(0);
    let whole = Script::draw(7, &plan, Strikes::ALL);
    assert_eq!(whole, Script::draw(7, &plan, Strikes::ALL));
    assert_ne!(whole, Script::draw(8, &plan, Strikes::ALL));
    assert_eq!(Script::draw(7, &plan, Strikes(0b1010)).series, [whole.series[1], whole.series[3]]);
}
