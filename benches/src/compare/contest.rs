//! Measures brokers that all run at once and take turns, after Apache Kafka has stopped improving.

use std::fmt::Write as _;
use std::time::Instant;

use anyhow::ensure;

use super::Settings;
use super::table::{cell, median};
use crate::clock;
use crate::page_cache::Filler;
use crate::server::System;

/// A figure that beats the best earlier one by more than this factor shows that the JVM is still compiling.
const IMPROVEMENT_MIN: f64 = 1.05;
/// The warm-up ends when this many passes in a row fail to beat those before them. With one, a single disturbed
/// pass would end it, and so would steady gains just below `IMPROVEMENT_MIN`.
const STEADY_PASSES: usize = 2;
/// The ratio columns, as numerator and denominator. A table has those whose systems were both measured.
const RATIOS: [(Kind, Kind); 4] = [
    (Kind::Ottla, Kind::Kafka),
    (Kind::PageCache, Kind::Kafka),
    (Kind::Baseline, Kind::Kafka),
    (Kind::Ottla, Kind::Baseline),
];

/// Options of the groups whose brokers take turns.
#[derive(Clone, Copy, Debug, clap::Args)]
#[command(next_help_heading = "Options of perf-test and commit-path")]
pub struct ContestOptions {
    /// Brokers: 1, or 3 with three replicas and min.insync.replicas=2
    #[arg(long, default_value_t = 1)]
    pub(super) nodes: usize,
    /// Maximum number of warm-up passes for Apache Kafka; the report says if they were too few
    #[arg(long, default_value_t = 12)]
    warm_ups: usize,
    /// Do not fill the page cache before each pass: faster, but appends cost more where a hypervisor reclaims free memory
    #[arg(long)]
    no_fill: bool,
    /// Leave out the column "Ottla, page cache"
    #[arg(long)]
    no_page_cache: bool,
}

impl ContestOptions {
    /// Returns the options for a run that only shows that everything works.
    #[must_use]
    pub fn smoke(self) -> Self {
        Self { warm_ups: 1, no_fill: true, ..self }
    }
}

/// One column of the comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Kafka,
    Ottla,
    /// Ottla with Kafka's default for `flush.messages`.
    PageCache,
    Baseline,
}

impl Kind {
    const ALL: [Self; 4] = [Self::Kafka, Self::Ottla, Self::PageCache, Self::Baseline];

    pub(super) fn system(self) -> System {
        match self {
            Self::Kafka => System::Kafka,
            Self::Ottla | Self::PageCache => System::Ottla,
            Self::Baseline => System::Baseline,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Kafka => "Apache Kafka",
            Self::Ottla => "Ottla",
            Self::PageCache => "Ottla, page cache",
            Self::Baseline => "baseline",
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Unit {
    RecordsPerSecond,
    MbPerSecond,
    /// CPU seconds of all brokers per GiB of record values.
    CpuPerGib,
    /// CPU time of all brokers.
    MicrosPerRecord,
    MicrosPerRequest,
    /// A mean or median latency.
    Millis,
    /// A high percentile, which is too noisy to show whether the warm-up is complete.
    TailMillis,
    PerRequest,
    Writes,
    Mib,
    Percent,
    BytesPerByte,
}

impl Unit {
    fn symbol(self) -> &'static str {
        match self {
            Self::RecordsPerSecond => "records/s",
            Self::CpuPerGib => "s/GiB",
            Self::Millis | Self::TailMillis => "ms",
            Self::MbPerSecond => "MB/s",
            Self::MicrosPerRequest => "µs/request",
            Self::PerRequest => "per request",
            Self::Writes => "writes",
            Self::MicrosPerRecord => "µs/record",
            Self::Mib => "MiB",
            Self::Percent => "%",
            Self::BytesPerByte => "B/B",
        }
    }
}

/// One figure of one pass.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) name: &'static str,
    pub(super) unit: Unit,
    pub(super) value: f64,
}

/// The samples of each contender in one round.
pub(super) type Round = Vec<Vec<Sample>>;

pub(super) struct Outcome {
    /// A sentence on Apache Kafka's warm-up, with a leading space; empty without Apache Kafka.
    pub(super) warm_up: String,
    pub(super) rounds: Vec<Round>,
}

pub(super) struct Contest {
    options: ContestOptions,
    kinds: Vec<Kind>,
    rounds: usize,
    deadline: Instant,
    filler: Option<Filler>,
}

impl Contest {
    pub(super) fn new(settings: &Settings, options: ContestOptions) -> anyhow::Result<Self> {
        ensure!(matches!(options.nodes, 1 | 3), "--nodes must be 1 or 3");
        ensure!(settings.pairs > 0, "--rounds must be positive");
        let mut kinds = Kind::ALL.to_vec();
        kinds.retain(|kind| settings.systems.contains(&kind.system()));
        kinds.retain(|kind| !(options.no_page_cache && *kind == Kind::PageCache));
        ensure!(!kinds.is_empty(), "--systems must name ottla, baseline or kafka");
        let filler = (!options.no_fill).then(Filler::new).transpose()?;
        Ok(Self { options, kinds, rounds: settings.pairs, deadline: clock::now() + settings.limit, filler })
    }

    /// Returns the columns that the options select.
    pub(super) fn kinds(&self) -> Vec<Kind> {
        self.kinds.clone()
    }

    pub(super) fn is_out_of_time(&self) -> bool {
        clock::now() >= self.deadline
    }

    /// Warms up Apache Kafka, and then measures all `kinds` once per round. `measure` runs the load once on the
    /// contender with the given index. No round starts that would end after the time limit, except the first.
    pub(super) fn run(
        &mut self,
        kinds: &[Kind],
        mut measure: impl FnMut(usize) -> anyhow::Result<Vec<Sample>>,
    ) -> anyhow::Result<Outcome> {
        let mut pass = |index: usize, label: &str, number: usize| -> anyhow::Result<Vec<Sample>> {
            let started = clock::now();
            self.filler.as_mut().map_or(Ok(()), Filler::fill)?;
            let samples = measure(index)?;
            let values: Vec<f64> = samples.iter().map(|sample| sample.value).collect();
            eprintln!(
                "{label} {number}, {}: {values:.2?} in {:.0?}",
                kinds[index].name(),
                clock::now() - started
            );
            Ok(samples)
        };
        let kafka = kinds.iter().position(|kind| *kind == Kind::Kafka);
        let mut warm_ups = Vec::new();
        if let Some(kafka) = kafka {
            while !is_steady(&warm_ups)
                && warm_ups.len() < self.options.warm_ups
                && clock::now() < self.deadline
            {
                warm_ups.push(pass(kafka, "warm-up", warm_ups.len() + 1)?);
            }
        }
        let mut rounds = Vec::new();
        for number in 0..self.rounds {
            let (started, mut round) = (clock::now(), vec![Vec::new(); kinds.len()]);
            // The order rotates, so that no contender always follows the same one.
            for index in (0..round.len()).cycle().skip(number).take(round.len()) {
                round[index] = pass(index, "round", number + 1)?;
            }
            rounds.push(round);
            let now = clock::now();
            if now + (now - started) > self.deadline {
                break;
            }
        }
        let warm_up = kafka.map_or_default(|kafka| judge_warm_up(&warm_ups, &rounds, kafka));
        Ok(Outcome { warm_up, rounds })
    }
}

/// Returns whether the last passes are no better than those before them.
fn is_steady(passes: &[Vec<Sample>]) -> bool {
    let (earlier, last) = passes.split_at(passes.len().saturating_sub(STEADY_PASSES));
    !earlier.is_empty() && !last.iter().any(|pass| improves(pass, earlier))
}

/// Returns the report's sentence on the warm-up. `kafka` is its index in a round.
fn judge_warm_up(warm_ups: &[Vec<Sample>], rounds: &[Round], kafka: usize) -> String {
    let count = warm_ups.len();
    let improved = rounds.iter().filter(|round| improves(&round[kafka], warm_ups)).count();
    if !is_steady(warm_ups) {
        format!(
            " **Apache Kafka's warm-up was cut short after {count} pass(es), so the ratios may flatter Ottla.** \
             Raise --warm-ups or --minutes-max."
        )
    } else if 2 * improved > rounds.len() {
        format!(
            " **Apache Kafka's warm-up ended too early: most rounds beat all its {count} passes, so the ratios may \
             flatter Ottla.**"
        )
    } else {
        format!(" Apache Kafka stopped improving within {count} warm-up passes.")
    }
}

/// Returns whether any throughput, CPU time or typical latency of `pass` is clearly better than in all `earlier` passes.
fn improves(pass: &[Sample], earlier: &[Vec<Sample>]) -> bool {
    pass.iter().enumerate().any(|(index, sample)| {
        earlier.iter().all(|earlier| match sample.unit {
            Unit::RecordsPerSecond | Unit::MbPerSecond => {
                sample.value > earlier[index].value * IMPROVEMENT_MIN
            }
            Unit::CpuPerGib | Unit::MicrosPerRecord | Unit::MicrosPerRequest | Unit::Millis => {
                sample.value * IMPROVEMENT_MIN < earlier[index].value
            }
            Unit::TailMillis
            | Unit::PerRequest
            | Unit::Writes
            | Unit::Mib
            | Unit::Percent
            | Unit::BytesPerByte => false,
        })
    })
}

pub(super) fn table(kinds: &[Kind], rounds: &[Round]) -> String {
    let column = |wanted: Kind| kinds.iter().position(|kind| *kind == wanted);
    let ratios: Vec<(usize, usize)> =
        RATIOS.iter().filter_map(|(own, other)| column(*own).zip(column(*other))).collect();
    let mut heads: Vec<String> = kinds.iter().map(|kind| kind.name().to_owned()).collect();
    let head = |(own, other): &(usize, usize)| format!("{} : {}", kinds[*own].name(), kinds[*other].name());
    heads.extend(ratios.iter().map(|ratio| head(ratio).replace("Apache ", "")));
    let mut out =
        format!("| figure | unit | {} |\n{}|\n", heads.join(" | "), "| --- ".repeat(heads.len() + 2));
    let figures = rounds.iter().flatten().next().map_or(&[][..], Vec::as_slice);
    for (figure, Sample { name, unit, .. }) in figures.iter().enumerate() {
        let values = |index: usize| rounds.iter().map(move |round| round[index][figure].value);
        let mut cells: Vec<String> =
            (0..kinds.len()).map(|index| cell(&values(index).collect::<Vec<_>>())).collect();
        for (own, other) in &ratios {
            let by_round: Vec<f64> = values(*own)
                .zip(values(*other))
                .map(|(own, other)| own / other)
                .filter(|ratio| ratio.is_finite())
                .collect();
            cells.push(median(&by_round).map_or(String::new(), |ratio| format!("{ratio:.2}")));
        }
        // Writing to a string does not fail.
        let _ = writeln!(out, "| {name} | {} | {} |", unit.symbol(), cells.join(" | "));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pass(rate: f64, cpu: f64) -> Vec<Sample> {
        vec![
            Sample { name: "rate", unit: Unit::RecordsPerSecond, value: rate },
            Sample { name: "CPU", unit: Unit::CpuPerGib, value: cpu },
        ]
    }

    /// Runs a contest of one round, in which Kafka's passes have these rates. Returns the report's sentence.
    fn warm_up(passes_max: usize, rates: &[f64]) -> String {
        let options = ContestOptions { nodes: 1, warm_ups: passes_max, no_fill: true, no_page_cache: false };
        let mut rates = rates.iter();
        let mut contest = Contest::new(&Settings::smoke(), options).unwrap();
        let outcome = contest.run(&[Kind::Kafka], |_| Ok(pass(*rates.next().unwrap(), 1.0))).unwrap();
        assert_eq!(rates.next(), None);
        outcome.warm_up
    }

    #[test]
    fn a_pass_improves_if_any_figure_beats_all_earlier_passes() {
        let earlier = [pass(100.0, 9.0), pass(90.0, 5.0)];
        assert!(improves(&earlier[0], &[]));
        assert!(improves(&pass(110.0, 6.0), &earlier));
        assert!(improves(&pass(80.0, 4.0), &earlier));
        assert!(!improves(&pass(104.0, 4.9), &earlier));
    }

    #[test]
    fn neither_one_slow_pass_nor_small_steps_end_the_warm_up() {
        let after_slow_pass = warm_up(9, &[100.0, 90.0, 150.0, 150.0, 150.0, 150.0]);
        assert_eq!(after_slow_pass, " Apache Kafka stopped improving within 5 warm-up passes.");
        let after_small_steps = warm_up(9, &[100.0, 104.0, 108.0, 108.0, 108.0]);
        assert_eq!(after_small_steps, " Apache Kafka stopped improving within 4 warm-up passes.");
    }

    #[test]
    fn an_incomplete_warm_up_is_reported() {
        assert!(warm_up(0, &[100.0]).contains("was cut short after 0"));
        assert!(warm_up(3, &[100.0, 200.0, 200.0, 200.0]).contains("was cut short after 3"));
        assert!(warm_up(9, &[100.0, 100.0, 100.0, 150.0]).contains("ended too early"));
    }

    #[test]
    fn ratios_compare_with_kafka_in_the_same_round() {
        let rounds = [(100.0, 200.0), (400.0, 400.0), (200.0, 600.0)];
        let rounds = rounds.map(|(kafka, ottla)| vec![pass(kafka, 4.0), pass(ottla, 1.0)]);
        let table = table(&[Kind::Kafka, Kind::Ottla], &rounds);
        assert!(table.contains("| rate | records/s | 200 (100–400) | 400 (200–600) | 2.00 |\n"), "{table}");
        assert!(table.ends_with("| 0.25 |\n"), "{table}");
    }
}
